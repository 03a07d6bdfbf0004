//go:build integration

package pruner

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/beside"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

func TestRunRefusesBeforeItTouchesAnything(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(100, week+time.Hour)
	i.exec("CREATE VIEW a_view AS SELECT * FROM messenger_inbox")
	i.exec("CREATE TABLE no_key (LIKE messenger_inbox)")
	i.exec("CREATE TABLE naive (LIKE messenger_inbox INCLUDING INDEXES)")
	i.exec("ALTER TABLE naive ALTER handled_at TYPE timestamp")
	cases := []struct {
		name   string
		change func(*Options)
		reason string
		says   string
	}{
		{"retention one nanosecond below the window", func(o *Options) { o.Required = week + 1 }, ReasonTooShort, "168h0m0.000000001s"},
		{"retention of 0", func(o *Options) { o.Retention, o.Required = 0, 0 }, ReasonRetentionZero, "every proof"},
		{"negative retention", func(o *Options) { o.Retention, o.Required = -time.Hour, -time.Hour }, ReasonRetentionZero, "-1h"},
		{"negative window", func(o *Options) { o.Required = -1 }, ReasonInvalidOptions, "negative"},
		{"batch of 0", func(o *Options) { o.BatchSize = 0 }, ReasonInvalidOptions, "at least 1"},
		{"no time", func(o *Options) { o.MaxDuration = 0 }, ReasonInvalidOptions, "must be positive"},
		{"a view", func(o *Options) { o.Contract.Table = "a_view" }, dbschema.ReasonNotATable, "view"},
		{"a table without the unique key", func(o *Options) { o.Contract.Table = "no_key" }, dbschema.ReasonUniqueKeyMissing, "no_key"},
		{"no table", func(o *Options) { o.Contract.Table = "nothing" }, dbschema.ReasonTableMissing, "nothing"},
		{"another column", func(o *Options) { o.Contract.ProcessedAt = "processed_at" }, dbschema.ReasonColumnMissing, "processed_at"},
		{"an unknown time zone", func(o *Options) { o.Contract.Table, o.Contract.TimeZone = "naive", "Europe/Bielefeld" }, dbschema.ReasonInvalidTimeZone, "Europe/Bielefeld"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			o := i.options()
			c.change(&o)
			r := i.prune(o)
			i.expect(r, ResultRefused, c.reason, 0)
			must.Say(t, r.Message, c.says)
			if left := i.count(); left != 100 {
				t.Errorf("%d records are left, want all 100", left)
			}
		})
	}
}

func TestRoleWithSelectAndDeleteIsEnough(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamp(0) without time zone")
			i.fill(1000, week+time.Hour)
			i.url = i.as("GRANT SELECT, DELETE ON messenger_inbox TO {role}").URL
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 1000)
		})
	}
}

func TestMissingPrivilegeIsNamed(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.url = i.as("GRANT SELECT ON messenger_inbox TO {role}").URL
	r := i.prune(i.options())
	i.expect(r, ResultRefused, database.ReasonPermissionDenied, 0)
	if !strings.Contains(r.Message, "lacks DELETE on") || !strings.Contains(r.Message, `GRANT SELECT, DELETE ON "public"."messenger_inbox" TO "r_`) {
		t.Errorf("message: %s", r.Message)
	}
}

func TestReadOnlyTargetIsRefused(t *testing.T) {
	i := newInbox(t, "timestamptz")
	t.Run("a replica", func(t *testing.T) {
		replica := postgres.Shared(t).RunReplica(t, postgres.Options{})
		conn := i.connect(replica.URL(i.conn.Config().Database))
		r := must.Get(Prune(context.Background(), conn, i.options(), nil)).Or(t)
		i.expect(r, ResultRefused, database.ReasonReadOnly, 0)
		must.Say(t, r.Message, "replica")
	})
	t.Run("a role that is read-only by default", func(*testing.T) {
		i.url = i.as("GRANT SELECT, DELETE ON messenger_inbox TO {role}", "ALTER ROLE {role} SET default_transaction_read_only = on").URL
		i.expect(i.prune(i.options()), ResultRefused, database.ReasonReadOnly, 0)
	})
}

