//go:build integration

package observe

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

var contract = dbschema.Contract{Schema: "public", Table: "messenger_inbox"}

// steadyTable is a table with regular traffic, which is sampled and evaluated with a fake clock.
type steadyTable struct {
	t      *testing.T
	conn   *pgx.Conn
	now    time.Time
	number int
	inbox  *v1alpha1.MessagingInbox
}

const (
	day = 24 * time.Hour
	// steadyPeriod is the retention that steadySpec declares.
	steadyPeriod = 7 * day
	steadySpec   = `{retention: {applicationPeriod: 7d, period: 7d}, discardsFailedMessages: true,
  transports: [{name: orders, type: amqp}, {name: mail, type: amqp}, {name: payments, type: amqp}]}`
)

func newInbox(t *testing.T) *v1alpha1.MessagingInbox {
	t.Helper()
	inbox := &v1alpha1.MessagingInbox{}
	must.Succeed(t, yaml.UnmarshalStrict([]byte(steadySpec), &inbox.Spec))
	return inbox
}

// naiveShape defines a table named %s with a timestamp without time zone.
const naiveShape = `CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp(0) NOT NULL,
	PRIMARY KEY (consumer, message_id)); CREATE INDEX ON %[1]s (consumer, handled_at)`

// newSteadyTable returns a sampled table whose oldest record has the given age.
func newSteadyTable(t *testing.T, shape string, age time.Duration) *steadyTable {
	t.Helper()
	conn := pgtest.Connect(t, pgtest.Shared(t).NewDatabase(t))
	g := &steadyTable{t: t, conn: conn, now: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC), inbox: newInbox(t)}
	g.run(fmt.Sprintf(shape, "messenger_inbox"))
	g.fill(g.now.Add(-age))
	g.mustFindNothing()
	return g
}

func (g *steadyTable) run(statements string) {
	g.t.Helper()
	must.Get(g.conn.Exec(g.t.Context(), statements, pgx.QueryExecModeSimpleProtocol)).Or(g.t)
}

// trafficMix distributes traffic over three transports in the ratio 6:3:1.
var trafficMix = []string{"orders", "orders", "orders", "orders", "orders", "orders", "mail", "mail", "mail", "payments"}

var declared = []string{"orders", "mail", "payments"}

// handle writes the records of messages that were handled at these instants.
func (g *steadyTable) handle(instants ...time.Time) {
	g.t.Helper()
	values := make([]string, 0, len(instants))
	for _, at := range instants {
		g.number++
		values = append(values, fmt.Sprintf("('%s', '%d', %s)", trafficMix[g.number%len(trafficMix)], g.number, g.literal(at)))
	}
	g.run("INSERT INTO messenger_inbox VALUES " + strings.Join(values, ", "))
}

// literal is an instant as the table's column holds it.
func (g *steadyTable) literal(at time.Time) string {
	// A column without time zone ignores the offset.
	return at.UTC().Format("'2006-01-02 15:04:05.999999-07:00'")
}

// sample evaluates a sample of the table, and returns the reasons of the warnings. Only the encoded status
// reaches the next sample, as after a restart of the manager.
func (g *steadyTable) sample() []string {
	g.t.Helper()
	observed := must.Get(dbschema.Inspect(g.t.Context(), g.conn, contract)).Or(g.t)
	neededAge := policy.NeededAge(&g.inbox.Spec)
	ends := must.Get(tablestats.ReadEnds(g.t.Context(), g.conn, contract, observed, followedRecords(g.inbox), g.now, neededAge)).Or(g.t)
	schema := policy.SchemaFacts{Met: true, TableID: fmt.Sprint(observed.OID)}
	decision := policy.Evaluate(g.inbox, &policy.Facts{
		Database: policy.DatabaseFacts{Inspected: true, SchemaName: contract.Schema, Schema: schema},
		Records:  policy.RecordFacts{Sample: &policy.TableSample{Ends: endsFacts(ends)}},
	}, g.now)
	encoded := must.Get(json.Marshal(decision.Status)).Or(g.t)
	g.inbox.Status = v1alpha1.MessagingInboxStatus{}
	must.Succeed(g.t, json.Unmarshal(encoded, &g.inbox.Status))

	var reasons []string
	for _, warning := range g.inbox.Status.Warnings {
		reasons = append(reasons, warning.Reason)
	}
	return reasons
}

func (g *steadyTable) mustFindNothing() {
	g.t.Helper()
	must.EqualList(g.t, g.sample(), nil, "warnings at", g.now)
}

func (g *steadyTable) mustFind(reason string) {
	g.t.Helper()
	must.EqualList(g.t, g.sample(), []string{reason}, "warnings at", g.now)
}

func (g *steadyTable) deleteOlderThan(age time.Duration) {
	g.t.Helper()
	g.run("DELETE FROM messenger_inbox WHERE handled_at < " + g.literal(g.now.Add(-age)))
}

// renewWhere renews the matching records like a run whose scan started 20 minutes ago.
func (g *steadyTable) renewWhere(condition string) {
	g.t.Helper()
	scan := g.now.Add(-20 * time.Minute)
	g.run(fmt.Sprintf(`UPDATE messenger_inbox SET handled_at = %s WHERE (consumer, message_id) IN (
		SELECT consumer, message_id FROM messenger_inbox WHERE handled_at < %s AND %s FOR NO KEY UPDATE SKIP LOCKED)`,
		g.literal(scan), g.literal(scan.Add(-6*time.Hour)), condition))
}

// pass advances the clock and inserts a record for every ten minutes.
func (g *steadyTable) pass(d time.Duration) {
	g.t.Helper()
	before := g.now
	g.now = g.now.Add(d)
	g.fill(before)
}

