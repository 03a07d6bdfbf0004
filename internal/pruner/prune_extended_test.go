//go:build integration && extended

package pruner

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/async"
)

func TestPrune_DeletesOnlyExpiredRecordsWhenKilled(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(30000, week+time.Hour)
	i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, now() - interval '6 days 23 hours'
		FROM generate_series(1, 1000) n`)
	for attempt := range 8 {
		conn := i.connect(i.url)
		pid := conn.PgConn().PID()
		o := i.options()
		o.BatchSize = 200
		timer := time.AfterFunc(time.Duration(3+attempt*7)*time.Millisecond, func() {
			if other, err := pgx.Connect(context.Background(), i.url); err == nil {
				_, _ = other.Exec(context.Background(), "SELECT pg_terminate_backend($1)", pid)
				_ = other.Close(context.Background())
			}
		})
		before := i.count()
		r, err := Prune(context.Background(), conn, o, nil)
		timer.Stop()
		if (err != nil) != (r.Result == ResultFailed) {
			t.Fatalf("result %s with error %v", r.Result, err)
		}
		if deleted := before - i.count(); r.Result == ResultFailed && (deleted < r.RowsDeleted || deleted > r.RowsDeleted+200) {
			t.Errorf("%d records were deleted, the report says %d: %s", deleted, r.RowsDeleted, r.Message)
		}
	}
	if r := i.prune(i.options()); r.Result != ResultDone {
		t.Errorf("the run after the killed ones: %+v", r)
	}
	if kept := i.count(); kept != 1000 {
		t.Errorf("%d records are left, want the 1000 inside the window", kept)
	}
}

func TestPrune_KeepsConcurrentInserts(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(60000, week+time.Hour)
	worker := i.connect(i.url)
	pruning, finish := context.WithCancel(t.Context())
	inserted := async.Run(t, func(ctx context.Context) (count int64) {
		for ; pruning.Err() == nil; count++ {
			if _, err := worker.Exec(ctx, "INSERT INTO messenger_inbox VALUES ('orders', gen_random_uuid(), now())"); err != nil {
				t.Error(err)
				break
			}
		}
		return count
	})
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 60000)
	finish()
	if want, left := <-inserted, i.count(); left != want || left == 0 {
		t.Errorf("%d records are left of %d inserted", left, want)
	}
}
