//go:build integration

package dbschema

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/async"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

var defaultContract = Contract{
	Schema: "public", Table: "messenger_inbox",
}

// testDatabase is an empty database with one session of its superuser.
type testDatabase struct {
	*pgx.Conn
	t   testing.TB
	url string
}

func newDatabase(t testing.TB, statements ...string) *testDatabase {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	db := &testDatabase{Conn: pgtest.Connect(t, url), t: t, url: url}
	db.run(statements...)
	return db
}

func (db *testDatabase) run(statements ...string) {
	db.t.Helper()
	pgtest.Execute(db.t, db, statements...)
}

func (db *testDatabase) inspect(c Contract) Observed {
	db.t.Helper()
	return must.Get(Inspect(db.t.Context(), db, c)).Or(db.t)
}

func (db *testDatabase) compare(c Contract) Verdict {
	db.t.Helper()
	return Compare(c, db.inspect(c))
}

// apply applies the table's current plan.
func (db *testDatabase) apply(c Contract, options ApplyOptions) (Observed, error) {
	db.t.Helper()
	return Apply(db.t.Context(), db.Conn, c, db.compare(c).Plan.Digest(), options)
}

func (db *testDatabase) mustApply(c Contract) Observed {
	db.t.Helper()
	return must.Get(db.apply(c, ApplyOptions{})).Or(db.t)
}

// startBlockedApply starts Apply in a new session and returns once it blocks on a lock. The
// channel receives the result.
func (db *testDatabase) startBlockedApply(digest string) <-chan error {
	db.t.Helper()
	conn := pgtest.Connect(db.t, db.url)
	applied := async.Run(db.t, func(ctx context.Context) error {
		_, err := Apply(ctx, conn, defaultContract, digest, ApplyOptions{LockTimeout: time.Minute, StatementTimeout: time.Minute})
		return err
	})
	db.eventually("Apply waits for another session",
		"SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pid = $1::int)", conn.PgConn().PID())
	return applied
}

func (db *testDatabase) count(query string) int64 {
	db.t.Helper()
	return pgtest.Value[int64](db.t, db, query)
}

// eventually waits until query returns true.
func (db *testDatabase) eventually(what, query string, arguments ...any) {
	db.t.Helper()
	wait.Until(db.t, what, func() bool { return pgtest.Value[bool](db.t, db, query, arguments...) })
}

func reasons(v Verdict) []string {
	var found []string
	for _, finding := range v.Findings {
		found = append(found, finding.Reason)
	}
	return found
}

func kinds(p Plan) []StepKind {
	var found []StepKind
	for _, step := range p.Steps {
		found = append(found, step.Kind)
	}
	return found
}

func assertReasons(t testing.TB, v Verdict, want ...string) {
	t.Helper()
	must.EqualList(t, reasons(v), want, "findings:", v.Findings)
}

func assertSteps(t testing.TB, v Verdict, want ...StepKind) {
	t.Helper()
	must.EqualList(t, kinds(v.Plan), want, "steps")
}

func assertCode(t testing.TB, err error, code string) {
	t.Helper()
	var pgErr *pgconn.PgError
	if !errors.As(err, &pgErr) || pgErr.Code != code {
		t.Errorf("error is %v, want SQLSTATE %s", err, code)
	}
}

func assertFailure(t testing.TB, err error, class errclass.Class, reason string, says ...string) {
	t.Helper()
	failure := Classify(err)
	if failure.Class != class || failure.Reason != reason {
		t.Errorf("failure is %+v, want %v %s", failure, class, reason)
	}
	must.Contain(t, failure.Message, says...)
}
