//go:build integration

package pruner

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/must"
)

// Where a DELETE succeeds and does nothing, the run has to see it.
func TestATriggerThatKeepsRecordsIsNamed(t *testing.T) {
	const keep = `CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN CASE WHEN OLD.consumer <> ''mails'' THEN OLD END; END'; `
	for _, layout := range layouts {
		for name, c := range map[string]struct {
			partitions []string
			sql        string
			names      string
			deleted    int64
		}{
			"of all records":  {nil, `CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; CREATE TRIGGER "Keep all" BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION nothing()`, `"Keep all" on messenger_inbox`, 0},
			"of some records": {nil, keep + `CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`, `keep on messenger_inbox`, 600},
			"of a partition":  {fourByHash, keep + `CREATE TRIGGER keep BEFORE DELETE ON part2 FOR EACH ROW EXECUTE FUNCTION keep()`, `keep on part2`, -1},
		} {
			t.Run(name+", "+layout.name, func(t *testing.T) {
				i := layout.newInbox(t, "timestamptz")
				if c.partitions != nil {
					i.partitioned("HASH (message_id)", layout, c.partitions...)
				}
				// A crowd, and records of many times.
				i.exec(`INSERT INTO messenger_inbox SELECT transport, n::text, '2026-01-01' FROM generate_series(1, 300) n, unnest(ARRAY['orders', 'mails']) transport`)
				i.exec(`INSERT INTO messenger_inbox SELECT transport, (300 + n)::text, timestamptz '2026-01-02' + n * interval '1 second' FROM generate_series(1, 300) n, unnest(ARRAY['orders', 'mails']) transport`)
				i.exec(c.sql)
				o := i.options()
				o.BatchSize = 100
				r := i.prune(o)
				left := i.count()
				i.expect(r, ResultRefused, ReasonDeleteSwallowed, 1200-left)
				if r.Left != left || left == 0 || (c.deleted >= 0 && r.RowsDeleted != c.deleted) || !strings.Contains(r.Message, c.names) {
					t.Errorf("%d are left and %d deleted, the report says %d and %d: %s", left, 1200-left, r.Left, r.RowsDeleted, r.Message)
				}
			})
		}
	}
}

// A run that went through the whole table counts what a trigger kept. One that had to end before did not, and must not take
// what it visited for deleted.
func TestARunWithoutTimeNamesTheOldestRecordThatATriggerKept(t *testing.T) {
	for _, layout := range indexedLayouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, timestamptz '2026-01-01 00:00:00+00' + n * interval '1 second' FROM generate_series(0, 999) n`)
			i.exec(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN CASE WHEN OLD.message_id <> ''0'' THEN OLD END; END'`)
			i.exec(`CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`)
			o := i.options()
			o.BatchSize, o.MaxDuration = 100, time.Second
			r, err := Prune(t.Context(), i.connect(i.url), o, func(Progress) { time.Sleep(o.MaxDuration) })
			must.Succeed(t, err)
			if first := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC); r.Result != ResultTimeLimit || r.OldestRemaining == nil || !r.OldestRemaining.Equal(first) {
				t.Errorf("%s, the oldest is of %v, want %s: %s", r.Result, r.OldestRemaining, first, r.Message)
			}
		})
	}
}

func TestATriggerThatLetsRecordsGoIsNoObstacle(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(500, week+time.Hour)
	i.exec(`CREATE TABLE archive (LIKE messenger_inbox)`)
	i.exec(`CREATE FUNCTION archive() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO archive SELECT OLD.*; RETURN OLD; END'`)
	i.exec(`CREATE TRIGGER archive BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION archive()`)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 500)
}

