//go:build integration

package pruner

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
)

func (i *inbox) leases() leasetable.Table {
	i.t.Helper()
	return leasetable.New(i.contract, must.Get(dbschema.Inspect(i.t.Context(), i.conn, i.contract)).Or(i.t))
}

func (i *inbox) leaseRows() []lease.Row {
	i.t.Helper()
	return must.Get(i.leases().Read(i.t.Context(), i.conn)).Or(i.t).Rows
}

// leaseRow returns the only lease row.
func (i *inbox) leaseRow() lease.Row {
	i.t.Helper()
	rows := i.leaseRows()
	if len(rows) != 1 {
		i.t.Fatalf("the table has %d lease rows, want 1", len(rows))
	}
	return rows[0]
}

// leaseIDs returns the ids of all lease rows, one on each line.
func (i *inbox) leaseIDs() string {
	i.t.Helper()
	ids := lease.Set{Rows: i.leaseRows()}.IDs()
	slices.Sort(ids)
	return strings.Join(ids, "\n")
}

// plant inserts a lease row.
func (i *inbox) plant(id string, age time.Duration) {
	i.t.Helper()
	i.exec("INSERT INTO messenger_inbox VALUES ($1, $2, date_trunc('second', now() - $3::interval))", reserved.Lease, id, age)
}

// storeKeep writes the row of another manifest that has nothing to scan.
func (i *inbox) storeKeep(keep time.Duration) {
	i.t.Helper()
	must.Get(i.leases().Record(i.t.Context(), i.conn, lease.Rule{Required: keep}, lease.Scan{})).Or(i.t)
}

func TestPrune_HonorsKeepOfOtherRowUntilItExpires(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(1500, week+time.Hour)
	i.exec("INSERT INTO messenger_inbox VALUES ('orders', 'young', now())")
	i.storeKeep(3 * week)
	expires := i.leaseRow().Expires()

	report := i.prune(i.options())
	i.expect(report, ResultDone, ReasonCompleted, 0)
	must.Contain(t, report.Message, "Until "+instant(expires), "21d")
	dry := i.options()
	dry.DryRun = true
	i.expect(i.prune(dry), ResultDone, ReasonCompleted, 0)

	backdate.Leases(t, i.url, 3*week-time.Hour)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 0)
	backdate.Leases(t, i.url, time.Hour)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 1500)
	must.Equal(t, i.leaseRow().Keep, week)
}

func TestPrune_PrintsDeleteForRowThatWithholdsRecords(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.markedAgo(o, time.Minute)
	own := i.leaseIDs()
	i.storeKeep(3 * week)
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 0)
	must.Contain(t, report.Message, "If that manifest no longer runs")

	_, statement, _ := strings.Cut(report.Message, "run: ")
	i.exec(statement)
	must.Equal(t, i.leaseRow().Key, lease.Decode(own, time.Time{}).Key)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 999)
}

func TestPrune_HonorsOnlyKeepOfOtherVersion(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.markedAgo(o, time.Minute)
	i.exec("UPDATE messenger_inbox SET message_id = replace(message_id, 'v1 ', '') WHERE consumer = $1", reserved.Lease)
	unversioned := i.leaseIDs()
	i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
	must.Contain(t, i.leaseIDs(), unversioned)

	i.markedAgo(o, time.Minute)
	i.plant("v2 keep=504h0m0s epoch=7 #A", time.Hour)
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 0)
	must.Contain(t, report.Message, "21d")

	_, statement, _ := strings.Cut(report.Message, "run: ")
	i.exec(statement)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 999)
}

func TestPrune_IgnoresMarksOfOtherRow(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 999)
}

func TestPrune_DoesNotTreatLeaseRowsAsRecords(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.storeKeep(day) // It becomes stale.
	i.storeKeep(3 * week)
	backdate.Leases(t, i.url, 8*day)
	report := i.prune(i.options())
	i.expect(report, ResultDone, ReasonCompleted, 0)
	must.Equal(t, len(i.leaseRows()), 2, "lease rows")
}

func TestPrune_IgnoresRowsOfOtherFormatAndDeletesThemSilently(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.markedAgo(o, time.Minute)
	i.plant("3f2a91bc07 claim transport=orders retention=unbounded #A", time.Hour)
	i.plant("'; DROP TABLE messenger_inbox; --", week-time.Hour)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 999)
	must.Equal(t, len(i.leaseRows()), 3, "lease rows")

	backdate.Leases(t, i.url, week)
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 0)
	must.Equal(t, strings.Contains(report.Message, "lease"), false, report.Message)
	must.Equal(t, i.leaseRow().Scans(), true, "the run's row remains")
}

