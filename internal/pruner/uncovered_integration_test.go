//go:build integration

package pruner

import (
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/must"
)

// Nobody knows how late a message of a transport that is not declared can come back.
func TestOnlyTheProofsOfCoveredTransportsGo(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamp(0) without time zone")
			i.exec(`INSERT INTO messenger_inbox SELECT CASE n % 4 WHEN 0 THEN 'forgotten' WHEN 1 THEN 'exports' ELSE 'orders' END, 'm' || n, '2020-01-01'::timestamp + (n / 7) * interval '1 second' FROM generate_series(1, 4000) n`)
			i.exec(`INSERT INTO messenger_inbox SELECT CASE n % 2 WHEN 0 THEN 'forgotten' ELSE 'orders' END, 'same' || n, '2020-02-01' FROM generate_series(1, 500) n`)
			o := i.options()
			o.BatchSize, o.Transports = 100, []string{"orders", "exports"}
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonCompleted, 3250)
			if kept := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'forgotten'"); kept != 1250 || i.count() != 1250 {
				t.Errorf("%d of 1250 records of the other transport are left, and %d of all", kept, i.count())
			}
			// Without the index, to count them would be to read the table once more.
			if layout == unindexedLayout {
				return
			}
			must.Say(t, report.Message, `kept 1250 expired records of transports without a window: "forgotten" (1250). To prune them, declare`)
			if want := []Uncovered{{Transport: "forgotten", Records: 1250}}; !slices.Equal(report.Uncovered, want) {
				t.Errorf("the report counts %+v, want %+v", report.Uncovered, want)
			}
		})
	}
}

// Names and numbers are bounded: the table may hold any.
func TestWhatLiesUnderOtherNamesIsCounted(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec("ALTER TABLE messenger_inbox ALTER COLUMN consumer TYPE text")
			i.exec(`INSERT INTO messenger_inbox SELECT 'other ' || n % 7, 'm' || n, '2020-01-01' FROM generate_series(1, 704) n`)
			i.exec(`INSERT INTO messenger_inbox SELECT repeat('é', 250), 'm' || n, '2020-01-02' FROM generate_series(1, 103) n`)
			i.exec(`INSERT INTO messenger_inbox SELECT 'other 1', 'young' || n, now() FROM generate_series(1, 10) n`)
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', 'm' || n, '2020-01-01' FROM generate_series(1, 20) n`)
			o := i.options()
			o.Transports = []string{"orders"}
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonCompleted, 20)
			want := []Uncovered{{strings.Repeat("é", 190), 103, false}, {"other 1", 101, false}, {"other 2", 101, false}, {"other 3", 101, false}, {"other 4", 101, false}}
			if !slices.Equal(report.Uncovered, want) {
				t.Errorf("the report counts %+v, want %+v", report.Uncovered, want)
			}
			if !strings.Contains(report.Message, "kept 807 expired records") || !strings.Contains(report.Message, "and 3 more") {
				t.Errorf("the report says %q", report.Message)
			}
		})
	}
}

// The count ends early in a table that has very many of them.
func TestVeryManyUnderOtherNamesAreCountedInPart(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox SELECT 'other', 'm' || n, '2020-01-01'::timestamptz + n * interval '1 second' FROM generate_series(1, 100001) n`)
			o := i.options()
			o.Transports = []string{"orders"}
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonCompleted, 0)
			if want := []Uncovered{{"other", 100_000, true}}; !slices.Equal(report.Uncovered, want) || !strings.Contains(report.Message, "kept 100000 or more expired records") {
				t.Errorf("the report counts %+v and says %q", report.Uncovered, report.Message)
			}
		})
	}
}

func TestRunsWithoutANameOfATransportPruneAll(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox SELECT 'transport ' || n, 'm', '2020-01-01' FROM generate_series(1, 50) n`)
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 50)
		})
	}
}
