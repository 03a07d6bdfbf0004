//go:build integration

package pruner

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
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
	r.deleter = &deleter{session: r.session, table: tab}
	ranges := must.Get(newRangeDeleter(ctx, r.deleter, instant)).Or(i.t)
	if err := r.deleteExpired(ctx, ranges); err != nil || r.report.Result != ResultDone {
		i.t.Fatal(err, r.report)
	}
}

// The server's clock cannot be set, so the test passes an exact cutoff to the rangeDeleter.
func TestPrune_KeepsRecordAtCutoff(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name, columnType, cutoff string
		expired, kept            []string
	}{
		{"microseconds", "timestamp", "2026-07-01T10:00:00Z",
			[]string{"2026-07-01 09:59:59", "2026-07-01 09:59:59.999999"}, []string{"2026-07-01 10:00:00", "2026-07-01 10:00:01"}},
		{"seconds", "timestamp(0)", "2026-07-01T10:00:00Z",
			[]string{"2026-07-01 09:59:59"}, []string{"2026-07-01 10:00:00", "2026-07-01 10:00:01"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			i := newInboxOf(t, defaultContract, c.columnType)
			for n, at := range append(append([]string{}, c.expired...), c.kept...) {
				i.exec(`INSERT INTO messenger_inbox VALUES ('orders', $1, '`+at+`')`, fmt.Sprint(n))
			}
			i.pruneBefore(c.cutoff)
			left := i.count()
			kept := i.number(`SELECT count(*) FROM messenger_inbox
				WHERE CASE consumer WHEN 'orders' THEN message_id::int >= $1 END`, len(c.expired))
			if left != int64(len(c.kept)) || kept != left {
				t.Errorf("%d records are left, %d of those that must stay; want %d", left, kept, len(c.kept))
			}
		})
	}
}

func TestPrune_IgnoresServerAndSessionTimeZone(t *testing.T) {
	t.Parallel()
	for _, zone := range []string{"Etc/GMT+12", "Etc/GMT-14"} {
		t.Run(zone, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			i.exec(`ALTER DATABASE ` + pgx.Identifier{i.conn.Config().Database}.Sanitize() + ` SET TimeZone = '` + zone + `'`)
			i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'expired', now() - interval '7 days 2 s'),
				('orders', 'kept', now() - interval '6 days 23:55')`)
			i.markedAgo(o, time.Minute)
			conn := i.connect(i.url)
			pgtest.Execute(t, conn, "SET TimeZone = '"+zone+"'")

			r := must.Get(Prune(t.Context(), conn, o, nil)).Or(t)
			i.expect(r, ResultDone, ReasonCompleted, 999+1)
			must.Equal(t, i.number(`SELECT count(*) FROM messenger_inbox WHERE message_id = 'kept'`), 1, "unexpired records")
			must.Equal(t, i.ageInHours("orders"), 0, "age of the renewed record")
		})
	}
}

func TestPrune_RenewsButKeepsTimestamptzUntilAltered(t *testing.T) {
	t.Parallel()
	for _, zone := range []string{"Etc/GMT+12", "Etc/GMT-14"} {
		t.Run(zone, func(t *testing.T) {
			t.Parallel()
			i := newInboxOf(t, defaultContract, "timestamptz")
			o := i.seedApplication()
			i.markedAgo(o, time.Minute)
			worker := i.connect(i.url)
			// Symfony writes UTC without an offset, which PostgreSQL reads in the worker's time zone.
			pgtest.Execute(t, worker, "SET TimeZone = '"+zone+"'",
				`INSERT INTO messenger_inbox VALUES ('orders', 'kept', now() AT TIME ZONE 'UTC' - interval '167 hours')`)

			r := i.prune(o)
			i.expect(r, ResultRefused, dbschema.ReasonColumnTypeMismatch, 0)
			must.Equal(t, i.ageInHours("orders"), 0, "age of the renewed record")

			_, alter, _ := strings.Cut(r.Message, ", run ")
			pgtest.Execute(t, worker, strings.TrimSuffix(alter, "."))
			must.Equal(t, i.ageInHours("orders") <= 0, true, "the ALTER makes no record older")
			i.markedAgo(o, time.Minute) // The ALTER can move the lease row into the future, which clears its marks.
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 999)
			must.Equal(t, i.number(`SELECT count(*) FROM messenger_inbox WHERE message_id = 'kept'`), 1, "unexpired records")
		})
	}
}

func TestPrune_KeepsRecordsForLongerKeep(t *testing.T) {
	t.Parallel()
	const hour = time.Hour
	for name, test := range map[string]struct{ keep, want time.Duration }{
		"no other row": {0, 162 * hour},
		"short keep":   {150 * hour, 162 * hour},
		"long keep":    {200 * hour, 200 * hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newInbox(t)
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, now() - n * interval '1 hour' - interval '1 minute'
				FROM generate_series(0, 240) AS n`)
			if test.keep > 0 {
				i.storeKeep(test.keep)
			}
			o := i.options()
			o.Retention, o.Required = 162*hour, 47*hour
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 241-int64(test.want/hour))
		})
	}
}