func TestPrune_DeletesStaleRowDuringHold(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.plant("stale", 2*week)
	i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
	must.Equal(t, i.leaseRow().Scans(), true, "the run's row remains")
}

func TestPrune_DeletesNothingIfItsRowIsUnwritable(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ sql, result, reason, advice string }{
		"trigger": {
			`CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RETURN NULL; END$$;
			CREATE TRIGGER veto BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION veto()`,
			ResultFailed, errclass.ReasonSchemaMismatch, "exempt these rows",
		},
		"partition": {
			`ALTER TABLE messenger_inbox RENAME TO orders;
			CREATE TABLE messenger_inbox (LIKE orders INCLUDING ALL) PARTITION BY LIST (consumer);
			ALTER TABLE messenger_inbox ATTACH PARTITION orders FOR VALUES IN ('orders');
			GRANT ALL ON messenger_inbox TO PUBLIC`,
			ResultFailed, errclass.ReasonSchemaMismatch, "FOR VALUES IN ('messaginginbox.lease')",
		},
		"privilege": {"REVOKE INSERT ON messenger_inbox FROM PUBLIC", ResultRefused, errclass.ReasonPermissionDenied, "GRANT INSERT"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, scanning := newApplication(t)
			i.exec("GRANT ALL ON messenger_inbox TO PUBLIC")
			i.exec(test.sql)
			role := i.as()
			for _, o := range []Options{i.options(), scanning} {
				report, err := Prune(t.Context(), i.connect(role.URL), o, nil)
				i.expect(report, test.result, test.reason, 0)
				must.Equal(t, err != nil, test.result == ResultFailed, "an error is returned")
				must.Contain(t, report.Message, test.advice)
				if o.Renewal != nil {
					must.Contain(t, report.Scan.Problem, "the lease row cannot be written")
					must.Equal(t, report.Scan.StartedAt, time.Time{})
				}
			}
			must.Equal(t, i.count(), 1000)
			must.Equal(t, i.ageInHours("orders"), 0, "age of the renewed record")
		})
	}
}

func TestPrune_HonorsRowWrittenDuringRun(t *testing.T) {
	t.Parallel()
	const ties = "UPDATE messenger_inbox SET handled_at = '2020-01-01'"
	for name, test := range map[string]struct {
		prepare string // after the table was filled
		keep    time.Duration
		stops   bool
	}{
		"Symfony's index":    {"", 3 * week, true},
		"timestamp ties":     {ties, 3 * week, true},
		"shorter keep":       {"", 4 * day, false},
		"shorter keep, ties": {ties, 4 * day, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newInbox(t)
			i.fill(2000, week+time.Hour)
			i.exec(test.prepare, pgx.QueryExecModeSimpleProtocol)
			o := i.options()
			o.BatchSize, o.Transports = 100, []string{"orders"}
			report, remaining := i.pruneWhile(o, func() { i.storeKeep(test.keep) })
			if !test.stops {
				i.expect(report, ResultDone, ReasonCompleted, 2000)
				return
			}
			i.expect(report, ResultDone, ReasonHeld, 2000-remaining)
			if left := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'"); remaining == 0 || left != remaining {
				t.Errorf("%d records existed when the row appeared, %d are left", remaining, left)
			}
		})
	}
}

func TestPrune_StopsWhenExpiredRowIsWrittenAgain(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(2000, week+time.Hour)
	i.storeKeep(3 * week)
	backdate.Leases(t, i.url, 4*week)
	o := i.options()
	o.BatchSize = 100
	report, remaining := i.pruneWhile(o, func() { i.storeKeep(3 * week) })
	i.expect(report, ResultDone, ReasonHeld, 2000-remaining)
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

func TestDelete_IsBlockedByChangedLeaseRow(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(100, week+time.Hour)
	i.storeKeep(time.Hour)
	known := must.Get(i.leases().Read(t.Context(), i.conn)).Or(t).IDs()
	i.storeKeep(time.Hour) // The ids differ only near their end.
	d, deletion := i.deletion(known...)
	var rows int64
	deletion.rowsAffected = &rows
	if err := d.session.transaction(context.Background(), deletion); err != nil || rows != 0 {
		t.Errorf("%d records are deleted: %v", rows, err)
	}
	if err := d.checkBlocked(context.Background()); err != errLeasesChanged { //nolint:errorlint // it is not wrapped
		t.Errorf("checkBlocked returned %v, want errLeasesChanged", err)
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

func TestDelete_ChecksLeaseRowsOncePerStatement(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(20_000, 0)
	i.exec("VACUUM ANALYZE messenger_inbox")
	i.storeKeep(time.Hour)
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
