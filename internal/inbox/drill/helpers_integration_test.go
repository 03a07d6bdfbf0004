//go:build integration

package drill_test

import (
	"context"
	"os"
	"slices"
	"testing"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/async"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestMain(m *testing.M) {
	if url := os.Getenv(victimURL); url != "" {
		os.Exit(runChildDrill(url))
	}
	os.Exit(pgtest.Main(m, pgtest.Options{}))
}

var contract = dbschema.Contract{
	Schema: "public", Table: "messenger_inbox",
}

// newInbox creates a database, runs the statements in it and returns its URL.
func newInbox(t testing.TB, statements ...string) string {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, url, statements...)
	return url
}

func run(t testing.TB, inbox string, handlers ...string) drill.Report {
	t.Helper()
	options := drill.Options{Contract: contract, Inbox: connect.Config(t, inbox)}
	for _, handler := range handlers {
		options.Handlers = append(options.Handlers, connect.Config(t, handler))
	}
	return drill.Run(t.Context(), options)
}

// begin starts a drill in the background.
func begin(t testing.TB, inbox string) <-chan drill.Report {
	t.Helper()
	options := drill.Options{Contract: contract, Inbox: connect.Config(t, inbox)}
	return async.Run(t, func(ctx context.Context) drill.Report { return drill.Run(ctx, options) })
}

func wantResult(t testing.TB, report drill.Report, result, reason string) {
	t.Helper()
	if report.Result != result || report.Reason != reason {
		t.Fatalf("the result is %s (%s), want %s (%s): %s\n%+v", report.Result, report.Reason, result, reason,
			report.Message, report.Checks)
	}
}

// failedReasons returns the distinct reasons of the failed checks.
func failedReasons(report drill.Report) []string {
	var reasons []string
	for _, check := range report.Checks {
		if !check.Passed && !slices.Contains(reasons, check.Reason) {
			reasons = append(reasons, check.Reason)
		}
	}
	return reasons
}

// wantNothingLeft requires that the drill left no records or database objects behind.
func wantNothingLeft(t testing.TB, url string) {
	t.Helper()
	conn := connect.Open(t, url)
	records := pgtest.Value[int64](t, conn,
		`SELECT count(*) FROM messenger_inbox WHERE consumer = 'messaginginbox.drill'`)
	relations := pgtest.Value[int64](t, conn,
		`SELECT count(*) FROM pg_class WHERE relkind = 'r' AND relname <> 'messenger_inbox'
		AND relnamespace::regnamespace::text !~ '^(pg_|information_schema)' AND relname NOT LIKE 'other%'`)
	if records != 0 || relations != 0 {
		t.Errorf("%d records and %d tables are left", records, relations)
	}
}
