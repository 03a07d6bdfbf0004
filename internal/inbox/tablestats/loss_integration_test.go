//go:build integration

package tablestats

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// steadyTable is a table in its steady state, sampled with a fake clock. Its oldest record is as
// old as the retention.
type steadyTable struct {
	t        *testing.T
	conn     *pgx.Conn
	shape    string
	contract dbschema.Contract
	now      time.Time
	window   time.Duration
	period   time.Duration
	cutoff   lossdetect.Cutoff
	number   int
	// transports are the declared ones.
	transports []string

	history *lossdetect.History
	// saved is the history as stored in the status.
	saved *lossdetect.History
}

const (
	steadyPeriod = 168 * time.Hour
	steadyWindow = 120 * time.Hour
)

// naiveShape defines a table named %s with a timestamp without time zone.
const naiveShape = `CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp(0) NOT NULL,
	PRIMARY KEY (consumer, message_id)); CREATE INDEX ON %[1]s (consumer, handled_at)`

func newSteadyTable(t *testing.T, shape string) *steadyTable {
	t.Helper()
	conn := pgtest.Connect(t, pgtest.Shared(t).NewDatabase(t))
	g := &steadyTable{t: t, conn: conn, shape: shape, contract: contract,
		now: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC), window: steadyWindow, period: steadyPeriod, transports: declared}
	g.run("SET timezone = 'UTC'")
	g.run(fmt.Sprintf(shape, "messenger_inbox"))
	g.fill(g.now.Add(-steadyPeriod))
	pgtest.FlushStatistics(t, conn) // before PostgreSQL 15, statistics exist only after the first flush
	g.sample()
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

func (g *steadyTable) observed() dbschema.Observed {
	g.t.Helper()
	return must.Get(dbschema.Inspect(g.t.Context(), g.conn, g.contract)).Or(g.t)
}

// sample samples the table as the reconciler does.
func (g *steadyTable) sample() *lossdetect.History {
	g.t.Helper()
	observed := g.observed()
	if !observed.Exists {
		g.t.Fatal("the table is gone")
	}
	ages := must.Get(ReadAges(g.t.Context(), g.conn, g.contract, observed, g.transports)).Or(g.t)
	counters := must.Get(ReadCounters(g.t.Context(), g.conn, g.contract, observed)).Or(g.t)
	counters.Clock = g.now
	query := CanaryQuery{Now: g.now, Protected: g.window, Transports: g.transports}
	if g.history != nil {
		query.Earlier, query.Oldest = g.history.Canaries, g.history.OldestRecords
	}
	check := must.Get(CheckCanaries(g.t.Context(), g.conn, g.contract, observed, query)).Or(g.t)
	g.history = lossdetect.Advance(g.history, lossdetect.Sample{
		Counters: counters, Ages: ages, Covered: g.transports, Check: check, PruningIdle: true, Cutoff: g.cutoff,
		Retention: g.period, CanaryMaxAge: g.period, Protected: g.window,
	})
	if g.history.NeedsSaving(g.saved) {
		g.save()
	}
	return g.history
}

// save round-trips the history through its status encoding.
func (g *steadyTable) save() {
	g.t.Helper()
	var saved lossdetect.History
	must.Succeed(g.t, json.Unmarshal(must.Get(json.Marshal(g.history)).Or(g.t), &saved))
	g.saved = &saved
}

// restart simulates a manager restart, which keeps only the saved history.
func (g *steadyTable) restart() { g.history = g.saved }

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