func TestRunWaitsForAReplicaThatIsBehind(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(3000, week+time.Hour)
	replica := postgres.Shared(t).RunReplica(t, postgres.Options{})
	follower := i.connect(replica.URL("postgres"))
	postgres.Execute(t, follower, "SELECT pg_wal_replay_pause()")
	o := i.options()
	o.BatchSize, o.MaxReplicaLag, o.MaxDuration = 200, 500*time.Millisecond, 4*time.Second
	o.Pace = new(300 * time.Millisecond)
	r := i.prune(o)
	if r.Result != ResultTimeLimit || r.Reason != ReasonReplicaLag || r.YieldedSeconds == 0 {
		t.Errorf("beside a paused replica: %+v", r)
	}
	execLater(t, time.Second, follower, "SELECT pg_wal_replay_resume()")
	o.MaxDuration = time.Minute
	if r = i.prune(o); r.Result != ResultDone {
		t.Errorf("after the replica went on: %+v", r)
	}

	i.url = i.as("GRANT SELECT, DELETE ON messenger_inbox TO {role}").URL
	r = i.prune(o)
	i.expect(r, ResultRefused, database.ReasonPermissionDenied, 0)
	must.Say(t, r.Message, "pg_monitor")
}

// The server keeps the log for it until its disk is full.
func TestRunWaitsForAReplicaThatIsAway(t *testing.T) {
	i := newInboxAt(t, postgres.Run(t, postgres.Options{}).URL("postgres"), defaultContract, "timestamptz")
	i.fill(3000, week+time.Hour)
	i.exec("SELECT pg_create_physical_replication_slot('away', true)")
	o := i.options()
	o.BatchSize, o.MaxReplicaLag, o.MaxDuration, o.Pace = 200, 500*time.Millisecond, 4*time.Second, new(300*time.Millisecond)
	r := i.prune(o)
	if r.Result != ResultTimeLimit || r.Reason != ReasonReplicaLag {
		t.Errorf("beside a slot that nobody uses: %+v", r)
	}
	must.Say(t, r.Message, "pg_replication_slots")
	i.exec("SELECT pg_drop_replication_slot('away')")
	o.MaxDuration = time.Minute
	must.Equal(t, i.prune(o).Result, ResultDone, "without the slot")
}

// execLater runs the statement after a while, before the end of the test.
func execLater(t *testing.T, after time.Duration, conn *pgx.Conn, statement string) {
	t.Helper()
	done := make(chan error, 1)
	time.AfterFunc(after, func() {
		_, err := conn.Exec(context.Background(), statement)
		done <- err
	})
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Errorf("%s: %v", statement, err)
		}
	})
}

func TestLockedRecordsStayAndTheOthersGo(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.fill(8000, week+time.Hour)
			worker := i.connect(i.url)
			postgres.Execute(t, worker, "BEGIN", "SELECT 1 FROM (SELECT * FROM messenger_inbox ORDER BY handled_at LIMIT 3 OFFSET 4000) old, messenger_inbox i WHERE i.message_id = old.message_id FOR UPDATE OF i")
			o := i.options()
			r := i.prune(o)
			left := i.count()
			if r.Result != ResultTimeLimit || r.Reason != ReasonRecordsLocked || left < 3 || left > 600 || r.RowsDeleted != 8000-left {
				t.Errorf("with three locked records %d are left: %+v", left, r)
			}
			postgres.Execute(t, worker, "COMMIT")
			i.expect(i.prune(o), ResultDone, ReasonCompleted, left)
		})
	}
}

func TestRunTakesUpRecordsThatWereLockedForAMoment(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(20000, week+time.Hour)
	worker := i.connect(i.url)
	postgres.Execute(t, worker, "BEGIN", "SELECT 1 FROM messenger_inbox ORDER BY handled_at LIMIT 2 FOR UPDATE")
	execLater(t, 700*time.Millisecond, worker, "COMMIT")
	o := i.options()
	o.BatchSize, o.Pace = 500, new(50*time.Millisecond)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 20000)
}

