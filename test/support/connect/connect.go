// Package connect opens database connections for tests with the operator's query mode and limits.
package connect

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/must"
)

// Policy returns an egress policy that allows the test servers, their sockets and their certificate files.
func Policy() *egress.Policy { return &egress.Policy{LocalFiles: true} }

// Parse parses a database URL as the CLI does.
func Parse(url string) (*postgres.Config, error) {
	settings, err := postgres.ParseURL(url)
	if err != nil {
		return nil, err
	}
	return postgres.NewConfig(settings, postgres.Options{Dialer: egress.Dialer{Policy: Policy()}})
}

// Config is like Parse, but fails the test on an error.
func Config(t testing.TB, url string) *postgres.Config {
	t.Helper()
	return must.Get(Parse(url)).Or(t)
}

// Open opens a connection that is closed at the end of the test.
func Open(t testing.TB, url string) *pgx.Conn {
	t.Helper()
	return Limited(t, Config(t, url), postgres.Limits{})
}

// Limited is like Open, but takes a parsed configuration and limits.
func Limited(t testing.TB, config *postgres.Config, limits postgres.Limits) *pgx.Conn {
	t.Helper()
	connection := must.Get(config.Connect(t.Context(), limits)).Or(t)
	t.Cleanup(func() { _ = connection.Close(context.Background()) }) // the test may have closed it
	return connection
}
