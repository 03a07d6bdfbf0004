//go:build integration

package tablestats

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// guarded is a table in its steady state, looked at by a clock of the test's own. Its
// oldest record is as old as its retention.
type guarded struct {
	t        *testing.T
	conn     *pgx.Conn
	shape    string
	contract dbschema.Contract
	now      time.Time
	window   time.Duration
	period   time.Duration
	pruned   int64
	cutoffs  []Cutoff
	number   int
	// transports are the declared ones.
	transports []string

	history *History
	// saved is what the status holds of the history.
	saved *History
}

const (
	guardedPeriod = 168 * time.Hour
	guardedWindow = 120 * time.Hour
)

// shape is a table's definition; %s is its name.
const naiveShape = `CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp(0) NOT NULL,
	PRIMARY KEY (consumer, message_id)); CREATE INDEX ON %[1]s (handled_at)`

func guard(t *testing.T, shape, zone string) *guarded {
	t.Helper()
	conn := postgres.Connect(t, postgres.Shared(t).NewDatabase(t))
	g := &guarded{t: t, conn: conn, shape: shape, contract: contract, now: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC), window: guardedWindow, period: guardedPeriod, transports: declared}
	g.contract.TimeZone = zone
	g.run("SET timezone = 'UTC'")
	g.run(fmt.Sprintf(shape, "messenger_inbox"))
	g.fill(g.now.Add(-guardedPeriod))
	postgres.FlushStatistics(t, conn) // before version 15 a database has none until its first numbers arrive
	g.look()
	return g
}

func (g *guarded) run(statements string) {
	g.t.Helper()
	must.Get(g.conn.Exec(g.t.Context(), statements, pgx.QueryExecModeSimpleProtocol)).Or(g.t)
}

// guardedTransports are those with much, some and little traffic.
var guardedTransports = []string{"orders", "orders", "orders", "orders", "orders", "orders", "mail", "mail", "mail", "payments"}

var declared = []string{"orders", "mail", "payments"}

// handle writes the proofs of messages that were handled at these instants.
func (g *guarded) handle(instants ...time.Time) {
	g.t.Helper()
	values := make([]string, 0, len(instants))
	for _, at := range instants {
		g.number++
		values = append(values, fmt.Sprintf("('%s', '%d', %s)", guardedTransports[g.number%len(guardedTransports)], g.number, g.literal(at)))
	}
	g.run("INSERT INTO messenger_inbox VALUES " + strings.Join(values, ", "))
}

// literal is an instant as the table's column holds it.
func (g *guarded) literal(at time.Time) string {
	location := must.Get(time.LoadLocation(g.contract.TimeZone)).Or(g.t)
	// A column without time zone ignores the offset.
	return at.In(location).Format("'2006-01-02 15:04:05.999999-07:00'")
}

func (g *guarded) observed() dbschema.Observed {
	g.t.Helper()
	return must.Get(dbschema.Inspect(g.t.Context(), g.conn, g.contract)).Or(g.t)
}

// look looks once, as the reconciler does.
func (g *guarded) look() *History {
	g.t.Helper()
	observed := g.observed()
	if !observed.Exists {
		g.t.Fatal("the table is gone")
	}
	ages := must.Get(Measure(g.t.Context(), g.conn, g.contract, observed)).Or(g.t)
	counters := must.Get(ReadCounters(g.t.Context(), g.conn, g.contract, observed)).Or(g.t)
	counters.Clock = g.now
	question := CanaryQuery{Now: g.now, Protected: g.window, Transports: g.transports}
	if g.history != nil {
		question.Earlier, question.Oldest = g.history.Canaries, g.history.OldestKey
	}
	check := must.Get(CheckCanaries(g.t.Context(), g.conn, g.contract, observed, question)).Or(g.t)
	g.history = Advance(g.history, Sample{
		Counters: counters, Ages: ages, Check: check, Quiet: true, Pruned: g.pruned, PrunedKnown: true, Cutoffs: g.cutoffs,
		Retention: g.period, Protected: g.window, Window: &g.window,
	})
	if g.history.WorthSaving(g.saved) {
		g.save()
	}
	return g.history
}

// save keeps the history in the form in which the status has it.
func (g *guarded) save() {
	g.t.Helper()
	saved := *g.history
	saved.Canaries, saved.OldestKey = nil, Key{}
	saved.DecodeCanaries(g.history.EncodeCanaries())
	g.saved = &saved
}

// restart makes a manager that knows only what the status has.
func (g *guarded) restart() { g.history = g.saved }

// pass lets time go by, with a message every ten minutes.
func (g *guarded) pass(d time.Duration) {
	g.t.Helper()
	before := g.now
	g.now = g.now.Add(d)
	g.fill(before)
}

// fill writes a message for every ten minutes from an instant until now.
func (g *guarded) fill(from time.Time) {
	g.t.Helper()
	var instants []time.Time
	for at := from; at.Before(g.now); at = at.Add(10 * time.Minute) {
		instants = append(instants, at)
	}
	g.handle(instants...)
}

