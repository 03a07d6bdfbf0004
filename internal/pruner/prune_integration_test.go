//go:build integration

package pruner

import (
	"context"
	"encoding/json"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/must"
)

func TestExactlyTheExpiredRecordsGo(t *testing.T) {
	for _, layout := range layouts {
		for _, columnType := range []string{"timestamptz", "timestamp(0) without time zone", "timestamp(6) without time zone"} {
			t.Run(layout.name+", "+columnType, func(t *testing.T) {
				i := layout.newInbox(t, columnType)
				i.exec(`INSERT INTO messenger_inbox SELECT 'orders', 'expired ' || n, now() - interval '7 days 2 seconds' - n * interval '1 minute' FROM generate_series(0, 12344) n`)
				i.exec(`INSERT INTO messenger_inbox SELECT 'orders', 'kept ' || n, now() - interval '6 days 23:59' + n * interval '1 minute' FROM generate_series(0, 3000) n`)
				i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'kept for ever', 'infinity'), ('orders', 'kept too', '-infinity'), ('orders', 'kept as well', now() + interval '1 year')`)
				i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 12345)
				if expired, kept := i.number(`SELECT count(*) FROM messenger_inbox WHERE message_id LIKE 'expired%'`), i.count(); expired != 0 || kept != 3004 {
					t.Errorf("%d expired records of %d are left, want 0 of 3004", expired, kept)
				}
				i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 0)
			})
		}
	}
}

func TestDryRunCountsAndDeletesNothing(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamp(0) without time zone")
			i.fill(20000, 0)
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', 'same ' || n, '2020-01-01' FROM generate_series(1, 777) n`)
			o := i.options()
			o.DryRun, o.BatchSize = true, 100
			dry := i.prune(o)
			if left := i.count(); left != 20777 || !dry.DryRun || dry.Result != ResultDone {
				t.Errorf("%d records are left after the dry run %+v", left, dry)
			}
			o.DryRun = false
			// A second or two may pass between the runs: a record per minute expires.
			if wet := i.prune(o); wet.RowsDeleted < dry.RowsDeleted || wet.RowsDeleted > dry.RowsDeleted+2 || dry.RowsDeleted < 10000 {
				t.Errorf("dry run counted %d, the run deleted %d", dry.RowsDeleted, wet.RowsDeleted)
			}
		})
	}
}

func TestTimeLimitLeavesWorkForTheNextRun(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.fill(5000, week+time.Hour)
			o := i.options()
			o.BatchSize, o.Pace, o.MaxDuration = 100, new(time.Second), 4*time.Second
			first := i.prune(o)
			if first.Result != ResultTimeLimit || first.Reason != ReasonTimeLimit || first.RowsDeleted == 0 || first.RowsDeleted == 5000 {
				t.Errorf("first run: %+v", first)
			}
			o = i.options()
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 5000-first.RowsDeleted)
		})
	}
}

func TestStoppedRunFinishesItsSlice(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(5000, week+time.Hour)
	ctx, cancel := context.WithCancel(context.Background())
	o := i.options()
	o.BatchSize = 500
	conn := i.connect(i.url)
	deleted := int64(0) // when it is asked to stop: slices are smaller on a busy machine
	r, err := Prune(ctx, conn, o, func(p Progress) {
		if p.RowsDeleted >= 1500 && deleted == 0 {
			deleted = p.RowsDeleted
			cancel()
		}
	})
	must.Succeed(t, err)
	i.expect(r, ResultTimeLimit, ReasonInterrupted, deleted)
	if conn.IsClosed() || i.count() != 5000-deleted {
		t.Errorf("connection closed: %v, %d records left, want %d", conn.IsClosed(), i.count(), 5000-deleted)
	}
}

