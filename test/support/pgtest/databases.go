package pgtest

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
)

// CreateDatabase creates an empty database. options are CREATE DATABASE clauses, such as "ENCODING
// 'LATIN1'".
func (s *Server) CreateDatabase(ctx context.Context, name string, options ...string) error {
	return s.Exec(ctx, "postgres", "CREATE DATABASE "+pgx.Identifier{name}.Sanitize()+" "+strings.Join(options, " "))
}

// DropDatabase drops a database if it exists, terminating its sessions.
func (s *Server) DropDatabase(ctx context.Context, name string) error {
	return s.Exec(ctx, "postgres", "DROP DATABASE IF EXISTS "+pgx.Identifier{name}.Sanitize()+" WITH (FORCE)")
}

// Exec runs one statement as the superuser on a new connection.
func (s *Server) Exec(ctx context.Context, database, statement string, arguments ...any) error {
	connection, err := pgx.Connect(ctx, s.URL(database))
	if err != nil {
		return err
	}
	_, err = connection.Exec(ctx, statement, arguments...)
	return errors.Join(err, connection.Close(ctx))
}

// NewDatabase creates an empty database named after the test and returns the superuser's URL. The
// database is dropped at the end of the test, even if sessions are still open. options are CREATE
// DATABASE clauses.
func (s *Server) NewDatabase(t testing.TB, options ...string) string {
	t.Helper()
	name := databaseName(t.Name())
	if s.version >= 15 { // Copying files is faster without fsync. Older versions have no other strategy.
		options = append([]string{"STRATEGY file_copy"}, options...)
	}
	must.Succeed(t, s.CreateDatabase(context.Background(), name, options...))
	t.Cleanup(func() {
		if err := s.DropDatabase(context.Background(), name); err != nil {
			t.Error(err)
		}
	})
	return s.URL(name)
}

// databaseName returns a unique name that fits PostgreSQL's 63 bytes and needs no quotes.
func databaseName(test string) string {
	simple := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(test))
	if len(simple) > 40 {
		simple = simple[:40]
	}
	return "t_" + simple + "_" + strings.ToLower(rand.Text()[:10])
}
