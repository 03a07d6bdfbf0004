//go:build integration

package pruner

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Without keepalives, a lost client would hold the advisory lock for hours.
func TestOpenSession_EnablesKeepalives(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	conn := i.connect(i.url)
	o := i.options()
	o.setDefaults()
	must.Get(openSession(t.Context(), conn, o)).Or(t)
	for name, want := range map[string]string{"tcp_keepalives_idle": "30", "tcp_keepalives_interval": "10",
		"tcp_keepalives_count": "3", "tcp_user_timeout": "60000"} {
		must.Equal(t, pgtest.Value[string](t, conn, "SELECT setting FROM pg_settings WHERE name = $1", name), want, name)
	}
}

func TestPrune_SurvivesIdleSessionTimeout(t *testing.T) {
	t.Parallel()
	if !pgtest.Supports(t, "idle_session_timeout") {
		t.Skip("this version lacks idle_session_timeout")
	}
	i := newInbox(t)
	i.fill(600, week+time.Hour)
	i.exec(`ALTER DATABASE ` + pgx.Identifier{i.conn.Config().Database}.Sanitize() + ` SET idle_session_timeout = '200ms'`)
	o := i.options()
	o.BatchSize = 200
	i.expect(i.pruneSlowly(o, 300*time.Millisecond), ResultDone, ReasonCompleted, 600)
}

// stopWithin calls meanwhile and cancels the run at its first DELETE. The run must then end within
// half of the statement timeout.
func stopWithin(t *testing.T, i *inbox, o Options, meanwhile func(*pgx.Conn)) (Report, error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var conn *pgx.Conn
	var asked time.Time
	conn = i.traced(func(sql string, _ []any) {
		if deletes(sql) && asked.IsZero() {
			meanwhile(conn)
			asked = time.Now()
			cancel()
		}
	})
	report, err := Prune(ctx, conn, o, nil)
	if took := time.Since(asked); took > o.StatementTimeout/2 {
		t.Errorf("the run ended %s after it was asked to stop, the aim is a second", took)
	}
	return report, err
}

func TestPrune_CancelsSlowBatchWhenInterrupted(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(1000, week+time.Hour)
	i.exec(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(60); RETURN OLD; END'`)
	i.exec("CREATE TRIGGER slow BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION slow()")
	o := i.options()
	o.StatementTimeout = time.Minute
	report, err := stopWithin(t, i, o, func(*pgx.Conn) {})
	if err != nil || report.OutcomeUnknown || i.count() != 1000 {
		t.Errorf("%v, %+v", err, report)
	}
	i.expect(report, ResultIncomplete, ReasonInterrupted, 0)
}
