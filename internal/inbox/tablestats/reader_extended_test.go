//go:build integration && extended

package tablestats

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestSample_ReadsBoundedPages(t *testing.T) {
	t.Parallel()
	// The planner could scan an additional index on the time for a transport without records.
	w := watch(t, table+"; CREATE INDEX ON messenger_inbox (handled_at)")
	transports := []string{"orders", "mail", "payments", "unused"}
	pagesOf := func(records int) int64 {
		w.session(func(run func(string, ...any)) {
			run("TRUNCATE messenger_inbox")
			run(fmt.Sprintf(`INSERT INTO messenger_inbox
						SELECT (ARRAY['orders', 'orders', 'orders', 'mail', 'payments'])[1 + n %% 5], md5(n::text),
						now() - n * interval '90 hours' / %[1]d FROM generate_series(1, %[1]d) n`, records))
			run("VACUUM ANALYZE messenger_inbox")
		})
		now := time.Now()
		followed := follow(w.ends(now, unseen(transports...)))
		followed[0].Recent.ID = "missing"
		pgtest.FlushStatistics(t, w.operator)
		before := pgtest.Value[int64](t, w.operator, pagesRead)
		must.Get(ReadTransports(t.Context(), w.operator, contract, w.observed(), Names{Covered: transports})).Or(t)
		ends := w.ends(now, followed)
		must.Equal(t, ends["orders"].HasRecent, true, "the record of orders is found")
		must.Equal(t, ends["mail"].HasRecent, false, "the missing record is found")
		pgtest.FlushStatistics(t, w.operator)
		return pgtest.Value[int64](t, w.operator, pagesRead) - before
	}
	small, large := pagesOf(10_000), pagesOf(200_000)
	t.Logf("%d and %d pages", small, large)
	if large > 2*small || small == 0 {
		t.Errorf("%d pages of a table with 10,000 records were read, and %d of one with 200,000", small, large)
	}
}
