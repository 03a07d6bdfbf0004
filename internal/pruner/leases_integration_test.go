//go:build integration

package pruner

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
)

// Lease ids of two resources.
const blue, green = "3f2a91bc07", "a1b2c3d4e5"

func (i *inbox) leases() leasetable.Table {
	i.t.Helper()
	return leasetable.New(i.contract, must.Get(dbschema.Inspect(i.t.Context(), i.conn, i.contract)).Or(i.t))
}

// publish writes a lease without scanned queues, as a manager does.
func (i *inbox) publish(id string, retention time.Duration, transports ...string) {
	i.t.Helper()
	claim := lease.Claim{ID: id, Transports: transports, Retention: retention}
	must.Succeed(i.t, i.leases().Publish(i.t.Context(), i.conn, claim))
}

func TestPrune_HonorsOtherLeasesUntilTheyExpire(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	const expired = 1500
	i.fill(expired, week+time.Hour)
	i.exec("UPDATE messenger_inbox SET handled_at = now() - interval '250 hours'") // Only the lease requires them.
	i.exec("INSERT INTO messenger_inbox VALUES ('orders', 'young', now())")
	i.publish(green, 300*time.Hour, "orders", "mail")
	leased := i.options()
	leased.Lease = blue

	postponed := i.prune(leased)
	i.expect(postponed, ResultDone, ReasonCompleted, 0)
	must.Contain(t, postponed.Message, "because lease "+green+" requires them")
	manual := i.options()
	manual.Transports = []string{"orders"}
	i.expect(i.prune(manual), ResultDone, ReasonCompleted, 0)
	manual.DryRun = true
	i.expect(i.prune(manual), ResultDone, ReasonCompleted, 0)

	unshared := i.options()
	unshared.Transports = []string{"reports"}
	i.expect(i.prune(unshared), ResultDone, ReasonCompleted, 0)

	backdate.Leases(t, i.url, 15*24*time.Hour) // longer than the retention plus the grace period
	i.expect(i.prune(leased), ResultDone, ReasonCompleted, expired+2)
	if left := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = $1", lease.TransportName); left != 0 {
		t.Errorf("%d expired leases are left", left)
	}
}

func TestPrune_DoesNotTreatLeasesAsRecords(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.publish(green, 100*time.Hour, "orders")
	backdate.Leases(t, i.url, 8*24*time.Hour) // green has expired
	i.publish(blue, week, "orders", "mail")
	backdate.Leases(t, i.url, 8*24*time.Hour) // blue is valid for another day
	o := i.options()
	o.Lease = blue
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 1)
	if report.OldestRemaining != nil || len(report.Uncovered) > 0 {
		t.Errorf("oldest %v, uncovered %+v", report.OldestRemaining, report.Uncovered)
	}
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 0)
	if left := i.count(); left != 2 {
		t.Errorf("%d leases are left, want the 2 unexpired ones", left)
	}
}

func TestPrune_RefusesUnreadableLeases(t *testing.T) {
	t.Parallel()
	for name, id := range map[string]string{
		"later version": green + " claim transport=orders retention=1h0m0s new=1 #A",
		"garbage":       "'; DROP TABLE messenger_inbox; --",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newInbox(t)
			i.fill(100, week+time.Hour)
			i.publish(green, time.Hour, "orders")
			i.exec("INSERT INTO messenger_inbox SELECT consumer, $1, handled_at FROM messenger_inbox WHERE consumer = $2",
				id, lease.TransportName)
			report := i.prune(i.options())
			i.expect(report, ResultRefused, ReasonLeaseUnreadable, 0)
			if strings.Contains(report.Message, id) {
				t.Errorf("the message repeats the row: %s", report.Message)
			}
			i.exec("DELETE FROM messenger_inbox WHERE message_id = $1", id)
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 100)
		})
	}
}

func TestPrune_HonorsLeaseWrittenDuringRun(t *testing.T) {
	t.Parallel()
	const ties = "UPDATE messenger_inbox SET handled_at = '2020-01-01'"
	for name, test := range map[string]struct {
		prepare   string // after the table was filled
		retention time.Duration
		transport string
		stops     bool
	}{
		"Symfony's index":     {"", 300 * time.Hour, "orders", true},
		"timestamp ties":      {ties, 300 * time.Hour, "orders", true},
		"shorter lease":       {"", 100 * time.Hour, "orders", false},
		"other transport":     {"", 300 * time.Hour, "mail", false},
		"shorter lease, ties": {ties, 100 * time.Hour, "orders", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newInbox(t)
			i.fill(2000, week+time.Hour)
			i.exec(test.prepare, pgx.QueryExecModeSimpleProtocol)
			o := i.options()
			o.BatchSize, o.Transports = 100, []string{"orders"}
			report, remaining := i.pruneWhile(o, func() { i.publish(green, test.retention, test.transport) })
			if !test.stops {
				i.expect(report, ResultDone, ReasonCompleted, 2000)
				return
			}
			i.expect(report, ResultDone, ReasonHeld, 2000-remaining)
			if left := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'"); remaining == 0 || left != remaining {
				t.Errorf("%d records existed when the lease appeared, %d are left", remaining, left)
			}
		})
	}
}