// fill writes a message for every ten minutes from an instant until now.
func (g *steadyTable) fill(from time.Time) {
	g.t.Helper()
	var instants []time.Time
	for at := from; at.Before(g.now); at = at.Add(10 * time.Minute) {
		instants = append(instants, at)
	}
	g.handle(instants...)
}

func TestSample_DetectsLoss(t *testing.T) {
	const partitionedShape = `CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
		handled_at timestamp NOT NULL,
		PRIMARY KEY (consumer, message_id)) PARTITION BY HASH (consumer, message_id);
		CREATE INDEX ON %[1]s (consumer, handled_at);
		CREATE TABLE part_0 PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER 0);
			CREATE TABLE part_1 PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER 1)`
	for kind, shape := range map[string]string{"plain": naiveShape, "partitioned": partitionedShape} {
		for name, statements := range map[string]string{
			"TRUNCATE":                     "TRUNCATE messenger_inbox",
			"DELETE of all":                "DELETE FROM messenger_inbox",
			"DELETE of the newest records": "DELETE FROM messenger_inbox WHERE handled_at > '2026-03-01 12:00'",
			"DELETE of a quiet transport":  "DELETE FROM messenger_inbox WHERE consumer = 'payments'",
			"dropped and recreated":        "DROP TABLE messenger_inbox; " + fmt.Sprintf(shape, "messenger_inbox"),
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				g := newSteadyTable(t, shape, steadyPeriod)
				g.pass(time.Hour)
				g.mustFindNothing()

				g.run(statements)
				g.mustFind(v1alpha1.ReasonRecordsLost)
				foundAt := g.now

				g.pass(time.Hour)
				g.mustFind(v1alpha1.ReasonRecordsLost)
				must.Equal(t, g.inbox.Status.Loss.FoundAt.UTC(), foundAt, "time of the loss")
			})
		}
	}
}

func TestSample_DetectsForeignPurge(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape, 4*day)
	g.deleteOlderThan(3 * day)
	g.mustFind(v1alpha1.ReasonForeignPurge)
	must.Equal(t, g.inbox.Status.Transports[0].ForeignPurge.Age.Duration, 4*day, "age of the purge")

	g.run("TRUNCATE messenger_inbox")
	must.EqualList(t, g.sample(), []string{v1alpha1.ReasonRecordsLost, v1alpha1.ReasonForeignPurge})
	must.Equal(t, g.inbox.Status.Transports[0].ForeignPurge.Age.Duration, 4*day, "age after TRUNCATE")
}

func TestSample_DetectsSingleDeleteByAge(t *testing.T) {
	t.Parallel()
	const lost, purge = v1alpha1.ReasonRecordsLost, v1alpha1.ReasonForeignPurge
	for name, test := range map[string]struct {
		oldest, leaves time.Duration
		want           []string
	}{
		"pruned table, three hours left": {steadyPeriod + day, 3 * time.Hour, []string{lost}},
		"pruned table, half a day left":  {steadyPeriod + day, day / 2, []string{lost}},
		"young table":                    {4 * day, 3 * time.Hour, []string{lost, purge}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newSteadyTable(t, naiveShape, test.oldest)
			g.pass(5 * time.Minute)
			g.deleteOlderThan(test.leaves)
			must.EqualList(t, g.sample(), test.want)
		})
	}
}

// The first purge takes an oldest record that has expired anyway, and no needed one.
func TestSample_DetectsSecondPurgeOfFullTable(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape, steadyPeriod+day)
	g.deleteOlderThan(3 * day)
	g.mustFindNothing()

	g.pass(3 * time.Hour)
	g.deleteOlderThan(3 * day)
	g.mustFind(v1alpha1.ReasonForeignPurge)
}

func TestSample_IgnoresRemovedTransport(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape, steadyPeriod)
	g.inbox.Spec.Transports = g.inbox.Spec.Transports[:1]
	g.run("DELETE FROM messenger_inbox WHERE consumer = 'mail'")
	g.mustFindNothing()
}

func TestSample_KeepsFollowedRecordsWhileIndexIsMissing(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape, steadyPeriod)
	const (
		drop   = "DROP INDEX messenger_inbox_consumer_handled_at_idx"
		create = "CREATE INDEX ON messenger_inbox (consumer, handled_at)"
	)
	g.run(drop)
	g.run("UPDATE messenger_inbox SET handled_at = " + g.literal(g.now.Add(time.Minute)) + " WHERE consumer = 'mail'")
	g.pass(time.Hour)
	g.mustFindNothing()
	g.run(create)
	g.mustFindNothing()

	g.run(drop + "; TRUNCATE messenger_inbox")
	g.mustFindNothing()
	g.run(create)
	g.mustFind(v1alpha1.ReasonRecordsLost)
}

func TestSample_RenewalIsNoLossOrPurge(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape, 4*day)
	for range 3 {
		g.renewWhere("true")
		g.mustFindNothing()
		g.pass(12 * time.Hour)
		g.mustFindNothing()
	}
	g.run("DELETE FROM messenger_inbox")
	g.mustFind(v1alpha1.ReasonRecordsLost)
}

func TestSample_SymfonyGCIsNoLossOrPurge(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape, steadyPeriod)
	for run := range 12 {
		g.pass(9 * time.Hour)
		g.renewWhere("message_id LIKE '%7'")
		g.run(fmt.Sprintf("DELETE FROM messenger_inbox WHERE consumer = '%s' AND handled_at < %s",
			declared[run%len(declared)], g.literal(g.now.Add(-steadyPeriod))))
		g.mustFindNothing()
	}
}
