package pgtest

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/test/support/must"
)

// Session is what runs statements: a connection, a pool or a transaction.
type Session interface {
	Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, arguments ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, arguments ...any) pgx.Row
}

// Connect opens a connection that is closed at the end of the test.
func Connect(t testing.TB, target string) *pgx.Conn {
	t.Helper()
	connection := must.Get(pgx.Connect(t.Context(), target)).Or(t)
	t.Cleanup(func() { _ = connection.Close(context.Background()) }) // the test may have ended it
	return connection
}

// Execute runs each of the statements, also in a cleanup.
func Execute(t testing.TB, session Session, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		if _, err := session.Exec(context.WithoutCancel(t.Context()), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
}

// ExecuteAt runs each of the statements on one connection of their own, also in a cleanup.
func ExecuteAt(t testing.TB, target string, statements ...string) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	connection := must.Get(pgx.Connect(ctx, target)).Or(t)
	defer func() { _ = connection.Close(ctx) }() // each statement is committed
	Execute(t, connection, statements...)
}

// Value is the one value that a query answers, also in a cleanup.
func Value[T any](t testing.TB, session Session, query string, arguments ...any) T {
	t.Helper()
	var value T
	if err := session.QueryRow(context.WithoutCancel(t.Context()), query, arguments...).Scan(&value); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return value
}

// Values are those of all rows that a query answers, each with one value.
func Values[T any](t testing.TB, session Session, query string, arguments ...any) []T {
	t.Helper()
	rows, err := session.Query(t.Context(), query, arguments...)
	must.Succeed(t, err)
	return must.Get(pgx.CollectRows(rows, pgx.RowTo[T])).Or(t)
}

// ValueAt is like Value, on a connection of its own.
func ValueAt[T any](t testing.TB, target, query string, arguments ...any) T {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	connection := must.Get(pgx.Connect(ctx, target)).Or(t)
	defer func() { _ = connection.Close(ctx) }() // it only read
	return Value[T](t, connection, query, arguments...)
}

// DatabaseOf is the name of the database that a URL is of.
func DatabaseOf(t testing.TB, target string) string {
	t.Helper()
	return strings.TrimPrefix(must.Get(url.Parse(target)).Or(t).Path, "/")
}

// As is the URL with another user.
func As(t testing.TB, target, user, password string) string {
	t.Helper()
	parsed := must.Get(url.Parse(target)).Or(t)
	parsed.User = url.UserPassword(user, password)
	return parsed.String()
}