// The server would say how many records the rule's own statement changed.
func TestARuleInThePlaceOfADeleteIsRefused(t *testing.T) {
	for name, rule := range map[string]string{
		"nothing instead":              `DO INSTEAD NOTHING`,
		"another DELETE instead":       `DO INSTEAD DELETE FROM other WHERE message_id = OLD.message_id`,
		"something instead for some":   `WHERE OLD.consumer = 'mails' DO INSTEAD NOTHING`,
		"an UPDATE of another instead": `DO INSTEAD UPDATE other SET consumer = 'gone' WHERE message_id = OLD.message_id`,
	} {
		t.Run(name, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.exec("CREATE TABLE other (LIKE messenger_inbox)")
			i.fill(3000, week+time.Hour)
			i.exec("INSERT INTO other SELECT * FROM messenger_inbox")
			i.exec(`CREATE RULE "Keep" AS ON DELETE TO messenger_inbox ` + rule)
			r := i.prune(i.options())
			i.expect(r, ResultRefused, ReasonDeleteSwallowed, 0)
			if !strings.Contains(r.Message, `DROP RULE "Keep" ON "public"."messenger_inbox"`) || i.count() != 3000 || i.number("SELECT count(*) FROM other WHERE consumer = 'orders'") != 3000 {
				t.Errorf("%d records are left: %s", i.count(), r.Message)
			}
			i.exec(`DROP RULE "Keep" ON messenger_inbox`)
			i.exec(`CREATE RULE also AS ON DELETE TO messenger_inbox DO ALSO DELETE FROM other WHERE message_id = OLD.message_id`)
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 3000)
		})
	}
}

// Records that are expired when they come in, where the run has been.
func TestRecordsThatComeInBehindTheRunAreSaidToBeLeft(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, timestamptz '2026-01-01' + n * interval '1 second' FROM generate_series(1, 1000) n`)
			added := false
			o := i.options()
			o.BatchSize = 100
			r, err := Prune(t.Context(), i.connect(i.url), o, func(p Progress) {
				if p.Fraction == 1 && !added {
					added = true
					i.exec(`INSERT INTO messenger_inbox SELECT 'orders', 'late ' || n, '2026-01-01' FROM generate_series(1, 7) n`)
				}
			})
			must.Succeed(t, err)
			i.expect(r, ResultTimeLimit, ReasonRecordsLeft, 1000)
			if r.Left != 7 {
				t.Errorf("%d are left: %s", r.Left, r.Message)
			}
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 7)
		})
	}
}

// The table's shape is asked before the run; dbschema tests the words for each kind of table.
func TestAPublicationWithoutReplicaIdentityIsNamedWithItsCure(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.exec("ALTER TABLE messenger_inbox REPLICA IDENTITY NOTHING; CREATE PUBLICATION all_of_it FOR TABLE messenger_inbox")
	i.fill(100, week+time.Hour)
	r := i.prune(i.options())
	i.expect(r, ResultRefused, dbschema.ReasonReplicaIdentityMissing, 0)
	cure := "ALTER TABLE public.messenger_inbox REPLICA IDENTITY DEFAULT"
	if !strings.Contains(r.Message, cure) || i.count() != 100 {
		t.Fatalf("%d records and %s", i.count(), r.Message)
	}
	i.exec(cure)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 100)
}

func TestAPublicationThatComesDuringTheRunEndsIt(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.exec("ALTER TABLE messenger_inbox REPLICA IDENTITY NOTHING")
	i.fill(1000, week+time.Hour)
	o := i.options()
	o.BatchSize = 100
	published := false
	r, err := Prune(t.Context(), i.connect(i.url), o, func(Progress) {
		if !published {
			published = true
			i.exec("CREATE PUBLICATION all_of_it FOR TABLE messenger_inbox")
		}
	})
	if err == nil || r.Result != ResultFailed {
		t.Errorf("result %s, error %v; want a failure", r.Result, err)
	}
	i.expect(i.prune(o), ResultRefused, dbschema.ReasonReplicaIdentityMissing, 0)
	if !strings.Contains(r.Message, "100 records were deleted before") || i.count() != 900 {
		t.Errorf("%d records and %s", i.count(), r.Message)
	}
}
