//go:build integration

package pruner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// The contract takes NULLs where the unique key takes two of them for equal.
func TestRecordsWithNULLs(t *testing.T) {
	if !postgres.Knows(t, "NULLS NOT DISTINCT") {
		t.Skip("no key of this version takes two NULLs for equal")
	}
	i := newInbox(t, "timestamptz")
	i.exec(`DROP TABLE messenger_inbox`)
	i.exec(`CREATE TABLE messenger_inbox (consumer text, message_id text, handled_at timestamptz, UNIQUE NULLS NOT DISTINCT (consumer, message_id))`)
	i.exec(`CREATE INDEX ON messenger_inbox (handled_at)`)
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'a', now() - interval '8 days'), ('orders', NULL, now() - interval '8 days'),
		(NULL, 'b', now() - interval '9 days'), ('orders', 'timeless', NULL)`)
	o := i.options()
	o.BatchSize, o.Transports = 10, []string{"orders"}
	for n := range 30 { // of one timestamp, and more than a slice
		name := fmt.Sprint("orders ", n)
		i.exec(`INSERT INTO messenger_inbox VALUES ($1, NULL, '2026-01-01')`, name)
		o.Transports = append(o.Transports, name)
	}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 32)
	must.Say(t, report.Message, "kept 1 expired records of transports without a window")
	if left := i.count(); left != 2 {
		t.Errorf("%d records are left, want those with a NULL transport or time", left)
	}
}

func TestOldestRemainingRecordIsOneOfAnUndeclaredTransport(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'a', now() - interval '8 days'), ('mails', 'a', '2026-02-01'), ('orders', 'young', now())`)
			o := i.options()
			o.Transports = []string{"orders"}
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonCompleted, 1)
			if want := time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC); report.OldestRemaining == nil || !report.OldestRemaining.Equal(want) {
				t.Errorf("oldest remaining %v, want %v", report.OldestRemaining, want)
			}
		})
	}
}

func TestOldestRemainingRecordIsOneThatATriggerKept(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox VALUES ('mails', 'a', '2026-02-01'), ('orders', 'a', '2026-02-02'), ('orders', 'young', now())`)
			i.exec(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN CASE WHEN OLD.consumer = ''orders'' THEN OLD END; END'`)
			i.exec(`CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`)
			report := i.prune(i.options())
			i.expect(report, ResultRefused, ReasonDeleteSwallowed, 1)
			if want := time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC); report.OldestRemaining == nil || !report.OldestRemaining.Equal(want) {
				t.Errorf("oldest remaining %v, want %v", report.OldestRemaining, want)
			}
		})
	}
}

// A record of a year that JSON has no digits for must not cost the Job its report.
func TestReportOfARecordOutOfAllCalendars(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.exec(`INSERT INTO messenger_inbox VALUES ('mails', 'a', '0044-03-15 12:00:00+00 BC'), ('orders', 'a', '0044-03-15 12:00:00+00 BC')`)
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
