//go:build integration && extended

package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestConnect_ThroughPgBouncer(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	direct := connect.Config(t, s.NewDatabase(t))
	address := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 1}).Address()
	through := func(password, name string) *postgres.Config {
		return connect.Config(t, fmt.Sprintf("postgresql://postgres:%s@%s/%s?sslmode=disable", password, address, name))
	}
	c := through(s.Password(), direct.Database())

	conn := connect.Limited(t, c, postgres.Limits{ApplicationName: "inbox"})
	for i := range 3 {
		var sum int
		var at time.Time
		var names []string
		err := conn.QueryRow(t.Context(), "SELECT $1::int + 1, $2::timestamptz, $3::text[]", i,
			time.Unix(int64(i), 0), []string{"a", "b"}).
			Scan(&sum, &at, &names)
		if err != nil || sum != i+1 || at.Unix() != int64(i) || len(names) != 2 {
			t.Errorf("got %d, %s, %v, %v", sum, at, names, err)
		}
	}
	must.Equal(t, currentSetting(t, conn, "application_name"), "inbox", "application_name")

	tx := must.Get(conn.Begin(t.Context())).Or(t)
	must.Succeed(t, (postgres.Limits{}).ApplyLocal(t.Context(), tx))
	if timeout := currentSetting(t, tx, "lock_timeout"); timeout != "2s" {
		t.Errorf("lock_timeout is %s in our transaction", timeout)
	}
	must.Succeed(t, tx.Commit(t.Context()))

	// The pooler has one server connection, so any leaked setting would reach the next client.
	other := mustOpen(t, c, postgres.Limits{})
	for _, setting := range []string{"lock_timeout", "statement_timeout"} {
		if timeout := currentSetting(t, other, setting); timeout != "0" {
			t.Errorf("%s is %s for another client", setting, timeout)
		}
	}
	if missing, err := postgres.MissingPrivileges(t.Context(), other, "pg_catalog", "pg_class",
		"SELECT"); err != nil || len(missing) != 0 {
		t.Errorf("missing %v, %v", missing, err)
	}

	for name, test := range map[string]struct {
		c      *postgres.Config
		reason string
	}{
		"wrong password":   {through("wrong", direct.Database()), errclass.ReasonAuthenticationFailed},
		"unknown database": {through(s.Password(), "no_such"), errclass.ReasonDatabaseNotFound},
		"rejected option": {connect.Config(t,
			fmt.Sprintf("postgresql://postgres:%s@%s/postgres?options=-cgeqo%%3Doff&sslmode=disable", s.Password(),
				address)), errclass.ReasonInvalidURL},
		"unsupported TLS": {connect.Config(t, fmt.Sprintf("postgresql://postgres:%s@%s/postgres?sslmode=require",
			s.Password(), address)), errclass.ReasonTLSFailed},
	} {
		t.Run(name, func(t *testing.T) {
			if f := connectFailure(t, test.c); f.Reason != test.reason {
				t.Errorf("got %+v", f)
			}
		})
	}
}

func TestConnect_ThroughPgBouncerWithTLS(t *testing.T) {
	t.Parallel()
	pooler := pgbouncer.Run(t, pgtest.Shared(t), pgbouncer.Options{Mode: pgbouncer.Transaction, TLS: true})
	for _, mode := range []string{"prefer", "require"} {
		config := connect.Config(t, withOption(t, pooler.URL("postgres"), "sslmode", mode))
		must.Succeed(t, connect.Limited(t, config, postgres.Limits{}).Ping(t.Context()))
	}
}
