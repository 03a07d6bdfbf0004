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
	w := watch(t, table)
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
		must.Get(ReadAges(t.Context(), w.operator, contract, w.observed(), query.Transports)).Or(t)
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
}
