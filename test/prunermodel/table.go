package prunermodel

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
)

// table is a random inbox table that meets the contract.
type table struct {
	contract  dbschema.Contract
	transport string // types of the columns
	id        string
	time      string
	nullable  bool   // all three columns accept NULL, and the key takes NULLs for equal
	key       string // kind of the unique key
	index     string // on the time; empty: none
	parts     partitions
	fill      int // percent of a page
	garbage   int // records that are inserted and deleted first
}

// partitions is how the table is partitioned.
type partitions struct {
	kind  string
	count int
	// shuffled partitions were attached, and have their columns in another order.
	shuffled bool
}

// Kinds of partitions. The unique key has no time, so none can be by time.
const (
	unpartitioned   = "plain"
	byTransport     = "LIST (transport)"
	byTransportHash = "LIST (transport), each of them HASH (id)"
	byID            = "RANGE (id)"
	byIDHash        = "HASH (id)"
	byBothHash      = "HASH (transport, id)"
)

const (
	btree     = "btree (%[1]s)"
	brin      = "brin (%[1]s) WITH (pages_per_range = 2)"
	ofSymfony = "btree (%[2]s, %[1]s)"
	noIndex   = ""
)

func quoted(name string) string { return pgx.Identifier{name}.Sanitize() }

func randomTable(d random, schema string) table {
	t := table{
		contract:  dbschema.Contract{Schema: schema, Table: "messenger_inbox"},
		transport: pick(d, "varchar(190)", "varchar(190)", "text"),
		id:        pick(d, "varchar(190)", "varchar(190)", "text"),
		time:      pick(d, "timestamp(0)", "timestamp(0)", "timestamp", "timestamp(3)"),
		nullable:  d.chance(20),
		key:       pick(d, "PRIMARY KEY (%[1]s, %[2]s)", "UNIQUE (%[1]s, %[2]s)"),
		index:     ofSymfony,
		parts:     partitions{kind: unpartitioned, count: d.between(2, 5), shuffled: d.chance(40)},
		fill:      pick(d, 100, 100, 50, 10),
		garbage:   pick(d, 0, 0, 300),
	}
	if d.chance(65) {
		t.parts.kind = pick(d, byTransport, byTransport, byTransportHash, byID, byIDHash, byIDHash, byBothHash)
	}
	if d.chance(6) {
		t.index = pick(d, btree, brin, noIndex)
	}
	if t.nullable {
		t.key = "UNIQUE NULLS NOT DISTINCT (%[1]s, %[2]s)"
	}
	if d.chance(20) {
		t.contract.Table = `in"box; {table} $1`
	}
	return t
}

// indexed reports whether the table has Symfony's index. The pruner refuses other tables.
func (t table) indexed() bool { return t.index == ofSymfony }

func (t table) name() string { return pgx.Identifier{t.contract.Schema, t.contract.Table}.Sanitize() }

// sql fills in {table} and {schema}.
func (t table) sql(statement string) string {
	return strings.NewReplacer("{table}", t.name(), "{schema}", quoted(t.contract.Schema)).Replace(statement)
}

func (t table) String() string {
	kind := t.parts.kind
	if kind != unpartitioned {
		kind = fmt.Sprintf("%s in %d parts", kind, t.parts.count)
		if t.parts.shuffled {
			kind += " with shuffled columns"
		}
	}
	index := "no index on the time"
	if t.index != noIndex {
		index = "time by " + fmt.Sprintf(t.index, "time", "transport")
	}
	return fmt.Sprintf("table %s: transport %s, id %s, time %s, NULLs %v, %s, %s, fillfactor %d, %d deleted before",
		kind, t.transport, t.id, t.time, t.nullable, fmt.Sprintf(t.key, "transport", "id"), index, t.fill, t.garbage)
}

