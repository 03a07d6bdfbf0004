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
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// indexes lists the supported time-ordered indexes. Test tables are defined with (handled_at).
var indexes = map[string]string{"by the index on the time": "(handled_at)", "by Symfony's index": "(consumer, handled_at)"}

// indexed replaces the timestamp index in a table definition with an index on columns.
func indexed(table, columns string) string {
	return strings.ReplaceAll(table, "(handled_at)", columns)
}

// without hides the indexes on the given columns.
func without(observed dbschema.Observed, columns ...string) dbschema.Observed {
	observed.Indexes = slices.DeleteFunc(slices.Clone(observed.Indexes),
		func(index dbschema.Index) bool { return slices.Equal(index.Columns, columns) })
	return observed
}

// twin is a table with both indexes, sampled through each in turn.
type twin struct {
	*testing.T
	conn    *pgx.Conn
	mapping dbschema.Contract
	query   CanaryQuery
	gone    int // records that were missing at a sample
}

func TestSample_BothIndexesAgree(t *testing.T) {
	const seed = 20_261_223
	t.Logf("seed %d", seed)
	for name, test := range map[string]struct{ transport, time, second string }{
		"Symfony's table":  {"varchar(190)", "timestamp(0)", "handled_at"},
		"with a time zone": {"text", "timestamptz", "handled_at"},
		"of a char(30)":    {"char(30)", "timestamp", "handled_at"},
		"the newest first": {"text", "timestamp(3)", "handled_at DESC"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
			b := &twin{T: t, conn: pgtest.Connect(t, pgtest.Shared(t).NewDatabase(t)), mapping: contract,
				query: CanaryQuery{Now: now, Protected: steadyWindow, Transports: []string{"a", "b", "c", "d", "e", "f",
					"messaginginbox.lease"}}}
			pgtest.Execute(t, b.conn,
				fmt.Sprintf(`CREATE TABLE messenger_inbox (consumer %s NOT NULL, message_id varchar(190) NOT NULL,
					handled_at %s NOT NULL, PRIMARY KEY (consumer, message_id));
				CREATE INDEX ON messenger_inbox (handled_at); CREATE INDEX ON messenger_inbox (consumer, %s)`,
					test.transport, test.time, test.second))
			random := rand.New(rand.NewPCG(seed, 0))
			for range 8 {
				b.assertIndexesAgree()
				b.change(random)
			}
			if b.gone == 0 {
				t.Error("no record was missing at any sample")
			}
		})
	}
}

func (b *twin) assertIndexesAgree() {
	b.Helper()
	observed := must.Get(dbschema.Inspect(b.Context(), b.conn, b.mapping)).Or(b)
	byTime, ofEach := without(observed, "consumer", "handled_at"), without(observed, "handled_at")
	if !newOrderedReader(b.mapping, byTime).hasTimeIndex || newOrderedReader(b.mapping, ofEach).hasTimeIndex {
		b.Fatalf("the indexes are %+v", observed.Indexes)
	}
	ages := must.Get(ReadAges(b.Context(), b.conn, b.mapping, byTime)).Or(b)
	if other := must.Get(ReadAges(b.Context(), b.conn, b.mapping, ofEach)).Or(b); !ages.Known || !reflect.DeepEqual(other, ages) {
		b.Fatalf("by Symfony's index %+v\nby the timestamp index %+v", other, ages)
	}
	check := must.Get(CheckCanaries(b.Context(), b.conn, b.mapping, byTime, b.query)).Or(b)
	if other := must.Get(CheckCanaries(b.Context(), b.conn, b.mapping, ofEach, b.query)).Or(b); !check.Known ||
		!reflect.DeepEqual(other, check) {
		b.Fatalf("by Symfony's index %+v\nby the timestamp index %+v", other, check)
	}
	for _, checked := range check.Checked {
		if !checked.Present {
			b.gone++
		}
	}
	b.query.Earlier = check.Next
}