func TestPrune_StopsWhenExpiredLeaseIsRefreshed(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(2000, week+time.Hour)
	i.publish(green, 300*time.Hour, "orders")
	backdate.Leases(t, i.url, 15*24*time.Hour)
	o := i.options()
	o.BatchSize = 100
	report, remaining := i.pruneWhile(o, func() { i.publish(green, 300*time.Hour, "orders") })
	i.expect(report, ResultDone, ReasonHeld, 2000-remaining)
}

// A Job on a node that cannot reach the API server keeps running after the retention is raised.
func TestPrune_StopsWhenOwnLeaseGrows(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(2000, week+time.Hour)
	i.publish(blue, week, "orders")
	o := i.options()
	o.BatchSize, o.Transports, o.Lease = 100, []string{"orders"}, blue
	report, remaining := i.pruneWhile(o, func() { i.publish(blue, 4*week, "orders") })
	i.expect(report, ResultDone, ReasonHeld, 2000-remaining)
	must.Contain(t, report.Message, "because lease "+blue)
	if left := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'"); remaining == 0 || left != remaining {
		t.Errorf("%d records existed when the lease grew, %d are left", remaining, left)
	}
	o.Retention = 4 * week
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 0)
}

// pruneWhile calls action after the first batch, and returns the number of records at that time.
func (i *inbox) pruneWhile(o Options, action func()) (report Report, remaining int64) {
	i.t.Helper()
	done := false
	report, err := Prune(context.Background(), i.connect(i.url), o, func(p Progress) {
		if !done && p.RowsDeleted > 0 {
			done = true
			action()
			remaining = i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'")
		}
	})
	if err != nil {
		i.t.Fatal(err)
	}
	return report, remaining
}

func TestDelete_IsBlockedByUnknownLease(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(100, week+time.Hour)
	transport := strings.Repeat("x", 48) // The ids differ only near their end.
	i.publish(green, time.Hour, transport)
	known := must.Get(i.leases().Read(t.Context(), i.conn)).Or(t).RowIDs
	i.publish(green, time.Hour, transport)
	d, deletion := i.deletion(known...)
	var rows int64
	deletion.rowsAffected = &rows
	if err := d.session.transaction(context.Background(), deletion); err != nil || rows != 0 {
		t.Errorf("%d records are deleted: %v", rows, err)
	}
	if err := d.checkRefused(context.Background()); err != errLeasesChanged { //nolint:errorlint // it is not wrapped
		t.Errorf("checkRefused returned %v, want errLeasesChanged", err)
	}
}

// deletion returns a deleter that knows the given lease rows, and its DELETE of all expired records.
func (i *inbox) deletion(known ...string) (*deleter, statement) {
	i.t.Helper()
	conn := i.connect(i.url)
	o := i.options()
	o.setDefaults()
	db, err := openSession(context.Background(), conn, o)
	if err != nil {
		i.t.Fatal(err)
	}
	table, err := preflight(context.Background(), conn, o)
	if err != nil {
		i.t.Fatal(err)
	}
	d := &deleter{knownLeases: append([]string{}, known...), session: db, table: table}
	var rows int64
	where := predicate{condition: `"handled_at" < $1`, arguments: []any{table.value(time.Now().Add(-week))}}
	deletion := d.delete(table.onlyCovered(where), &rows)
	return d, deletion
}

func TestDelete_ChecksLeasesOncePerStatement(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(20_000, 0)
	i.exec("VACUUM ANALYZE messenger_inbox")
	i.publish(green, time.Hour, "orders")
	d, deletion := i.deletion()
	d.knownLeases = []string{"x"}
	var plan []string
	must.Succeed(t, d.session.transaction(context.Background(), explainAnalyze(deletion, &plan)))
	text := strings.Join(plan, "\n")
	inner := slices.IndexFunc(plan, func(line string) bool { return strings.Contains(line, "on messenger_inbox lease") })
	if inner < 0 || !strings.Contains(plan[inner], "loops=1)") || strings.Contains(plan[inner], "Seq Scan") ||
		!strings.Contains(text, "One-Time Filter") {
		t.Errorf("the plan is\n%s", text)
	}
}

func explainAnalyze(s statement, lines *[]string) statement {
	return statement{sql: "EXPLAIN ANALYZE " + s.sql, arguments: s.arguments, each: func(rows pgx.Rows) error {
		var line string
		err := rows.Scan(&line)
		*lines = append(*lines, line)
		return err
	}}
}
