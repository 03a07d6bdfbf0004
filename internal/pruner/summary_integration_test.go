//go:build integration

package pruner

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestPrune_ReportEncodesAsJSON(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(10, week+time.Hour)
	encoded := must.Get(i.prune(i.options()).JSON()).Or(t)
	var object map[string]any
	if err := json.Unmarshal(encoded, &object); err != nil || object["result"] != "Done" || object["rowsDeleted"] != 10.0 ||
		object["cutoff"] == nil {
		t.Errorf("%v: %s", err, encoded)
	}
}

func TestPrune_ReportsLargestUncoveredTransports(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec("ALTER TABLE messenger_inbox ALTER COLUMN consumer TYPE text")
	i.exec(`INSERT INTO messenger_inbox SELECT 'other ' || n % 7, 'm' || n, '2020-01-01'
		FROM generate_series(1, 704) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT repeat('é', 250), 'm' || n, '2020-01-02'
		FROM generate_series(1, 103) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT 'other 1', 'young' || n, now() FROM generate_series(1, 10) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', 'm' || n, '2020-01-01' FROM generate_series(1, 20) n`)
	o := i.options()
	o.Transports = []string{"orders"}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 20)
	want := []Uncovered{{strings.Repeat("é", 190), 103, false}, {"other 1", 101, false}, {"other 2", 101, false},
		{"other 3", 101, false}, {"other 4", 101, false}}
	if !slices.Equal(report.Uncovered, want) {
		t.Errorf("the report counts %+v, want %+v", report.Uncovered, want)
	}
}

func TestPrune_LimitsUncoveredCount(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'other', 'm' || n, '2020-01-01'::timestamptz + n * interval '1 second'
		FROM generate_series(1, 100001) n`)
	o := i.options()
	o.Transports = []string{"orders"}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 0)
	if want := []Uncovered{{"other", 100_000, true}}; !slices.Equal(report.Uncovered, want) {
		t.Errorf("the report counts %+v, want %+v", report.Uncovered, want)
	}
}

func TestPrune_OldestIncludesUncoveredRecords(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'a', now() - interval '8 days'),
		('mails', 'a', '2026-02-01'), ('orders', 'young', now())`)
	o := i.options()
	o.Transports = []string{"orders"}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 1)
	if want := time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC); report.OldestRemaining == nil || !report.OldestRemaining.Equal(want) {
		t.Errorf("oldest remaining %v, want %v", report.OldestRemaining, want)
	}
}

func TestPrune_OldestIncludesRecordsKeptByTrigger(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec(`INSERT INTO messenger_inbox VALUES ('mails', 'a', '2026-02-01'), ('orders', 'a', '2026-02-02'),
		('orders', 'young', now())`)
	i.exec(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN RETURN CASE WHEN OLD.consumer = ''orders'' THEN OLD END; END'`)
	i.exec(`CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`)
	report := i.prune(i.options())
	i.expect(report, ResultRefused, ReasonDeleteSwallowed, 1)
	if want := time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC); report.OldestRemaining == nil || !report.OldestRemaining.Equal(want) {
		t.Errorf("oldest remaining %v, want %v", report.OldestRemaining, want)
	}
}

func TestPrune_OldestIncludesProcessedRangeAtTimeLimit(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'orders', n::text, timestamptz '2026-01-01 00:00:00+00' + n * interval '1 second'
		FROM generate_series(0, 999) n`)
	i.exec(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN RETURN CASE WHEN OLD.message_id <> ''0'' THEN OLD END; END'`)
	i.exec(`CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`)
	o := i.options()
	o.BatchSize = 100
	r := i.pruneWatching(o, func(running *run, _ Progress) { expire(running) })
	if first := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC); r.Result != ResultIncomplete || r.OldestRemaining == nil ||
		!r.OldestRemaining.Equal(first) {
		t.Errorf("%s, the oldest is of %v, want %s: %s", r.Result, r.OldestRemaining, first, r.Message)
	}
}

func TestPrune_ClampsTimesOutsideRFC3339(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox VALUES ('mails', 'a', '0044-03-15 12:00:00+00 BC'),
		('orders', 'a', '0044-03-15 12:00:00+00 BC')`)
	o := i.options()
	o.Transports = []string{"orders"}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 1)
	encoded, err := report.JSON()
	if err != nil || !strings.Contains(string(encoded), `"oldestRemaining":"0001-01-01T00:00:00Z"`) {
		t.Errorf("%v: %s", err, encoded)
	}
	i.exec(`UPDATE messenger_inbox SET handled_at = '20000-01-01 00:00:00+00'`)
	if encoded, err = i.prune(o).JSON(); err != nil || !strings.Contains(string(encoded), `"oldestRemaining":"9999-12-31T23:59:59Z"`) {
		t.Errorf("%v: %s", err, encoded)
	}
}

// The search for the oldest record reads past all deleted records, and can time out.
func TestPrune_KeepsResultWhenSummaryTimesOut(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec("ALTER TABLE messenger_inbox SET (autovacuum_enabled = false)")
	i.fill(100_000, week+time.Hour)
	o := i.options()
	r := newRun(i.connect(i.url), o, nil)
	must.Succeed(t, r.begin(t.Context()))
	r.deleter = &deleter{session: r.session, table: r.table}
	must.Get(r.setCutoff(t.Context())).Or(t)
	r.report.Cutoff = &r.cutoff
	i.exec("DELETE FROM messenger_inbox WHERE handled_at < (SELECT max(handled_at) FROM messenger_inbox)")
	r.stop(t.Context(), ReasonTimeLimit) // before the first batch
	r.session.statementTimeout = time.Millisecond
	report, err := r.complete(t.Context(), r.conclude(t.Context()))
	if err != nil || report.Result != ResultIncomplete || report.Reason != ReasonTimeLimit {
		t.Errorf("%+v, %v", report, err)
	}
}
