package drill

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
)

// Message IDs are fixed, so that a killed drill's records can be found through the unique key in a
// table of any size. Their 32 hexadecimal digits fit every supported column type.
var (
	recordID      = messageID("record")
	effectID      = messageID("effect")
	allMessageIDs = []string{recordID, effectID}
)

func messageID(purpose string) string {
	sum := sha256.Sum256([]byte(reserved.Drill + "/" + purpose))
	return hex.EncodeToString(sum[:16])
}

// timeTolerance is the allowed difference between a record's timestamp and the clock. It covers
// columns that round to whole seconds.
const timeTolerance = "interval '3 seconds'"

// table has the statements for the inbox table. Parameters are $1 the transport and $2 the
// message id or ids.
type table struct {
	oid    uint32
	name   string // quoted and qualified
	insert string
	gc     string // Symfony's garbage collection, limited to one id so that it never scans the table
	count  string
	time   string // returns whether the timestamp is within tolerance, the timestamp, and the clock
	remove string
}

func newTable(c dbschema.Contract, o dbschema.Observed) table {
	t := table{oid: o.OID, name: c.QualifiedTable()}
	const (
		clock = "clock_timestamp() AT TIME ZONE 'UTC'"
		began = "transaction_timestamp() AT TIME ZONE 'UTC'"
	)
	clocks := strings.NewReplacer("{clock}", clock, "{began}", began, "{tolerance}", timeTolerance)
	names := c.Names()
	fill := func(statement string) string { return names.Replace(clocks.Replace(statement)) }
	t.insert = fill(`INSERT INTO {table} ("consumer", "message_id", "handled_at") VALUES ($1::text, $2::text, {clock})`)
	t.gc = fill(`DELETE FROM {table}
		WHERE "consumer" = $1::text AND "message_id" = $2::text AND "handled_at" < {clock} - interval '7 days'`)
	condition := fill(` FROM {table} WHERE "consumer" = $1::text AND "message_id" = ANY ($2::text[])`)
	t.time = fill(`SELECT coalesce(record."handled_at" BETWEEN least(clocks.began, clocks.now) - {tolerance}
				AND greatest(clocks.began, clocks.now) + {tolerance}, false),
			coalesce(record."handled_at"::text, 'NULL'), clocks.now::text
		FROM {table} AS record, (SELECT {began} AS began, {clock} AS now) AS clocks
		WHERE record."consumer" = $1::text AND record."message_id" = $2::text`)
	t.count = "SELECT count(*)" + condition
	t.remove = "DELETE" + condition
	return t
}

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }
