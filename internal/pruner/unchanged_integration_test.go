//go:build integration

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/must"
)

// during prunes in small slices, and changes the database after the first.
func (i *inbox) during(o Options, change func()) Report {
	i.t.Helper()
	o.BatchSize = 100
	changed := false
	return must.Get(Prune(i.t.Context(), i.connect(i.url), o, func(Progress) {
		if !changed {
			changed = true
			change()
		}
	})).Or(i.t)
}

// With another type PostgreSQL would compare by the session's time zone, here twelve hours too late.
func TestTheTypeOfTheTimeChangesDuringTheRun(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := layout.newInbox(t, "timestamptz")
			i.fill(4000, week-100*time.Hour)
			const inside = "SELECT count(*) FROM messenger_inbox WHERE handled_at > now() - interval '7 days' + interval '1 minute'"
			kept := i.number(inside)
			o := i.options()
			r := i.during(o, func() {
				i.exec("ALTER TABLE messenger_inbox ALTER handled_at TYPE timestamp USING handled_at AT TIME ZONE 'Etc/GMT+12'")
			})
			i.expect(r, ResultTimeLimit, ReasonTableChanged, r.RowsDeleted)
			i.exec("ALTER TABLE messenger_inbox ALTER handled_at TYPE timestamptz USING handled_at AT TIME ZONE 'Etc/GMT+12'")
			if left := i.number(inside); left < kept-1 {
				t.Errorf("of %d records inside the retention %d are left", kept, left)
			}
		})
	}
}

func TestTheInboxIsReplacedDuringTheRun(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.partitioned("HASH (message_id)", layout, fourByHash...)
			i.fill(4000, week+time.Hour)
			archived := int64(0)
			r := i.during(i.options(), func() {
				i.exec("ALTER TABLE messenger_inbox RENAME TO archive")
				i.exec("CREATE TABLE messenger_inbox (LIKE archive INCLUDING ALL)")
				archived = i.number("SELECT count(*) FROM archive")
			})
			i.expect(r, ResultTimeLimit, ReasonTableChanged, r.RowsDeleted)
			if left := i.number("SELECT count(*) FROM archive"); left != archived || left == 0 {
				t.Errorf("%d of %d records are left in the archive", left, archived)
			}
		})
	}
}

// VACUUM FULL moves records into pages that the run has visited.
func TestTheTableIsRewrittenDuringTheRun(t *testing.T) {
	for name, test := range map[string]struct {
		partitions []string
		layout     indexLayout
	}{
		"page scan":               {nil, unindexedLayout},
		"page scan of partitions": {fourByHash, unindexedLayout},
		"index scan":              {nil, symfonyLayout},
	} {
		t.Run(name, func(t *testing.T) {
			i := test.layout.newInbox(t, "timestamptz")
			if test.partitions != nil {
				i.partitioned("HASH (message_id)", test.layout, test.partitions...)
			}
			i.fill(4000, week+time.Hour)
			o := i.options()
			r := i.during(o, func() { i.exec("VACUUM FULL messenger_inbox") })
			if test.layout != unindexedLayout {
				i.expect(r, ResultDone, ReasonCompleted, 4000)
				return
			}
			i.expect(r, ResultTimeLimit, ReasonTableChanged, 4000-i.count())
			if left := i.count(); left == 0 {
				t.Error("the run went on")
			}
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 4000-r.RowsDeleted)
		})
	}
}

func TestAPartitionWithExpiredRecordsIsAttachedDuringTheRun(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.partitioned("LIST (consumer)", symfonyLayout, "FOR VALUES IN ('orders')")
	i.fill(1000, week+time.Hour)
	i.exec("CREATE TABLE more (LIKE messenger_inbox)")
	i.exec("INSERT INTO more SELECT 'mails', message_id, handled_at FROM messenger_inbox")
	r := i.during(i.options(), func() {
		i.exec("ALTER TABLE messenger_inbox ATTACH PARTITION more FOR VALUES IN ('mails')")
	})
	i.expect(r, ResultTimeLimit, ReasonRecordsLeft, 1000)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 1000)
}
