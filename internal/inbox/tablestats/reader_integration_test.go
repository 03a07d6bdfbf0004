//go:build integration

package tablestats

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// pagesRead counts page accesses to the table and its indexes.
const pagesRead = "SELECT heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit FROM pg_statio_user_tables " +
	"WHERE relname = 'messenger_inbox'"

// BenchmarkSample measures the cost of one sample.
func BenchmarkSample(b *testing.B) {
	conn := pgtest.Connect(b, pgtest.Shared(b).NewDatabase(b))
	pgtest.Execute(b, conn, table,
		"INSERT INTO messenger_inbox SELECT 'orders', md5(n::text), now() - n * interval '1 second' FROM "+
			"generate_series(1, 500000) n", "ANALYZE messenger_inbox")
	observed := must.Get(dbschema.Inspect(b.Context(), conn, contract)).Or(b)
	followed := []Followed{{Transport: "orders"}}
	for b.Loop() {
		followed = follow(must.Get(ReadEnds(b.Context(), conn, contract, observed, followed, time.Now(), maxNeededAge)).Or(b))
		must.Get(ReadCounters(b.Context(), conn, contract, observed)).Or(b)
	}
}
