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
func readFacts(ctx context.Context, pools *postgres.Pools, owner string, c *postgres.Config) error {
	pool, err := pools.Get(ctx, owner, c)
	if err != nil {
		return err
	}
	_, err = postgres.ReadFacts(ctx, pool)
	return err
}

func TestGet_RejectsUnsafeSearchPath(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	p := newPools(t, postgres.PoolOptions{})
	for path, refused := range map[string]bool{
		"public": false, "pg_catalog,public": false, "shop,public": false, "public,pg_catalog": true,
	} {
		err := readFacts(t.Context(), p, path, connect.Config(t, withOption(t, url, "options", "-csearch_path="+path)))
		if f := postgres.Classify(err); (f.Reason == errclass.ReasonUnsafeSearchPath) != refused {
			t.Errorf("search_path %s: %s %s", path, f.Reason, f.Message)
		}
	}
}
