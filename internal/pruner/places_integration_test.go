//go:build integration

package pruner

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/beside"
	"github.com/messaginginbox/operator/test/postgres"
)

// partitioned replaces the table of the test by one that is partitioned.
func (i *inbox) partitioned(by string, layout indexLayout, partitions ...string) {
	i.t.Helper()
	i.exec("DROP TABLE messenger_inbox")
	i.exec(`CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamptz NOT NULL,
		PRIMARY KEY (consumer, message_id)) PARTITION BY ` + by)
	for n, bound := range partitions {
		i.exec(fmt.Sprintf(`CREATE TABLE part%d PARTITION OF messenger_inbox %s`, n, bound))
	}
	layout.createIndex(i)
}

var fourByHash = []string{"FOR VALUES WITH (MODULUS 4, REMAINDER 0)", "FOR VALUES WITH (MODULUS 4, REMAINDER 1)", "FOR VALUES WITH (MODULUS 4, REMAINDER 2)", "FOR VALUES WITH (MODULUS 4, REMAINDER 3)"}

// In each partition records lie at the same places.
func TestOneTimestampInPartitionsByTransport(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.partitioned("LIST (consumer)", layout, "FOR VALUES IN ('orders')", "FOR VALUES IN ('newsletter')", "DEFAULT")
			i.exec(`INSERT INTO messenger_inbox SELECT transport, n::text, '2026-01-01 10:00:00.123456+00' FROM generate_series(1, 3000) n, unnest(ARRAY['orders', 'newsletter']) transport`)
			o := i.options()
			o.BatchSize, o.Transports = 100, []string{"orders"}
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 3000)
			if kept := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'newsletter'"); kept != 3000 || i.count() != 3000 {
				t.Errorf("%d records of the transport that is not pruned are left, want 3000 of %d", kept, i.count())
			}
		})
	}
}

// More ties survive the DELETE than one listing holds. The scan must still reach the others.
func TestPrune_GetsPastTiesThatATriggerKeeps(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamptz")
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, 500) n`)
	i.exec(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN RETURN CASE WHEN OLD.message_id::int > 450 THEN OLD END; END'`)
	i.exec(`CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`)
	o := i.options()
	o.BatchSize = 1
	i.expect(i.prune(o), ResultRefused, ReasonDeleteSwallowed, 50)
}

// The DELETE waits for the lock on an expired record, and must then evaluate the new row version.
func TestPrune_RechecksConcurrentlyUpdatedRecord(t *testing.T) {
	for _, layout := range layouts {
		for name, times := range map[string]string{
			"ties":           "'2026-01-01'",
			"distinct times": "timestamptz '2026-01-01' + n * interval '1 second'",
		} {
			for update, kept := range map[string]int64{
				"handled_at = now()": 1, "consumer = 'newsletter'": 1, "message_id = message_id": 0,
			} {
				t.Run(layout.name+", "+name+", "+update, func(t *testing.T) {
					i := layout.newInbox(t, "timestamptz")
					i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, ` + times + ` FROM generate_series(1, 300) n`)
					i.expectKeptAfterUpdate(update, kept, name == "ties" || layout.columns == "")
				})
			}
		}
	}
}

// expectKeptAfterUpdate prunes 300 records while another transaction updates one of them.
func (i *inbox) expectKeptAfterUpdate(update string, kept int64, byLocation bool) {
	i.t.Helper()
	worker := i.connect(i.url)
	postgres.Execute(i.t, worker, "BEGIN", "UPDATE messenger_inbox SET "+update+" WHERE message_id = '50'")
	o := i.options()
	o.BatchSize, o.LockTimeout, o.Transports = 100, time.Minute, []string{"orders"}
	commitWhenWaitedFor(i, worker)
	r := i.prune(o)
	if byLocation && kept == 0 && i.count() == 1 { // the update moved the record
		i.expect(r, ResultTimeLimit, ReasonRecordsLeft, 299)
		return
	}
	i.expect(r, ResultDone, ReasonCompleted, 300-kept)
	if left := i.count(); left != kept {
		i.t.Errorf("%d records remain, want %d", left, kept)
	}
}

// commitWhenWaitedFor ends the worker's transaction as soon as another session waits for it.
func commitWhenWaitedFor(i *inbox, worker *pgx.Conn) {
	i.t.Helper()
	watcher := i.connect(i.url)
	done := beside.Run(i.t, func(ctx context.Context) error { return commitOnceBlocking(ctx, watcher, worker) })
	i.t.Cleanup(func() {
		if err := <-done; err != nil {
			i.t.Error(err)
		}
	})
}

func commitOnceBlocking(ctx context.Context, watcher, worker *pgx.Conn) error {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		var blocks bool
		err := watcher.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE $1::int = ANY (pg_blocking_pids(pid)))", int64(worker.PgConn().PID())).Scan(&blocks)
		if err != nil {
			return err
		}
		if blocks {
			_, err = worker.Exec(context.WithoutCancel(ctx), "COMMIT")
			return err
		}
	}
	return errors.New("no session waited for the worker")
}
