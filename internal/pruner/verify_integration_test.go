//go:build integration

package pruner

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestPrune_NamesTriggerThatKeepsRecords(t *testing.T) {
	t.Parallel()
	const keep = `CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN RETURN CASE WHEN OLD.consumer <> ''mails'' THEN OLD END; END'; `
	for name, c := range map[string]struct {
		partitions []string
		sql        string
		names      string
		deleted    int64
	}{
		"of all records": {nil,
			`CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
				CREATE TRIGGER "Keep all" BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION nothing()`,
			`"Keep all" on messenger_inbox`, 0},
		"of some records": {nil,
			keep + `CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`,
			`keep on messenger_inbox`, 600},
		"of a partition": {fourByHash,
			keep + `CREATE TRIGGER keep BEFORE DELETE ON part2 FOR EACH ROW EXECUTE FUNCTION keep()`, `keep on part2`, -1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newInboxOf(t, defaultContract, "timestamp")
			if c.partitions != nil {
				i.partitioned("HASH (message_id)", c.partitions...)
			}
			// Timestamp ties, and records with distinct times.
			i.exec(`INSERT INTO messenger_inbox SELECT transport, n::text, '2026-01-01'
				FROM generate_series(1, 300) n, unnest(ARRAY['orders', 'mails']) transport`)
			i.exec(`INSERT INTO messenger_inbox
				SELECT transport, (300 + n)::text, timestamptz '2026-01-02' + n * interval '1 second'
				FROM generate_series(1, 300) n, unnest(ARRAY['orders', 'mails']) transport`)
			i.exec(c.sql)
			o := i.options()
			o.BatchSize = 100
			r := i.prune(o)
			left := i.count()
			i.expect(r, ResultRefused, ReasonDeleteSwallowed, 1200-left)
			if r.Left != left || left == 0 || (c.deleted >= 0 && r.RowsDeleted != c.deleted) ||
				!strings.Contains(r.Message, c.names) {
				t.Errorf("%d are left and %d deleted, the report says %d and %d: %s", left, 1200-left, r.Left,
					r.RowsDeleted, r.Message)
			}
		})
	}
}

func TestPrune_AcceptsTriggerThatReturnsOld(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(500, week+time.Hour)
	i.exec(`CREATE TABLE archive (LIKE messenger_inbox)`)
	i.exec(`CREATE FUNCTION archive() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO archive
		SELECT OLD.*; RETURN OLD; END'`)
	i.exec(`CREATE TRIGGER archive BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION archive()`)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 500)
}

func TestPrune_ReportsRecordsInsertedIntoDeletedRange(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'orders', n::text, timestamptz '2026-01-01' + n * interval '1 second'
		FROM generate_series(1, 1000) n`)
	added := false
	o := i.options()
	o.BatchSize = 100
	r, err := Prune(t.Context(), i.connect(i.url), o, func(p Progress) {
		if p.RowsDeleted == 1000 && !added {
			added = true
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', 'late ' || n, '2026-01-01'
				FROM generate_series(1, 7) n`)
		}
	})
	must.Succeed(t, err)
	i.expect(r, ResultIncomplete, ReasonRecordsLeft, 1000)
	if r.Left != 7 {
		t.Errorf("%d are left: %s", r.Left, r.Message)
	}
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 7)
}

func TestPrune_DoesNotBlameTriggerAtTimeLimit(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'orders', n::text, timestamptz '2026-01-01 00:00:00+00' + n * interval '1 second'
		FROM generate_series(0, 999) n`)
	i.exec(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN RETURN CASE WHEN OLD.message_id <> ''0'' THEN OLD END; END'`)
	i.exec(`CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`)
	o := i.options()
	o.BatchSize = 100
	r := i.pruneWatching(o, func(running *run, _ Progress) { expire(running) })
	must.Equal(t, r.Result, ResultIncomplete, r.Message)
	must.Equal(t, r.Reason, ReasonTimeLimit)
	must.Contain(t, r.Message, "Deleted ")
}
