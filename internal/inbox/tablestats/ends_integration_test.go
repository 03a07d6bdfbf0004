//go:build integration

package tablestats

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const maxNeededAge = 50 * time.Hour

// ends calls ReadEnds, and converts the times to UTC so that records are comparable.
func (w *watched) ends(now time.Time, followed []Followed) map[string]Ends {
	w.t.Helper()
	all := must.Get(ReadEnds(w.t.Context(), w.operator, contract, w.observed(), followed, now, maxNeededAge)).Or(w.t)
	for transport, ends := range all {
		ends.Oldest.HandledAt = ends.Oldest.HandledAt.UTC()
		ends.Needed.HandledAt = ends.Needed.HandledAt.UTC()
		ends.Recent.HandledAt = ends.Recent.HandledAt.UTC()
		all[transport] = ends
	}
	return all
}

// unseen returns transports of which no record is followed yet.
func unseen(transports ...string) []Followed {
	var followed []Followed
	for _, transport := range transports {
		followed = append(followed, Followed{Transport: transport})
	}
	return followed
}

// follow returns the records that ReadEnds chose, sorted by transport.
func follow(all map[string]Ends) []Followed {
	var followed []Followed
	for _, transport := range slices.Sorted(maps.Keys(all)) {
		ends := all[transport]
		followed = append(followed, Followed{Transport: transport, Oldest: ends.Oldest, Needed: ends.Needed, Recent: ends.Recent})
	}
	return followed
}

func TestReadEnds_ChoosesAndFindsRecords(t *testing.T) {
	const (
		index      = "; " + symfony.InboxIndex
		partitions = ` PARTITION BY HASH (consumer, message_id);
			CREATE TABLE one PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 2, REMAINDER 0);
			CREATE TABLE two PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 2, REMAINDER 1)`
		// A column without time zone ignores the offset.
		records = `; INSERT INTO messenger_inbox VALUES
			('orders', 'oldest', '2026-05-01 12:00Z'), ('orders', 'middle', '2026-05-04 11:49Z'),
			('orders', 'too old', '2026-05-02 09:59Z'), ('orders', 'needed', '2026-05-02 10:00Z'),
			('orders', 'recent', '2026-05-04 11:50Z'), ('orders', 'young', '2026-05-04 11:51Z'),
			('orders', 'past', '-infinity'), ('orders', 'future', 'infinity'),
			('new', 'oldest', '2026-05-04 11:59Z'), ('new', 'recent', '20000-01-01Z'),
			('odd', 'a', '1000-01-01Z'), ('odd', 'b', '20000-01-01Z'), ('uncovered', 'a', '2000-01-01Z')`
	)
	for name, statements := range map[string]string{
		"timestamp":   symfony.InboxTable + index,
		"timestamptz": strings.Replace(symfony.InboxTable, "timestamp(0)", "timestamptz", 1) + index,
		"partitions":  symfony.InboxTable + partitions + index,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := watch(t, statements+records)
			pgtest.Execute(t, w.operator, "SET timezone = 'Europe/Berlin'") // must not affect the result
			oldest := Record{ID: "oldest", HandledAt: start.Add(-72 * time.Hour)}
			needed := Record{ID: "needed", HandledAt: start.Add(-maxNeededAge)}
			recent := Record{ID: "recent", HandledAt: start.Add(-10 * time.Minute)}
			chosen := w.ends(start, unseen("orders", "new", "odd", "unused"))
			want := map[string]Ends{
				"orders": {Oldest: oldest, Needed: needed, Recent: recent},
				"new":    {Oldest: Record{ID: "oldest", HandledAt: start.Add(-time.Minute)}},
				"odd":    {},
				"unused": {},
			}
			if !maps.Equal(chosen, want) {
				t.Fatalf("ends = %+v, want %+v", chosen, want)
			}

			const update = "UPDATE messenger_inbox SET handled_at = "
			for _, step := range []struct {
				name, statement                 string
				hasOldest, hasNeeded, hasRecent bool
			}{
				{"unchanged", "VACUUM FULL messenger_inbox", true, true, true},
				{"time moved back", update + "'2026-05-04 11:49:59Z' WHERE message_id = 'recent'", true, true, false},
				{"renewed", update + "'2026-05-04 12:00Z'", true, true, true},
				{"oldest deleted", "DELETE FROM messenger_inbox WHERE consumer = 'orders' AND message_id = 'oldest'", false, true, true},
				{"needed deleted", "DELETE FROM messenger_inbox WHERE message_id = 'needed'", false, false, true},
				{"transport deleted", "DELETE FROM messenger_inbox WHERE consumer = 'orders'", false, false, false},
			} {
				pgtest.Execute(t, w.operator, step.statement)
				found := w.ends(start, follow(chosen))["orders"]
				must.Equal(t, found.HasOldest, step.hasOldest, step.name, "oldest")
				must.Equal(t, found.HasNeeded, step.hasNeeded, step.name, "needed")
				must.Equal(t, found.HasRecent, step.hasRecent, step.name, "recent")
			}
		})
	}
}