// change inserts records with distinct times, then deletes random records and sometimes a whole
// transport.
func (b *twin) change(random *rand.Rand) {
	b.Helper()
	pgtest.Execute(b, b.conn,
		fmt.Sprintf(`INSERT INTO messenger_inbox
		SELECT (ARRAY['a', 'a', 'a', 'a', 'a', 'a', 'b', 'b', 'c', 'd', 'e', 'f', 'messaginginbox.lease'])[1 + abs(hashint4(n)) %% 13],
			n::text,
		timestamp '2026-03-02 21:00' - n %% 7200 * interval '1 minute' - n / 7200 * interval '1 second'
			FROM generate_series(%[1]d, %[1]d + %[2]d) n ON CONFLICT DO NOTHING`, random.IntN(50_000), random.IntN(1000)),
		fmt.Sprintf(`DELETE FROM messenger_inbox WHERE abs(hashtext(message_id)) %% 20 = %d OR consumer = '%c'`,
			random.IntN(20), 'a'+random.IntN(12)))
}

func TestSample_ReadsBoundedPages(t *testing.T) {
	for name, columns := range indexes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := watch(t, indexed(table, columns))
			query := CanaryQuery{Now: time.Now(), Protected: 72 * time.Hour, Transports: []string{"orders", "mail", "payments"}}
			pagesOf := func(records int) int64 {
				w.session(func(run func(string, ...any)) {
					run("TRUNCATE messenger_inbox")
					run(fmt.Sprintf(`INSERT INTO messenger_inbox
						SELECT (ARRAY['orders', 'orders', 'orders', 'mail', 'payments'])[1 + n %% 5], md5(n::text),
						now() - n * interval '90 hours' / %[1]d FROM generate_series(1, %[1]d) n`, records))
					run("VACUUM ANALYZE messenger_inbox")
				})
				query.Earlier = must.Get(CheckCanaries(t.Context(), w.operator, contract, w.observed(), query)).Or(t).Next
				query.Earlier[0].ID = "missing"
				pgtest.FlushStatistics(t, w.operator)
				before := pgtest.Value[int64](t, w.operator, pagesRead)
				must.Get(ReadAges(t.Context(), w.operator, contract, w.observed())).Or(t)
				must.Get(ReadTransports(t.Context(), w.operator, contract, w.observed(), Names{Covered: query.Transports})).Or(t)
				if check := must.Get(CheckCanaries(t.Context(), w.operator, contract, w.observed(),
					query)).Or(t); len(check.Checked) != maxCanaries || len(check.Next) != maxCanaries {
					t.Fatalf("%d records were searched, %d chosen", len(check.Checked), len(check.Next))
				}
				pgtest.FlushStatistics(t, w.operator)
				return pgtest.Value[int64](t, w.operator, pagesRead) - before
			}
			small, large := pagesOf(10_000), pagesOf(200_000)
			t.Logf("%d and %d pages", small, large)
			if large > 2*small || small == 0 {
				t.Errorf("%d pages of a table with 10,000 records were read, and %d of one with 200,000", small, large)
			}
		})
	}
}

// pagesRead counts page accesses to the table and its indexes.
const pagesRead = "SELECT heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit FROM pg_statio_user_tables " +
	"WHERE relname = 'messenger_inbox'"

// BenchmarkSample measures the cost of one sample.
func BenchmarkSample(b *testing.B) {
	for name, columns := range indexes {
		b.Run(name, func(b *testing.B) {
			conn := pgtest.Connect(b, pgtest.Shared(b).NewDatabase(b))
			pgtest.Execute(b, conn, indexed(table, columns),
				"INSERT INTO messenger_inbox SELECT 'orders', md5(n::text), now() - n * interval '1 second' FROM "+
					"generate_series(1, 500000) n", "ANALYZE messenger_inbox")
			observed := must.Get(dbschema.Inspect(b.Context(), conn, contract)).Or(b)
			query := CanaryQuery{Now: time.Now(), Protected: 120 * time.Hour, Transports: []string{"orders"}}
			for b.Loop() {
				check := must.Get(CheckCanaries(b.Context(), conn, contract, observed, query)).Or(b)
				query.Earlier = check.Next
				must.Get(ReadAges(b.Context(), conn, contract, observed)).Or(b)
				must.Get(ReadCounters(b.Context(), conn, contract, observed)).Or(b)
			}
		})
	}
}
