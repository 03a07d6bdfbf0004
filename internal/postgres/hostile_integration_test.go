//go:build integration

package postgres_test

import (
	"context"
	"testing"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// readFacts runs the first queries of a reconcile.
func readFacts(ctx context.Context, c *postgres.Config, limits postgres.Limits) error {
	pool, err := c.Open(ctx, limits)
	if err != nil {
		return err
	}
	defer pool.Close()
	_, err = postgres.ReadFacts(ctx, pool)
	return err
}

func TestOpen_RejectsUnsafeSearchPath(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	for path, refused := range map[string]bool{
		"public": false, "pg_catalog,public": false, "shop,public": false, "public,pg_catalog": true,
	} {
		err := readFacts(t.Context(), connect.Config(t, withOption(t, url, "options", "-csearch_path="+path)), postgres.Limits{})
		if f := postgres.Classify(err); (f.Reason == errclass.ReasonUnsafeSearchPath) != refused {
			t.Errorf("search_path %s: %s %s", path, f.Reason, f.Message)
		}
	}
}