func TestLockOnTheTableIsWaitedFor(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(1000, week+time.Hour)
	worker := i.connect(i.url)
	conn := i.connect(i.url)
	locked := false
	r, err := Prune(context.Background(), conn, func() Options { o := i.options(); o.BatchSize = 100; return o }(), func(p Progress) {
		if !locked && p.RowsDeleted >= 300 {
			locked = true
			postgres.Execute(t, worker, "BEGIN", "LOCK TABLE messenger_inbox IN ACCESS EXCLUSIVE MODE")
			execLater(t, time.Second, worker, "COMMIT")
		}
	})
	must.Succeed(t, err)
	i.expect(r, ResultDone, ReasonCompleted, 1000)
	if r.Retries == 0 {
		t.Error("the run did not meet the lock")
	}
}

func TestStatementTimeoutMakesSlicesSmaller(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(600, week+time.Hour)
	i.exec(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN OLD; END'`)
	i.exec("CREATE TRIGGER slow BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION slow()")
	o := i.options()
	o.StatementTimeout = 500 * time.Millisecond
	r := i.prune(o)
	i.expect(r, ResultDone, ReasonCompleted, 600)
	if r.Retries == 0 || r.Slices < 8 {
		t.Errorf("%d retries, %d slices", r.Retries, r.Slices)
	}
}

// The server's clock cannot be set, so the run believes that it has seen a later time.
func TestClockSetBackEndsTheRunBeforeItDeletes(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, 2000) n`)
			conn := i.connect(i.url)
			tab := must.Get(preflight(t.Context(), conn, i.options())).Or(t)
			r := newRun(conn, i.options(), nil)
			r.session = &session{conn: conn, lockTimeout: time.Second, statementTimeout: 10 * time.Second}
			r.deleter = &deleter{session: r.session, table: tab}
			w := must.Get(newScanner(t.Context(), r.deleter, cutoffAt(time.Now(), time.Now()))).Or(t)
			r.session.earliest = time.Now().Add(time.Minute)
			report, err := r.complete(t.Context(), r.scan(t.Context(), w))
			if err != nil || report.Result != ResultRefused || report.Reason != ReasonClockMovedBack || i.count() != 2000 {
				t.Errorf("%d of 2000 records are left, %v, %+v", i.count(), err, report)
			}
		})
	}
}

func TestSerializationFailuresAreRetried(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.exec("ALTER DATABASE " + pgx.Identifier{i.conn.Config().Database}.Sanitize() + " SET default_transaction_isolation = 'serializable'")
	i.fill(20000, week+time.Hour)
	other := i.connect(i.url)
	done := beside.Run(t, func(ctx context.Context) bool {
		for n := 0; n < 200 && ctx.Err() == nil; n++ {
			// A rival that deletes what the run is about to delete.
			_, _ = other.Exec(ctx, "DELETE FROM messenger_inbox WHERE handled_at = (SELECT handled_at FROM messenger_inbox ORDER BY handled_at OFFSET $1 LIMIT 1)", n*7%500)
		}
		return true
	})
	o := i.options()
	o.BatchSize, o.Pace = 200, new(time.Millisecond)
	r := i.prune(o)
	<-done
	if left := i.count(); r.Result != ResultDone || left != 0 {
		t.Errorf("%d records are left: %+v", left, r)
	}
}

// The search for the oldest record reads past all deleted ones, which may take longer than a statement may.
func TestARunStandsWhenItsDescriptionTakesTooLong(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.exec("ALTER TABLE messenger_inbox SET (autovacuum_enabled = false)")
	i.fill(100_000, week+time.Hour)
	o := i.options()
	r := newRun(i.connect(i.url), o, nil)
	must.Succeed(t, r.begin(t.Context()))
	w := must.Get(r.prepare(t.Context())).Or(t)
	i.exec("DELETE FROM messenger_inbox WHERE handled_at < (SELECT max(handled_at) FROM messenger_inbox)")
	r.stop(ReasonTimeLimit) // before the first slice
	r.session.statementTimeout = time.Millisecond
	report, err := r.complete(t.Context(), r.conclude(t.Context(), w))
	if err != nil || report.Result != ResultTimeLimit || report.Reason != ReasonTimeLimit {
		t.Errorf("%+v, %v", report, err)
	}
}
