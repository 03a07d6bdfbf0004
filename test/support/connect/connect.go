// Package connect opens connections to a test's database as the operator does: in its mode of queries, with its limits.
package connect

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/must"
)

// Config is what the operator makes of a URL.
func Config(t testing.TB, url string) *postgres.Config {
	t.Helper()
	return must.Get(postgres.Parse(url)).Or(t)
}

// Open opens a connection that is closed at the end of the test.
func Open(t testing.TB, url string) *pgx.Conn {
	t.Helper()
	return Limited(t, Config(t, url), postgres.Limits{})
}

// Limited opens a connection with limits that is closed at the end of the test.
func Limited(t testing.TB, config *postgres.Config, limits postgres.Limits) *pgx.Conn {
	t.Helper()
	connection := must.Get(config.Connect(t.Context(), limits)).Or(t)
	t.Cleanup(func() { _ = connection.Close(context.Background()) }) // the test may have ended it
	return connection
}
