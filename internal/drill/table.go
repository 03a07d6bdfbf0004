package drill

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
)

// The message ids of a drill are always the same, so that the records of a killed drill are found
// through the unique key, however large the table is. They have 32 hexadecimal digits, which fit
// every type that the contract allows.
var (
	proofID       = messageID("proof")
	effectID      = messageID("effect")
	allMessageIDs = []string{proofID, effectID}
)

func messageID(purpose string) string {
	sum := sha256.Sum256([]byte(TransportName + "/" + purpose))
	return hex.EncodeToString(sum[:16])
}

// timeTolerance is how far the time of a record may be from the clock: a column without
// fractions of a second rounds.
const timeTolerance = "interval '3 seconds'"

// table has the statements for the inbox table. Parameters are $1 the transport, $2 the
// message id or ids, and, where the time column has no zone, $3 the zone.
type table struct {
	oid    uint32
	name   string // quoted and qualified
	insert string
	gc     string // Symfony's garbage collection, limited to one id so that it never scans the table
	count  string
	time   string // whether the time of a record is that of its transaction, the time, and the clock
	remove string
	zone   []any
}

func newTable(c dbschema.Contract, o dbschema.Observed) table {
	t := table{oid: o.OID, name: pgx.Identifier{c.Schema, c.Table}.Sanitize()}
	clock, began := "clock_timestamp()", "transaction_timestamp()"
	if column, found := o.Column(c.ProcessedAt); found && column.WithoutTimeZone() {
		clock, began = clock+" AT TIME ZONE $3::text", began+" AT TIME ZONE $3::text"
		t.zone = []any{c.TimeZone}
		if c.TimeZone == "" {
			t.zone = []any{"UTC"}
		}
	}
	fill := strings.NewReplacer(
		"{table}", t.name, "{clock}", clock, "{began}", began, "{tolerance}", timeTolerance,
		"{transport}", quote(c.Transport), "{id}", quote(c.MessageID), "{time}", quote(c.ProcessedAt),
		"{transportType}", o.ParameterType(c.Transport), "{idType}", o.ParameterType(c.MessageID),
	)
	t.insert = fill.Replace(`INSERT INTO {table} ({transport}, {id}, {time}) VALUES ($1::{transportType}, $2::{idType}, {clock})`)
	t.gc = fill.Replace(`DELETE FROM {table}
		WHERE {transport} = $1::{transportType} AND {id} = $2::{idType} AND {time} < {clock} - interval '7 days'`)
	condition := fill.Replace(` FROM {table} WHERE {transport} = $1::{transportType} AND {id} = ANY ($2::{idType}[])`)
	// Compared in the column's type: when clocks are put back, a time without zone means two moments.
	t.time = fill.Replace(`SELECT coalesce(record.{time} BETWEEN least(clocks.began, clocks.now) - {tolerance} AND greatest(clocks.began, clocks.now) + {tolerance}, false),
			coalesce(record.{time}::text, 'NULL'), clocks.now::text
		FROM {table} AS record, (SELECT {began} AS began, {clock} AS now) AS clocks
		WHERE record.{transport} = $1::{transportType} AND record.{id} = $2::{idType}`)
	t.count, t.remove = "SELECT count(*)"+condition, "DELETE"+condition
	return t
}

// arguments of an insert.
func (t table) arguments(id string) []any {
	return append([]any{TransportName, id}, t.zone...)
}

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }
