//go:build integration

package tablestats

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// indexes are those by which records are found in the order of time. The tables of the tests are written with
// the first one.
var indexes = map[string]string{"by the index on the time": "(handled_at)", "by the index of Symfony": "(consumer, handled_at)"}

// indexed is a table with an index on other columns.
func indexed(table, columns string) string {
	return strings.ReplaceAll(table, "(handled_at)", columns)
}

// without leaves out the indexes on these columns, as if the table had none.
func without(observed dbschema.Observed, columns ...string) dbschema.Observed {
	observed.Indexes = slices.DeleteFunc(slices.Clone(observed.Indexes), func(index dbschema.Index) bool { return slices.Equal(index.Columns, columns) })
	return observed
}

// twin is a table with both indexes, of which each look uses one.
type twin struct {
	*testing.T
	conn     *pgx.Conn
	mapping  dbschema.Contract
	question CanaryQuery
	gone     int // records that were missing at a look
}

// What is found with the index on the time is found with that of Symfony, and nothing else.
func TestBothIndexesTellTheSame(t *testing.T) {
	const seed = 20_261_223
	t.Logf("seed %d", seed)
	for name, test := range map[string]struct{ transport, time, second string }{
		"as Symfony makes it": {"varchar(190)", "timestamp(0)", "handled_at"},
		"with a time zone":    {"text", "timestamptz", "handled_at"},
		"of a char(30)":       {"char(30)", "timestamp", "handled_at"},
		"the newest first":    {"text", "timestamp(3)", "handled_at DESC"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
			b := &twin{T: t, conn: postgres.Connect(t, postgres.Shared(t).NewDatabase(t)), mapping: contract,
				question: CanaryQuery{Now: now, Protected: guardedWindow, Transports: []string{"a", "b", "c", "d", "e", "f", "messaginginbox.lease"}}}
			b.mapping.TimeZone = "Asia/Tokyo"
			postgres.Execute(t, b.conn, fmt.Sprintf(`CREATE TABLE messenger_inbox (consumer %s NOT NULL, message_id varchar(190) NOT NULL, handled_at %s NOT NULL, PRIMARY KEY (consumer, message_id));
				CREATE INDEX ON messenger_inbox (handled_at); CREATE INDEX ON messenger_inbox (consumer, %s)`, test.transport, test.time, test.second))
			random := rand.New(rand.NewPCG(seed, 0))
			for range 8 {
				b.mustTellTheSame()
				b.change(random)
			}
			if b.gone == 0 {
				t.Error("no record was missing at any look")
			}
		})
	}
}

func (b *twin) mustTellTheSame() {
	b.Helper()
	observed := must.Get(dbschema.Inspect(b.Context(), b.conn, b.mapping)).Or(b)
	byTime, ofEach := without(observed, "consumer", "handled_at"), without(observed, "handled_at")
	if !orderOf(b.mapping, byTime).ofAll || orderOf(b.mapping, ofEach).ofAll {
		b.Fatalf("the indexes are %+v", observed.Indexes)
	}
	ages := must.Get(Measure(b.Context(), b.conn, b.mapping, byTime)).Or(b)
	if other := must.Get(Measure(b.Context(), b.conn, b.mapping, ofEach)).Or(b); !ages.Known || !reflect.DeepEqual(other, ages) {
		b.Fatalf("by the index of Symfony %+v\nby that on the time %+v", other, ages)
	}
	check := must.Get(CheckCanaries(b.Context(), b.conn, b.mapping, byTime, b.question)).Or(b)
	if other := must.Get(CheckCanaries(b.Context(), b.conn, b.mapping, ofEach, b.question)).Or(b); !check.Known || !reflect.DeepEqual(other, check) {
		b.Fatalf("by the index of Symfony %+v\nby that on the time %+v", other, check)
	}
	for _, called := range check.Checked {
		if !called.Present {
			b.gone++
		}
	}
	b.question.Earlier = check.Next
}

// change writes records, each with a time of its own, and deletes some at random and perhaps all of a transport.
func (b *twin) change(random *rand.Rand) {
	b.Helper()
	postgres.Execute(b, b.conn, fmt.Sprintf(`INSERT INTO messenger_inbox SELECT (ARRAY['a', 'a', 'a', 'a', 'a', 'a', 'b', 'b', 'c', 'd', 'e', 'f', 'messaginginbox.lease'])[1 + abs(hashint4(n)) %% 13], n::text,
		timestamp '2026-03-02 21:00' - n %% 7200 * interval '1 minute' - n / 7200 * interval '1 second' FROM generate_series(%[1]d, %[1]d + %[2]d) n ON CONFLICT DO NOTHING`, random.IntN(50_000), random.IntN(1000)),
		fmt.Sprintf(`DELETE FROM messenger_inbox WHERE abs(hashtext(message_id)) %% 20 = %d OR consumer = '%c'`, random.IntN(20), 'a'+random.IntN(12)))
}

// A look at a table of a hundred million records must not cost more than one at a small table.
func TestALookReadsAFewPagesHoweverLargeTheTableIs(t *testing.T) {
	for name, columns := range indexes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := watch(t, indexed(table, columns))
			question := CanaryQuery{Now: time.Now(), Protected: 72 * time.Hour, Transports: []string{"orders", "mail", "payments"}}
			pagesOf := func(records int) int64 {
				w.session(func(run func(string, ...any)) {
					run("TRUNCATE messenger_inbox")
					run(fmt.Sprintf(`INSERT INTO messenger_inbox SELECT (ARRAY['orders', 'orders', 'orders', 'mail', 'payments'])[1 + n %% 5], md5(n::text),
						now() - n * interval '90 hours' / %[1]d FROM generate_series(1, %[1]d) n`, records))
					run("VACUUM ANALYZE messenger_inbox")
				})
				question.Earlier = must.Get(CheckCanaries(t.Context(), w.operator, contract, w.observed(), question)).Or(t).Next
				question.Earlier[0].ID = "missing"
				postgres.FlushStatistics(t, w.operator)
				before := postgres.Value[int64](t, w.operator, pagesRead)
				must.Get(Measure(t.Context(), w.operator, contract, w.observed())).Or(t)
				must.Get(ReadTransports(t.Context(), w.operator, contract, w.observed(), Names{Covered: question.Transports})).Or(t)
				if check := must.Get(CheckCanaries(t.Context(), w.operator, contract, w.observed(), question)).Or(t); len(check.Checked) != maxCanaries || len(check.Next) != maxCanaries {
					t.Fatalf("%d records were searched, %d chosen", len(check.Checked), len(check.Next))
				}
				postgres.FlushStatistics(t, w.operator)
				return postgres.Value[int64](t, w.operator, pagesRead) - before
			}
			small, large := pagesOf(10_000), pagesOf(200_000)
			t.Logf("%d and %d pages", small, large)
			if large > 2*small || small == 0 {
				t.Errorf("%d pages of a table with 10,000 records were read, and %d of one with 200,000", small, large)
			}
		})
	}
}

// pagesRead are those of the table and its indexes, each as often as it was looked at.
const pagesRead = "SELECT heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit FROM pg_statio_user_tables WHERE relname = 'messenger_inbox'"

// BenchmarkLook is what one look costs the database and the manager.
func BenchmarkLook(b *testing.B) {
	for name, columns := range indexes {
		b.Run(name, func(b *testing.B) {
			conn := postgres.Connect(b, postgres.Shared(b).NewDatabase(b))
			postgres.Execute(b, conn, indexed(table, columns), "INSERT INTO messenger_inbox SELECT 'orders', md5(n::text), now() - n * interval '1 second' FROM generate_series(1, 500000) n", "ANALYZE messenger_inbox")
			observed := must.Get(dbschema.Inspect(b.Context(), conn, contract)).Or(b)
			question := CanaryQuery{Now: time.Now(), Protected: 120 * time.Hour, Transports: []string{"orders"}}
			for b.Loop() {
				check := must.Get(CheckCanaries(b.Context(), conn, contract, observed, question)).Or(b)
				question.Earlier = check.Next
				must.Get(Measure(b.Context(), conn, contract, observed)).Or(b)
				must.Get(ReadCounters(b.Context(), conn, contract, observed)).Or(b)
			}
		})
	}
}
