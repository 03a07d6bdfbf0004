//go:build integration

package pruner

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_DeletesExactlyExpiredRecords(t *testing.T) {
	t.Parallel()
	for _, columnType := range []string{"timestamp(0) without time zone", "timestamp(6) without time zone"} {
		t.Run(columnType, func(t *testing.T) {
			t.Parallel()
			i := newInboxOf(t, defaultContract, columnType)
			i.exec(`INSERT INTO messenger_inbox
				SELECT 'orders', 'expired ' || n, now() - interval '7 days 2 seconds' - n * interval '1 minute'
				FROM generate_series(0, 12344) n`)
			i.exec(`INSERT INTO messenger_inbox
				SELECT 'orders', 'kept ' || n, now() - interval '6 days 23:59' + n * interval '1 minute'
				FROM generate_series(0, 3000) n`)
			i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'kept for ever', 'infinity'),
				('orders', 'kept too', '-infinity'), ('orders', 'kept as well', now() + interval '1 year')`)
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 12345)
			expired, kept := i.number(`SELECT count(*) FROM messenger_inbox WHERE message_id LIKE 'expired%'`), i.count()
			if expired != 0 || kept != 3004 {
				t.Errorf("%d expired records of %d are left, want 0 of 3004", expired, kept)
			}
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 0)
		})
	}
}

func TestPrune_KeepsUncoveredTransports(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox
		SELECT CASE n % 4 WHEN 0 THEN 'forgotten' WHEN 1 THEN 'exports' ELSE 'orders' END,
			'm' || n, '2020-01-01'::timestamp + (n / 7) * interval '1 second' FROM generate_series(1, 4000) n`)
	i.exec(`INSERT INTO messenger_inbox
		SELECT CASE n % 2 WHEN 0 THEN 'forgotten' ELSE 'orders' END, 'same' || n, '2020-02-01'
		FROM generate_series(1, 500) n`)
	o := i.options()
	o.BatchSize, o.Transports = 100, []string{"orders", "exports"}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 3250)
	if kept := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'forgotten'"); kept != 1250 || i.count() != 1250 {
		t.Errorf("%d of 1250 records of the other transport are left, and %d of all", kept, i.count())
	}
}

func TestPrune_DryRunOnlyCounts(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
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
}

func TestPrune_StopsAtTimeLimit(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.fill(5000, week+time.Hour)
	o := i.options()
	o.BatchSize = 100
	running := newRun(i.connect(i.url), o, nil)
	running.progress = func(Progress) { running.until = time.Now() }
	first := must.Get(running.complete(t.Context(), running.prune(t.Context()))).Or(t)
	if first.Result != ResultIncomplete || first.Reason != ReasonTimeLimit || first.RowsDeleted == 0 || first.RowsDeleted == 5000 {
		t.Errorf("first run: %+v", first)
	}
	o = i.options()
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 5000-first.RowsDeleted)
}

func TestPrune_FinishesBatchWhenInterrupted(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(5000, week+time.Hour)
	ctx, cancel := context.WithCancel(context.Background())
	o := i.options()
	o.BatchSize = 500
	conn := i.connect(i.url)
	deleted := int64(0) // at the interruption; batches are smaller on a busy machine
	r, err := Prune(ctx, conn, o, func(p Progress) {
		if p.RowsDeleted >= 1500 && deleted == 0 {
			deleted = p.RowsDeleted
			cancel()
		}
	})
	must.Succeed(t, err)
	i.expect(r, ResultIncomplete, ReasonInterrupted, deleted)
	if conn.IsClosed() || i.count() != 5000-deleted {
		t.Errorf("connection closed: %v, %d records left, want %d", conn.IsClosed(), i.count(), 5000-deleted)
	}
}

func TestPrune_AcceptsEmptyTable(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	r := i.prune(i.options())
	i.expect(r, ResultDone, ReasonCompleted, 0)
	if r.Cutoff == nil {
		t.Errorf("report of an empty table: %+v", r)
	}
}

func TestPrune_ReportEncodesAsJSON(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(10, week+time.Hour)
	encoded := must.Get(i.prune(i.options()).JSON()).Or(t)
	var object map[string]any
	if err := json.Unmarshal(encoded, &object); err != nil || object["result"] != "Done" || object["rowsDeleted"] != 10.0 ||
		object["cutoff"] == nil {
		t.Errorf("%v: %s", err, encoded)
	}
}

func TestPrune_DeletesRecordFromBeforeYearOne(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'a', '0044-03-15 12:00:00+00 BC'),
		('orders', 'b', '20000-01-01 00:00:00+00')`)
	report := i.prune(i.options())
	i.expect(report, ResultDone, ReasonCompleted, 1)
	must.Get(report.JSON()).Or(t)
}

func TestPrune_QuotesIdentifiers(t *testing.T) {
	t.Parallel()
	c := defaultContract
	c.Schema, c.Table = `Sch"ema`, `in'box; DROP TABLE {schema} $1 ž`
	i := newInboxOf(t, c, "timestamp")
	i.fill(300, week+time.Hour)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 300)
}

// The contract allows nullable columns if the unique key is NULLS NOT DISTINCT.
func TestPrune_HandlesNulls(t *testing.T) {
	t.Parallel()
	if !pgtest.Supports(t, "NULLS NOT DISTINCT") {
		t.Skip("this version lacks NULLS NOT DISTINCT")
	}
	i := newInbox(t)
	i.exec(`DROP TABLE messenger_inbox`)
	i.exec(`CREATE TABLE messenger_inbox (consumer text, message_id text, handled_at timestamp,
		UNIQUE NULLS NOT DISTINCT (consumer, message_id))`)
	i.exec(`CREATE INDEX ON messenger_inbox (consumer, handled_at)`)
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'a', now() - interval '8 days'), ('orders', NULL, now() - interval '8 days'),
		(NULL, 'b', now() - interval '9 days'), ('orders', 'timeless', NULL)`)
	o := i.options()
	o.BatchSize, o.Transports = 10, []string{"orders"}
	for n := range 30 { // more ties than fit in a batch
		name := fmt.Sprint("orders ", n)
		i.exec(`INSERT INTO messenger_inbox VALUES ($1, NULL, '2026-01-01')`, name)
		o.Transports = append(o.Transports, name)
	}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 32)
	if left := i.count(); left != 2 {
		t.Errorf("%d records are left, want those with a NULL transport or time", left)
	}
}