func TestReadEnds_OmitsIDsThatStatusCannotHold(t *testing.T) {
	w := watch(t, strings.ReplaceAll(table, "varchar(190)", "text"))
	const quotes = len(`""`)
	for id, kept := range map[string]bool{
		`'); DROP TABLE messenger_inbox; --`:     true,
		`{table} %s $1 "a",\ NULL`:               true,
		"NULL":                                   true,
		"café €":                                 true,
		strings.Repeat("a", maxIDBytes-quotes):   true,
		strings.Repeat("a", maxIDBytes-quotes+1): false,
		strings.Repeat("a", 2000):                false,
		strings.Repeat("€", 190):                 false,
		strings.Repeat("<", 50):                  false, // JSON needs six bytes for each
		"a\nb":                                   false,
		"\x1b[2J":                                false,
		"a\u202eb":                               false,
		"":                                       false,
	} {
		pgtest.Execute(t, w.operator, "DELETE FROM messenger_inbox")
		must.Get(w.operator.Exec(t.Context(), "INSERT INTO messenger_inbox VALUES ('orders', $1, '2026-05-04 11:00')", id)).Or(t)
		record := Record{HandledAt: start.Add(-time.Hour)}
		if kept {
			record.ID = id
		}
		found := w.ends(start, follow(w.ends(start, unseen("orders"))))
		must.Equal(t, found["orders"], Ends{HasOldest: kept, HasNeeded: kept, HasRecent: kept, Oldest: record, Needed: record, Recent: record}, id)
	}
}

func TestReadEnds_OmitsInvalidUTF8(t *testing.T) {
	w := &watched{t: t, url: pgtest.Shared(t).NewDatabase(t, "TEMPLATE template0 ENCODING 'SQL_ASCII' LC_COLLATE 'C' LC_CTYPE 'C'")}
	w.operator = w.connect()
	pgtest.Execute(t, w.operator, table, `INSERT INTO messenger_inbox VALUES ('orders', E'caf\xe9', '2026-05-04 11:00')`)
	record := Record{HandledAt: start.Add(-time.Hour)}
	must.Equal(t, w.ends(start, unseen("orders"))["orders"], Ends{Oldest: record, Needed: record, Recent: record})
}

func TestReadEnds_RequiresSymfonysIndex(t *testing.T) {
	w := watch(t, symfony.InboxTable)
	must.Equal(t, w.ends(start, unseen("orders")) == nil, true, "no result without an index")
	pgtest.Execute(t, w.operator, "CREATE INDEX ON messenger_inbox (handled_at)")
	must.Equal(t, w.ends(start, unseen("orders")) == nil, true, "no result with an index on the time")
	pgtest.Execute(t, w.operator, symfony.InboxIndex)
	must.Equal(t, len(w.ends(start, unseen("orders"))), 1, "transports with Symfony's index")
}

// Hidden records would look like a loss.
func TestReadEnds_FailsUnderRowLevelSecurity(t *testing.T) {
	w := watch(t, table+"; INSERT INTO messenger_inbox VALUES ('orders', 'a', '2026-05-01')")
	role := pgtest.NewRole(t, w.url, "GRANT SELECT ON messenger_inbox TO {role}")
	pgtest.Execute(t, w.operator, "SET ROLE "+role.Name)
	must.Equal(t, w.ends(start, unseen("orders"))["orders"].Oldest.ID, "a")

	pgtest.ExecuteAt(t, w.url, "ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY")
	_, err := ReadEnds(t.Context(), w.operator, contract, w.observed(), unseen("orders"), start, maxNeededAge)
	must.Fail(t, err, "42501")
}
