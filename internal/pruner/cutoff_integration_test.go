//go:build integration

package pruner

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
)

// pruneBefore visits the whole table with a given cutoff, in a session whose own time zone
// must not matter.
func (i *inbox) pruneBefore(cutoff string) {
	i.t.Helper()
	ctx := context.Background()
	conn := i.connect(i.url)
	must.Get(conn.Exec(ctx, "SET TimeZone = 'Pacific/Auckland'")).Or(i.t)
	tab := must.Get(preflight(ctx, conn, i.options())).Or(i.t)
	instant := must.Get(time.Parse(time.RFC3339, cutoff)).Or(i.t)
	r := newRun(conn, i.options(), nil)
	r.session = &session{conn: conn, pooled: true, lockTimeout: time.Second, statementTimeout: 10 * time.Second}
	position := instant
	if tab.zoneless {
		position = must.Get(earliestWallTime(ctx, r.session, instant, tab.timeZone)).Or(i.t)
	}
	r.deleter = &deleter{session: r.session, table: tab}
	w := must.Get(newScanner(ctx, r.deleter, position)).Or(i.t)
	if err := r.deleteExpired(ctx, w); err != nil || r.report.Result != ResultDone {
		i.t.Fatal(err, r.report)
	}
}

// The server's clock cannot be set, so the test passes an exact cutoff to the scanner.
func TestPrune_KeepsRecordAtCutoff(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name, columnType, zone, cutoff string
		expired, kept                  []string
	}{
		{"timestamp with time zone", "timestamptz", "UTC", "2026-07-01T10:00:00Z",
			[]string{"2026-07-01 09:59:59+00", "2026-07-01 09:59:59.999999+00", "2026-07-01 11:59:59+02"},
			[]string{"2026-07-01 10:00:00+00", "2026-07-01 10:00:01+00", "2026-07-01 12:00:00+02"}},
		{"naive UTC", "timestamp(0)", "UTC", "2026-07-01T10:00:00Z",
			[]string{"2026-07-01 09:59:59"}, []string{"2026-07-01 10:00:00", "2026-07-01 10:00:01"}},
		{"naive in Berlin, summer", "timestamp(0)", "Europe/Berlin", "2026-07-01T10:00:00Z",
			[]string{"2026-07-01 11:59:59"}, []string{"2026-07-01 12:00:00", "2026-07-01 12:00:01"}},
		{"naive in Berlin, winter", "timestamp(0)", "Europe/Berlin", "2026-01-15T10:00:00Z",
			[]string{"2026-01-15 10:59:59"}, []string{"2026-01-15 11:00:00", "2026-01-15 11:00:01"}},
		// On 25 October the clock shows 02:00 to 03:00 twice: from 00:00 and from 01:00 UTC.
		{"just before the repeated hour", "timestamp(0)", "Europe/Berlin", "2026-10-24T23:59:59Z",
			[]string{"2026-10-25 01:59:58"}, []string{"2026-10-25 01:59:59", "2026-10-25 02:00:00", "2026-10-25 02:30:00"}},
		{"in the first pass of the repeated hour", "timestamp(0)", "Europe/Berlin", "2026-10-25T00:30:17Z",
			[]string{"2026-10-25 01:59:59"}, []string{"2026-10-25 02:00:00", "2026-10-25 02:10:00", "2026-10-25 02:30:16"}},
		{"in the second pass of the repeated hour", "timestamp(0)", "Europe/Berlin", "2026-10-25T01:30:17Z",
			[]string{"2026-10-25 01:59:59", "2026-10-25 02:00:00", "2026-10-25 02:30:16"},
			[]string{"2026-10-25 02:30:17", "2026-10-25 03:00:00"}},
		{"after the skipped hour", "timestamp(0)", "Europe/Berlin", "2026-03-29T01:00:00Z",
			[]string{"2026-03-29 01:59:59", "2026-03-29 02:59:59"}, []string{"2026-03-29 03:00:00"}},
	}
	for _, c := range cases {
		for _, layout := range layouts {
			t.Run(c.name+" "+layout.name, func(t *testing.T) {
				t.Parallel()
				i := layout.newInbox(t, c.columnType)
				for n, at := range append(append([]string{}, c.expired...), c.kept...) {
					i.exec(`INSERT INTO messenger_inbox VALUES ('orders', $1, '`+at+`')`, fmt.Sprint(n))
				}
				i.contract.TimeZone = c.zone
				i.pruneBefore(c.cutoff)
				left, kept := i.count(), i.number(`SELECT count(*) FROM messenger_inbox WHERE message_id::int >= $1`, len(c.expired))
				if left != int64(len(c.kept)) || kept != left {
					t.Errorf("%d records are left, %d of those that must stay; want %d", left, kept, len(c.kept))
				}
			})
		}
	}
}

func TestPrune_IgnoresSessionTimeZone(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.contract.TimeZone = "Asia/Tokyo"
	i.exec(`ALTER DATABASE ` + pgx.Identifier{i.conn.Config().Database}.Sanitize() + ` SET TimeZone = 'America/Los_Angeles'`)
	i.exec(`INSERT INTO messenger_inbox
		VALUES ('orders', 'expired', (now() - interval '7 days 2 s') AT TIME ZONE 'Asia/Tokyo'),
		('orders', 'kept', (now() - interval '6 days 23:59:30') AT TIME ZONE 'Asia/Tokyo')`)
	r := i.prune(i.options())
	i.expect(r, ResultDone, ReasonCompleted, 1)
	if i.number(`SELECT count(*) FROM messenger_inbox WHERE message_id = 'kept'`) != 1 {
		t.Error("the record inside the window is gone")
	}
	if age := time.Since(*r.OldestRemaining); age < week-time.Minute || age > week {
		t.Errorf("oldest remaining record is %s old, want just under a week", age)
	}
}