func TestLostProofsAreFoundAtTheNextLook(t *testing.T) {
	const awareShape = `CREATE TABLE %s (consumer text NOT NULL, message_id char(36) NOT NULL, handled_at timestamptz NOT NULL,
		PRIMARY KEY (consumer, message_id)); CREATE INDEX ON %[1]s (handled_at)`
	const partitionedShape = `CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp NOT NULL,
		PRIMARY KEY (consumer, message_id)) PARTITION BY HASH (consumer, message_id); CREATE INDEX ON %[1]s (handled_at);
		CREATE TABLE part_0 PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE part_1 PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER 1)`
	tables := map[string]struct{ shape, zone string }{
		"naive in UTC":   {naiveShape, "UTC"},
		"naive in Tokyo": {naiveShape, "Asia/Tokyo"},
		"aware":          {awareShape, "UTC"},
		"partitioned":    {partitionedShape, "UTC"},
	}
	now := func(g *guarded, ago time.Duration) string { return g.literal(g.now.Add(-ago)) }
	const hour = time.Hour
	losses := map[string]engineeredLoss{
		"TRUNCATE":                        {func(*guarded) string { return "TRUNCATE messenger_inbox" }, 120 * hour, 0, hour, CauseEmptied},
		"DELETE of all":                   {func(*guarded) string { return "DELETE FROM messenger_inbox" }, 120 * hour, 0, hour, CauseDeleted},
		"DELETE of the youngest 24 hours": {func(g *guarded) string { return "DELETE FROM messenger_inbox WHERE handled_at > " + now(g, 24*hour) }, 24 * hour, 0, 11 * hour, CauseDeleted},
		"DELETE of all older than 1 hour": {func(g *guarded) string { return "DELETE FROM messenger_inbox WHERE handled_at < " + now(g, hour) }, 120 * hour, hour, hour, CauseDeleted},
		"a gap of a day in the middle": {func(g *guarded) string {
			return fmt.Sprintf("DELETE FROM messenger_inbox WHERE handled_at BETWEEN %s AND %s", now(g, 80*hour), now(g, 56*hour))
		}, 80 * hour, 56 * hour, 11 * hour, CauseDeleted},
		"one transport with a tenth of the traffic": {func(*guarded) string { return "DELETE FROM messenger_inbox WHERE consumer = 'payments'" }, 120 * hour, 0, hour, CauseDeleted},
		"dropped and made again by somebody": {func(g *guarded) string {
			return "DROP TABLE messenger_inbox; " + fmt.Sprintf(g.shape, "messenger_inbox")
		}, 120 * hour, 0, hour, CauseReplaced},
	}
	for indexName, columns := range indexes {
		for tableName, table := range tables {
			for lossName, loss := range losses {
				t.Run(indexName+"/"+tableName+"/"+lossName, func(t *testing.T) {
					t.Parallel()
					loss.mustBeFound(t, guard(t, indexed(table.shape, columns), table.zone))
				})
			}
		}
	}
}

// The next look still searches for the records of a transport that is not declared any more.
func TestATransportThatIsNoLongerDeclaredHasLostNothing(t *testing.T) {
	for name, columns := range indexes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := guard(t, indexed(naiveShape, columns), "UTC")
			g.transports = []string{"orders"}
			for range 2 {
				g.pass(time.Hour)
				if lost := g.look().Lost; lost != nil {
					t.Fatalf("lost = %+v", lost)
				}
			}
			g.run("DELETE FROM messenger_inbox WHERE consumer = 'mail'")
			if lost := g.look().Lost; lost != nil {
				t.Errorf("the proofs of nobody are lost: %+v", lost)
			}
		})
	}
}

// While an index is missing, the records of the look before it are kept.
func TestARecordThatWasRenewedWhileNothingWasSearchedIsNotLost(t *testing.T) {
	t.Parallel()
	g := guard(t, naiveShape, "UTC")
	g.run("DROP INDEX messenger_inbox_handled_at_idx")
	g.run("UPDATE messenger_inbox SET handled_at = " + g.literal(g.now.Add(time.Minute)) + " WHERE consumer = 'mail'")
	g.pass(time.Hour)
	g.look()
	g.run("CREATE INDEX ON messenger_inbox (handled_at)")
	g.pass(time.Hour)
	if lost := g.look().Lost; lost != nil {
		t.Errorf("lost = %+v", lost)
	}
}

// engineeredLoss is what somebody does to a table, and what must be said of it.
type engineeredLoss struct {
	lose func(*guarded) string
	// from and to are the bounds of what must be said, as ages at the look; each may lie so
	// far on the safe side.
	from, to, slack time.Duration
	cause           Cause
}

func (l engineeredLoss) mustBeFound(t *testing.T, g *guarded) {
	t.Helper()
	g.pass(time.Hour)
	if g.look().Lost != nil {
		t.Fatalf("before anything was deleted: %+v", g.history.Lost)
	}
	g.pass(50 * time.Minute) // what the status has is as old as it gets
	g.look()
	g.run(l.lose(g))
	postgres.FlushStatistics(t, g.conn)
	g.restart()
	lost := g.look().Lost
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
	if again := g.look().Lost; again == nil || *again != first {
		t.Errorf("the same loss was found twice: %+v, then %+v", first, again)
	}
}
