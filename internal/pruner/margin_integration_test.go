//go:build integration

package pruner

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/must"
)

// inZone creates one record per hour for ten days, written in one zone and declared in another.
func inZone(t *testing.T, columnType, written, mapped string) *inbox {
	t.Helper()
	c := defaultContract
	c.TimeZone = mapped
	i := newInboxOf(t, c, columnType)
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'orders', n::text, (clock_timestamp() - n * interval '1 hour' - interval '1 minute') AT TIME ZONE $1::text
			FROM generate_series(0, 240) AS n`, written)
	return i
}

func TestPrune_KeepsRecordsInUnverifiedZone(t *testing.T) {
	t.Parallel()
	for _, zones := range []struct{ written, mapped string }{
		{"UTC", "Europe/Rome"}, {"UTC", "Asia/Tokyo"}, {"Asia/Tokyo", "UTC"}, {"Etc/GMT+12", "Etc/GMT-14"}, {"Etc/GMT-14", "Etc/GMT+12"},
	} {
		t.Run(zones.written+" read as "+zones.mapped, func(t *testing.T) {
			i := inZone(t, "timestamp(0)", zones.written, zones.mapped)
			o := i.options()
			o.ZoneMargin = nil
			report := i.prune(o)
			if report.Result != ResultDone || !strings.Contains(report.Message, "an extra 26h") ||
				!strings.Contains(report.Message, "not been verified") {
				t.Errorf("%s: %s", report.Result, report.Message)
			}
			// The records of the last 168 hours and one minute, numbered by their age.
			if early := 168 - i.number(`SELECT count(*) FROM messenger_inbox WHERE message_id::int < 168`); early != 0 {
				t.Errorf("%d records were deleted early", early)
			}
			if report.RowsDeleted == 0 {
				t.Error("nothing was deleted")
			}
		})
	}
}

// The column's type changes between the verification of its time zone and the run.
func TestPrune_IgnoresMarginOfOtherColumnType(t *testing.T) {
	t.Parallel()
	for _, changed := range []bool{false, true} {
		t.Run(fmt.Sprintf("changed=%t", changed), func(t *testing.T) {
			t.Parallel()
			i := symfonyLayout.newInbox(t, "timestamptz")
			i.exec("INSERT INTO messenger_inbox SELECT 'orders', n::text, " +
				"clock_timestamp() - n * interval '1 hour' - interval '1 minute' FROM generate_series(0, 240) AS n")
			deleted := int64(241 - 168)
			if changed {
				i.exec("ALTER TABLE messenger_inbox ALTER handled_at TYPE timestamp USING handled_at AT TIME ZONE 'Etc/GMT+5'")
				deleted = 241 - 189 // 194 hours, minus the 5-hour offset
			}
			o := i.options()
			o.ZoneMarginType = dbschema.TimeWithZone
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonCompleted, deleted)
			says := strings.Contains(report.Message, "an extra 26h because the column is a timestamp now")
			if says != changed {
				t.Errorf("the message is %q", report.Message)
			}
		})
	}
}

// Doctrine's datetime type writes UTC without an offset, which this session reads as Tokyo time.
func TestPrune_KeepsRecordsWrittenWithoutOffset(t *testing.T) {
	t.Parallel()
	i := symfonyLayout.newInbox(t, "timestamptz")
	i.exec("SET timezone = 'Asia/Tokyo'")
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'orders', n::text, to_char(clock_timestamp() AT TIME ZONE 'UTC' - n * interval '1 hour' - interval '1 minute',
			'YYYY-MM-DD HH24:MI:SS')::timestamptz FROM generate_series(150, 240) n`)
	o := i.options()
	o.ZoneMargin = nil
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 241-185) // 194 hours, minus the 9-hour offset
}

func TestPrune_AppliesZoneMargin(t *testing.T) {
	t.Parallel()
	hours := func(n int) *time.Duration { d := time.Duration(n) * time.Hour; return &d }
	for name, test := range map[string]struct {
		column  string
		margin  *time.Duration
		deleted int64
		says    string
	}{
		"of a column without time zone":                  {"timestamp", nil, 241 - 194, "not been verified"},
		"of a column with time zone":                     {"timestamptz", nil, 241 - 194, "not been verified"},
		"none, since the times are verified":             {"timestamptz", hours(0), 241 - 168, ""},
		"none, since the zone is verified":               {"timestamp", hours(0), 241 - 168, ""},
		"more, since records are misdated by three days": {"timestamptz", hours(72), 1, "an extra 72h"},
	} {
		t.Run(name, func(t *testing.T) {
			i := inZone(t, test.column, "UTC", "UTC")
			if test.column == "timestamptz" { // what was written is read in the session's zone
				i.exec(`UPDATE messenger_inbox
					SET handled_at = clock_timestamp() - message_id::int * interval '1 hour' - interval '1 minute'`)
			}
			o := i.options()
			o.ZoneMargin = test.margin
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonCompleted, test.deleted)
			if strings.Contains(report.Message, "an extra") != (test.says != "") || !strings.Contains(report.Message, test.says) {
				t.Errorf("the message is %q, want %q", report.Message, test.says)
			}
		})
	}
	t.Run("that is negative", func(t *testing.T) {
		t.Parallel()
		i := symfonyLayout.newInbox(t, "timestamp")
		o := i.options()
		o.ZoneMargin = hours(-1)
		report := must.Get(Prune(context.Background(), i.connect(i.url), o, nil)).Or(t)
		i.expect(report, ResultRefused, ReasonInvalidOptions, 0)
	})
}

func TestPrune_OmitsZoneMarginOnlyFromDefaultPeriodOfSymfonysTable(t *testing.T) {
	t.Parallel()
	const hour = time.Hour
	for name, test := range map[string]struct {
		columnType, zone       string
		required, leased, want time.Duration
	}{
		"Symfony's table":    {"timestamp(0)", "UTC", 47 * hour, 0, 162 * hour},
		"nothing required":   {"timestamp(0)", "UTC", 0, 0, 162 * hour},
		"long window":        {"timestamp(0)", "UTC", 150 * hour, 0, 176 * hour},
		"lease":              {"timestamp(0)", "UTC", 47 * hour, 150 * hour, 176 * hour},
		"lease beyond it":    {"timestamp(0)", "UTC", 47 * hour, 200 * hour, 226 * hour},
		"another time zone":  {"timestamp(0)", "Etc/GMT-2", 47 * hour, 0, 188 * hour},
		"column with a zone": {"timestamptz", "UTC", 47 * hour, 0, 188 * hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := inZone(t, test.columnType, "Etc/GMT+12", test.zone) // Records appear older than they are.
			if test.leased > 0 {
				i.publish(green, test.leased, "orders")
			}
			o := i.options()
			o.Retention, o.Required, o.DefaultPeriod, o.ZoneMargin = test.required, test.required, 162*hour, nil
			report := i.prune(o)
			must.Equal(t, report.Result, ResultDone, report.Message)
			must.Equal(t, time.Since(*report.Cutoff).Round(hour), test.want)
			needed := int64(max(test.required, test.leased) / hour)
			must.Equal(t, i.number(`SELECT count(*) FROM messenger_inbox
				WHERE CASE WHEN consumer = 'orders' THEN message_id::int < $1 END`, needed), needed, "required records")

			i.publish(green, lease.Unbounded, "orders")
			i.expect(i.prune(o), ResultRefused, ReasonTooShortForOthers, 0)
		})
	}
}
