//go:build integration

package tablestats

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestReadTransports_FindsUnknownNames(t *testing.T) {
	const (
		keyFirst = `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
			handled_at timestamptz NOT NULL, PRIMARY KEY (consumer, message_id)); `
		byHash = `CREATE TABLE messenger_inbox (consumer text NOT NULL, message_id text NOT NULL,
			handled_at timestamptz NOT NULL, PRIMARY KEY (consumer, message_id)) PARTITION BY HASH (consumer, message_id);
			CREATE TABLE one PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 2, REMAINDER 0);
				CREATE TABLE two PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 2, REMAINDER 1); `
		nameless = `CREATE TABLE messenger_inbox (consumer text, message_id text NOT NULL,
			handled_at timestamptz NOT NULL, UNIQUE (consumer, message_id)); `
		ofEach = `CREATE INDEX ON messenger_inbox (consumer, handled_at); `
		// Orders are a minute apart. Other transports have the oldest, the newest and a middle
		// record.
		many = `INSERT INTO messenger_inbox SELECT 'orders', n::text, now() - n * interval '1 minute' FROM generate_series(1, 20000) n;
			INSERT INTO messenger_inbox VALUES ('old', 'a', now() - interval '90 days'), ('new', 'a', now()),
				('hidden', 'a', now() - interval '10000 minutes'); ANALYZE messenger_inbox`
		few = `INSERT INTO messenger_inbox VALUES ('orders', 'a', now()), ('mail', 'a', now()), ('old', 'a', now())`
	)
	for name, test := range map[string]struct {
		table string
		want  []string
		all   bool
	}{
		"of partitions":             {byHash + ofEach + many, []string{"hidden", "new", "old"}, true},
		"an empty table":            {keyFirst + ofEach, []string{}, true},
		"by the unique key":         {keyFirst + many, []string{"hidden", "new", "old"}, true},
		"by Symfony's index":        {keyFirst + ofEach + many, []string{"hidden", "new", "old"}, true},
		"of partitions, by the key": {byHash + many, []string{"hidden", "new", "old"}, true},
		"NULL transport":            {nameless + ofEach + few + `, (NULL, 'a', now())`, []string{"mail", "old"}, true},
		"no usable index":           {strings.Replace(keyFirst, ", PRIMARY KEY (consumer, message_id)", "", 1) + few, nil, false},
		"a long name is cut": {
			byHash + ofEach + `INSERT INTO messenger_inbox VALUES (repeat('ö', 1000), 'a', now())`,
			[]string{strings.Repeat("ö", 190)}, true,
		},
		"there are too many": {
			keyFirst + fmt.Sprintf(`INSERT INTO messenger_inbox SELECT 't' || n, 'a', now()
				FROM generate_series(1, %d) n`, maxSteps), nil, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			conn := pgtest.Connect(t, pgtest.Shared(t).NewDatabase(t))
			pgtest.Execute(t, conn, test.table)
			observed := must.Get(dbschema.Inspect(t.Context(), conn, contract)).Or(t)
			found := must.Get(ReadTransports(t.Context(), conn, contract, observed, Names{Known: []string{"orders"}})).Or(t)
			must.Equal(t, found.All, test.all, "all names were seen")
			if name == "there are too many" {
				must.Equal(t, len(found.Others), maxNames, "names")
				return
			}
			must.EqualList(t, found.Others, test.want, "names")
		})
	}
}

func TestReadTransports_FindsNewestRecords(t *testing.T) {
	const (
		columns = `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
			handled_at timestamp NOT NULL, `
		keyed = columns + `PRIMARY KEY (consumer, message_id)); `
		many  = `INSERT INTO messenger_inbox SELECT 'orders', n::text,
			timestamp '2026-07-01 12:00' - n * interval '1 minute' FROM generate_series(0, 20000) n;
			INSERT INTO messenger_inbox VALUES ('mail', 'a', '2026-07-01 11:00'), ('mail', 'b', 'infinity'),
				('rare', 'a', '2026-06-25 12:00'), ('rare', 'b', '2026-06-25 12:00'); ANALYZE messenger_inbox`
	)
	orders, mail, rare := "orders 2026-07-01 12:00", "mail 2026-07-01 11:00", "rare 2026-06-25 12:00"
	for name, test := range map[string]struct {
		table  string
		unseen []string
		want   []string
	}{
		"by Symfony's index": {
			keyed + `CREATE INDEX ON messenger_inbox (consumer, handled_at); ` + many, nil, []string{mail, orders, rare},
		},
		"by a key alone, which has no time": {
			keyed + strings.ReplaceAll(many, "('mail', 'b', 'infinity'), ", ""), []string{"mail", "rare"}, []string{mail, rare},
		},
		"of an empty table": {keyed, []string{"orders"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			conn := pgtest.Connect(t, pgtest.Shared(t).NewDatabase(t))
			pgtest.Execute(t, conn, test.table)
			pgtest.Execute(t, conn, "SET timezone = 'Europe/Berlin'") // must not affect the result
			observed := must.Get(dbschema.Inspect(t.Context(), conn, contract)).Or(t)
			found := must.Get(ReadTransports(t.Context(), conn, contract, observed,
				Names{Covered: []string{"orders", "mail", "rare", "reports"}, Unseen: test.unseen})).Or(t)
			var last []string
			for transport, at := range found.LastRecords {
				last = append(last, transport+" "+at.UTC().Format("2006-01-02 15:04"))
			}
			slices.Sort(last)
			must.EqualList(t, last, test.want, "the newest records")
		})
	}
}