func TestKilledRunHasDeletedOnlyExpiredRecords(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(30000, week+time.Hour)
	i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, now() - interval '6 days 23 hours' FROM generate_series(1, 1000) n`)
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
			t.Errorf("%d records went, the report says %d: %s", deleted, r.RowsDeleted, r.Message)
		}
	}
	if r := i.prune(i.options()); r.Result != ResultDone {
		t.Errorf("the run after the killed ones: %+v", r)
	}
	if kept := i.count(); kept != 1000 {
		t.Errorf("%d records are left, want the 1000 inside the window", kept)
	}
}

func TestSecondRunAtOnceIsRefused(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(2000, week+time.Hour)
	o := i.options()
	o.BatchSize = 1000
	refused := false
	r, err := Prune(context.Background(), i.connect(i.url), o, func(Progress) {
		if !refused {
			refused = true
			i.expect(i.prune(o), ResultRefused, ReasonAlreadyRunning, 0)
		}
	})
	must.Succeed(t, err)
	i.expect(r, ResultDone, ReasonCompleted, 2000)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 0) // the lock was given back
}

func TestEqualTimestampsFarAboveTheBatch(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamp(0) without time zone")
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, 60000) n`)
			i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, timestamp '2026-01-01' + (n - 50) * interval '1 second' FROM generate_series(1, 100) n`)
			o := i.options()
			o.BatchSize = 1000
			r := i.prune(o)
			i.expect(r, ResultDone, ReasonCompleted, 60100)
			if r.Slices < 60 {
				t.Errorf("%d slices for 60100 records in batches of 1000", r.Slices)
			}
		})
	}
}

func TestBatchOfOne(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.fill(50, week+time.Hour)
			i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, '2026-01-01' FROM generate_series(1, 20) n`)
			o := i.options()
			o.BatchSize = 1
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 70)
		})
	}
}

func TestEmptyTable(t *testing.T) {
	i := newInbox(t, "timestamptz")
	r := i.prune(i.options())
	i.expect(r, ResultDone, ReasonCompleted, 0)
	if r.OldestRemaining != nil || r.Cutoff == nil {
		t.Errorf("report of an empty table: %+v", r)
	}
	i.exec("DROP INDEX messenger_inbox_handled_at_idx")
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 0)
}

func TestPagesByListForServersWithoutRangeScan(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(9000, 0)
	conn := i.connect(i.url)
	tab := must.Get(preflight(context.Background(), conn, i.options())).Or(t)
	tab.pageRange = pageRangeByList
	expired := i.number(`SELECT count(*) FROM messenger_inbox WHERE handled_at < now() - interval '7 days'`)
	db := &session{conn: conn, lockTimeout: time.Second, statementTimeout: 10 * time.Second}
	w := must.Get(newPageScanner(context.Background(), &deleter{session: db, table: tab}, time.Now().Add(-week))).Or(t)
	rows := int64(0)
	for !w.finished() {
		n := must.Get(w.step(context.Background(), 1000)).Or(t)
		rows += n
	}
	if rows < expired || rows > expired+1 {
		t.Errorf("%d of %d expired records were deleted", rows, expired)
	}
}

func TestPartitionedTable(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.partitioned("HASH (message_id)", layout, fourByHash...)
			i.fill(9000, week+time.Hour)
			i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, now() - interval '6 days' FROM generate_series(1, 500) n`)
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 9000)
			if left := i.count(); left != 500 {
				t.Errorf("%d records are left, want 500", left)
			}
		})
	}
}

func TestWeirdIdentifiers(t *testing.T) {
	c := defaultContract
	c.Schema, c.Table, c.ProcessedAt, c.MessageID, c.Transport = `Sch"ema`, `in'box; DROP TABLE {time}`, `{table} "at" ž`, "id $1", "прт"
	i := newInboxOf(t, c, "timestamptz")
	i.fill(300, week+time.Hour)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 300)
}

func TestConcurrentInsertsAreNeverLost(t *testing.T) {
	i := newInbox(t, "timestamp(0) without time zone")
	i.fill(60000, week+time.Hour)
	latencies := insertWhile(i, func() {
		i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 60000)
	})
	if left := i.count(); left != int64(len(latencies)) || left == 0 {
		t.Errorf("%d records are left of %d inserted", left, len(latencies))
	}
}

func TestFutureRecordIsReported(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'ahead', now() + interval '150 minutes')`)
			if r := i.prune(i.options()); !regexp.MustCompile(`which is 2h\d+m\d+s ahead of the database's clock`).MatchString(r.Message) {
				t.Errorf("message: %s", r.Message)
			}
		})
	}
}

func TestReportIsOneSmallObject(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(10, week+time.Hour)
	encoded := must.Get(i.prune(i.options()).JSON()).Or(t)
	var object map[string]any
	if err := json.Unmarshal(encoded, &object); err != nil || object["result"] != "Done" || object["rowsDeleted"] != 10.0 || object["cutoff"] == nil {
		t.Errorf("%v: %s", err, encoded)
	}
}