// create returns the statements that make the table.
func (t table) create() []string {
	var null string
	if !t.nullable {
		null = " NOT NULL"
	}
	columns := []string{`"consumer" ` + t.transport + null, `"message_id" ` + t.id + null, `"handled_at" ` + t.time + null}
	columns = append(columns, "dropped integer")
	statements := []string{t.sql("CREATE SCHEMA {schema}")}
	body := " (" + strings.Join(columns, ", ") + ")"
	if t.parts.kind == unpartitioned {
		statements = append(statements, fmt.Sprintf("CREATE TABLE %s%s WITH (fillfactor = %d)", t.name(), body, t.fill))
	} else {
		statements = append(statements, "CREATE TABLE "+t.name()+body+" PARTITION BY "+t.partitionKey())
		statements = append(statements, t.partitions()...)
	}
	statements = append(statements,
		"ALTER TABLE "+t.name()+" DROP COLUMN dropped",
		"ALTER TABLE "+t.name()+" ADD "+fmt.Sprintf(t.key, quoted(dbschema.ColumnTransport), quoted(dbschema.ColumnMessageID)))
	if t.index != noIndex {
		statements = append(statements, "CREATE INDEX ON "+t.name()+" USING "+fmt.Sprintf(t.index,
			quoted(dbschema.ColumnHandledAt), quoted(dbschema.ColumnTransport)))
	}
	return statements
}

func (t table) partitionKey() string {
	return t.sql(map[string]string{
		byTransport:     `LIST ("consumer")`,
		byTransportHash: `LIST ("consumer")`,
		byID:            `RANGE ("message_id")`,
		byIDHash:        `HASH ("message_id")`,
		byBothHash:      `HASH ("consumer", "message_id")`,
	}[t.parts.kind])
}

// partitions returns the statements that create the partitions, with a default partition if
// possible.
func (t table) partitions() []string {
	var statements []string
	for n := range t.parts.count {
		statements = append(statements, t.partition(n)...)
	}
	if t.parts.kind == byIDHash || t.parts.kind == byBothHash {
		return statements
	}
	return append(statements, t.sql("CREATE TABLE {schema}.others PARTITION OF {table} DEFAULT"))
}

func (t table) partition(n int) []string {
	name := t.sql(fmt.Sprintf("{schema}.part%d", n))
	values := t.values(n)
	switch {
	case t.parts.kind == byTransportHash:
		return []string{
			t.sql("CREATE TABLE " + name + " PARTITION OF {table} " + values + ` PARTITION BY HASH ("message_id")`),
			"CREATE TABLE " + name + "a PARTITION OF " + name + " FOR VALUES WITH (MODULUS 2, REMAINDER 0)",
			"CREATE TABLE " + name + "b PARTITION OF " + name + " FOR VALUES WITH (MODULUS 2, REMAINDER 1)",
		}
	case t.parts.shuffled && n%2 == 0:
		// Attach a table whose columns are in another order.
		return []string{
			t.sql("CREATE TABLE " + name + " (LIKE {table} INCLUDING ALL)"),
			t.sql(fmt.Sprintf(`ALTER TABLE %s DROP COLUMN "consumer", ADD "consumer" %s%s`, name, t.transport, t.notNull())),
			t.sql("ALTER TABLE {table} ATTACH PARTITION " + name + " " + values),
		}
	default:
		return []string{t.sql(fmt.Sprintf("CREATE TABLE %s PARTITION OF {table} %s WITH (fillfactor = %d)", name, values, t.fill))}
	}
}

// anyPartition returns the placeholder of a partition, or of the table if it has none.
func (t table) anyPartition(n int) string {
	if t.parts.kind == unpartitioned {
		return "{table}"
	}
	return fmt.Sprintf("{schema}.part%d", n/2%t.parts.count)
}

func (t table) notNull() string {
	if t.nullable {
		return ""
	}
	return " NOT NULL"
}

// values are the bounds of a partition.
func (t table) values(n int) string {
	switch t.parts.kind {
	case byTransport, byTransportHash:
		return fmt.Sprintf("FOR VALUES IN (%s)", literal(transports[n]))
	case byID:
		from, to := strings.Repeat(fmt.Sprint(2*n), 32), strings.Repeat(fmt.Sprint(2*n+2), 32)
		if n == 4 {
			to = strings.Repeat("a", 32)
		}
		return fmt.Sprintf("FOR VALUES FROM ('%s') TO ('%s')", from, to)
	default:
		return fmt.Sprintf("FOR VALUES WITH (MODULUS %d, REMAINDER %d)", t.parts.count, n)
	}
}

func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