func TestReadTransports_FindsNewestRecordsOfUnknownNames(t *testing.T) {
	const records = `INSERT INTO messenger_inbox VALUES
		('mail', 'a', '2026-06-01'), ('mail', 'b', '2026-06-02'), ('orders', 'a', '2026-07-01')`
	const unknown = "0001-01-01 00:00"
	for name, test := range map[string]struct {
		statements []string
		want       string
	}{
		"written": {[]string{symfony.InboxIndex}, "2026-06-02 00:00"},
		"renewed": {[]string{symfony.InboxIndex, `UPDATE messenger_inbox SET handled_at = '2026-06-20'
			WHERE message_id IN (SELECT message_id FROM messenger_inbox WHERE message_id = 'a' FOR UPDATE)`}, "2026-06-20 00:00"},
		"without the index": {nil, unknown},
		"among too many names": {[]string{
			symfony.InboxIndex, `INSERT INTO messenger_inbox SELECT 't' || n, 'a', now() FROM generate_series(1, 100) n`,
		}, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			conn := pgtest.Connect(t, pgtest.Shared(t).NewDatabase(t))
			pgtest.Execute(t, conn, symfony.InboxTable, records, "SET timezone = 'Europe/Berlin'")
			pgtest.Execute(t, conn, test.statements...)
			observed := must.Get(dbschema.Inspect(t.Context(), conn, contract)).Or(t)
			found := must.Get(ReadTransports(t.Context(), conn, contract, observed, Names{Known: []string{"orders"}})).Or(t)
			must.Equal(t, found.NewestOfOthers["mail"].UTC().Format("2006-01-02 15:04"), test.want)
		})
	}
}

// If all records share one transport, the planner expects an early match and could scan an additional
// index on the time for a new transport.
func TestReadTransports_DoesNotScanForEmptyTransport(t *testing.T) {
	w := watch(t, table+"; CREATE INDEX ON messenger_inbox (handled_at)")
	w.session(func(run func(string, ...any)) {
		run("INSERT INTO messenger_inbox SELECT 'orders', n::text, now() - n * interval '1 second' FROM " +
			"generate_series(1, 50000) n; ANALYZE messenger_inbox")
	})
	pgtest.FlushStatistics(t, w.operator)
	before := pgtest.Value[int64](t, w.operator, pagesRead)
	found := must.Get(ReadTransports(t.Context(), w.operator, contract, w.observed(),
		Names{Covered: []string{"mail", "orders"}})).Or(t)
	pgtest.FlushStatistics(t, w.operator)
	must.Equal(t, len(found.LastRecords), 1, "transports with records")
	if pages := pgtest.Value[int64](t, w.operator, pagesRead) - before; pages == 0 || pages > 100 {
		t.Errorf("%d pages were read", pages)
	}
}

// The API server would alter such a name, so it would not match in the next sample.
func TestReadTransports_ReplacesInvalidUTF8(t *testing.T) {
	conn := pgtest.Connect(t, pgtest.Shared(t).NewDatabase(t, "TEMPLATE template0 ENCODING 'SQL_ASCII' LC_COLLATE 'C' LC_CTYPE 'C'"))
	pgtest.Execute(t, conn,
		`CREATE TABLE messenger_inbox (consumer varchar(190) PRIMARY KEY, message_id varchar(190) NOT NULL,
			handled_at timestamptz NOT NULL);
		CREATE INDEX ON messenger_inbox (consumer, handled_at);
			INSERT INTO messenger_inbox VALUES (E'caf\xe9', 'a', now()), (E'caf\xe8', 'a', now())`)
	observed := must.Get(dbschema.Inspect(t.Context(), conn, contract)).Or(t)
	found := must.Get(ReadTransports(t.Context(), conn, contract, observed, Names{})).Or(t)
	if len(found.Others) != 1 || found.Others[0] != "caf\uFFFD" {
		t.Errorf("%q, want caf and a replacement character, once", found.Others)
	}
}