func TestAdvance_DetectsLossAtNextSample(t *testing.T) {
	const partitionedShape = `CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
		handled_at timestamp NOT NULL,
		PRIMARY KEY (consumer, message_id)) PARTITION BY HASH (consumer, message_id);
		CREATE INDEX ON %[1]s (consumer, handled_at);
		CREATE TABLE part_0 PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER 0);
			CREATE TABLE part_1 PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER 1)`
	tables := map[string]string{"plain": naiveShape, "partitioned": partitionedShape}
	now := func(g *steadyTable, ago time.Duration) string { return g.literal(g.now.Add(-ago)) }
	const hour = time.Hour
	openLoss := map[string]lossCase{
		"TRUNCATE":      {func(*steadyTable) string { return "TRUNCATE messenger_inbox" }, 120 * hour, 0, hour, lossdetect.CauseEmptied},
		"DELETE of all": {func(*steadyTable) string { return "DELETE FROM messenger_inbox" }, 120 * hour, 0, hour, lossdetect.CauseDeleted},
		"DELETE of the youngest 24 hours": {func(g *steadyTable) string {
			return "DELETE FROM messenger_inbox WHERE handled_at > " + now(g, 24*hour)
		}, 24 * hour, 0, 11 * hour, lossdetect.CauseDeleted},
		"DELETE of all older than 1 hour": {
			func(g *steadyTable) string { return "DELETE FROM messenger_inbox WHERE handled_at < " + now(g, hour) },
			120 * hour, hour, hour, lossdetect.CauseDeleted,
		},
		"a gap of a day in the middle": {func(g *steadyTable) string {
			return fmt.Sprintf("DELETE FROM messenger_inbox WHERE handled_at BETWEEN %s AND %s", now(g, 80*hour), now(g, 56*hour))
		}, 80 * hour, 56 * hour, 11 * hour, lossdetect.CauseDeleted},
		"one transport with a tenth of the traffic": {
			func(*steadyTable) string { return "DELETE FROM messenger_inbox WHERE consumer = 'payments'" }, 120 * hour,
			0, hour, lossdetect.CauseDeleted,
		},
		"dropped and recreated": {func(g *steadyTable) string {
			return "DROP TABLE messenger_inbox; " + fmt.Sprintf(g.shape, "messenger_inbox")
		}, 120 * hour, 0, hour, lossdetect.CauseReplaced},
	}
	for tableName, table := range tables {
		for lossName, loss := range openLoss {
			t.Run(tableName+"/"+lossName, func(t *testing.T) {
				t.Parallel()
				loss.mustBeFound(t, newSteadyTable(t, table))
			})
		}
	}
}

// The next sample still checks the canaries of a transport that was removed from the spec.
func TestAdvance_IgnoresRemovedTransport(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape)
	g.transports = []string{"orders"}
	for range 2 {
		g.pass(time.Hour)
		if lost := g.sample().Lost; lost != nil {
			t.Fatalf("lost = %+v", lost)
		}
	}
	g.run("DELETE FROM messenger_inbox WHERE consumer = 'mail'")
	if lost := g.sample().Lost; lost != nil {
		t.Errorf("loss reported for an undeclared transport: %+v", lost)
	}
}

// Canaries are kept while the index is missing.
func TestAdvance_RenewalWithoutIndexIsNoLoss(t *testing.T) {
	t.Parallel()
	g := newSteadyTable(t, naiveShape)
	g.run("DROP INDEX messenger_inbox_consumer_handled_at_idx")
	g.run("UPDATE messenger_inbox SET handled_at = " + g.literal(g.now.Add(time.Minute)) + " WHERE consumer = 'mail'")
	g.pass(time.Hour)
	g.sample()
	g.run("CREATE INDEX ON messenger_inbox (consumer, handled_at)")
	g.pass(time.Hour)
	if lost := g.sample().Lost; lost != nil {
		t.Errorf("lost = %+v", lost)
	}
}

// lossCase is a destructive statement and the loss that it must produce.
type lossCase struct {
	lose func(*steadyTable) string
	// from and to are the expected bounds, as ages. The reported range may be wider by slack.
	from, to, slack time.Duration
	cause           lossdetect.Cause
}

func (l lossCase) mustBeFound(t *testing.T, g *steadyTable) {
	t.Helper()
	g.pass(time.Hour)
	if g.sample().Lost != nil {
		t.Fatalf("before anything was deleted: %+v", g.history.Lost)
	}
	g.pass(50 * time.Minute) // the saved history is now at its most stale
	g.sample()
	g.run(l.lose(g))
	pgtest.FlushStatistics(t, g.conn)
	g.restart()
	lost := g.sample().Lost
	if lost == nil {
		t.Fatal("nothing was found")
	}
	from, to := g.now.Sub(lost.From), g.now.Sub(lost.To)
	if from < l.from-time.Hour || from > l.from+l.slack || to > l.to+10*time.Minute || to < l.to-l.slack {
		t.Errorf("gone: handled between %s and %s ago, want %s and %s", from, to, l.from, l.to)
	}
	if lost.Cause != l.cause {
		t.Errorf("cause = %s, want %s", lost.Cause, l.cause)
	}
	first := *lost
	g.pass(time.Hour)
	if again := g.sample().Lost; again == nil || *again != first {
		t.Errorf("the same loss was found twice: %+v, then %+v", first, again)
	}
}
