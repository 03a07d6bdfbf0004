//go:build integration && extended

package postgres_test

import (
	"testing"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPools_RecoverFromRestart(t *testing.T) {
	s := pgtest.Run(t, pgtest.Options{})
	p := newPools(t, postgres.PoolOptions{})
	c := connect.Config(t, s.URL("postgres"))
	mustGet(t, p, "a", c)
	must.Succeed(t, s.Restart(t.Context()))
	if facts, err := postgres.ReadFacts(t.Context(), mustGet(t, p, "a", c)); err != nil || facts.User != "postgres" {
		t.Errorf("the first query after a restart: %+v, %v", facts, err)
	}
}
