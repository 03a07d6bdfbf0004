package pruner

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/internal/dbschema"
)

// table describes the inbox table as the preflight found it.
type table struct {
	name     string // quoted and schema-qualified
	names    *strings.Replacer
	covered  []string // transports whose records may be deleted
	leases   leasetable.Table
	oid      uint32
	timeType uint32 // OID of the time column's type
	zoneless bool   // the time column has no time zone
	// deletionRefusal is nil if records may be deleted. It does not prevent renewal.
	deletionRefusal error
	// scanProblem says why no scan of this run can be complete, or is empty. Records are still renewed.
	scanProblem string
}

func newTable(c dbschema.Contract, o dbschema.Observed, covered []string) table {
	t := table{
		name:    c.QualifiedTable(),
		names:   c.Names(),
		covered: covered,
		leases:  leasetable.New(c, o),
		oid:     o.OID,
	}
	if missing := dbschema.MissingTimestampIndex(c, o); missing != "" {
		t.deletionRefusal = refuse(dbschema.ReasonTimestampIndexMissing, "%s", missing)
	}
	if extra := dbschema.ExtraColumns(c, o); extra != "" {
		t.deletionRefusal = refuse(dbschema.ReasonExtraColumn, "%s", extra)
	}
	if column, found := o.Column(dbschema.ColumnHandledAt); found {
		t.zoneless = column.WithoutTimeZone()
		t.timeType = column.TypeOID
	}
	return t
}

// sql renders a statement; see dbschema.Contract.Names.
func (t table) sql(statement string) string { return t.names.Replace(statement) }

// value converts a time to a parameter of exactly the column's type. PostgreSQL would convert any
// other type using the session's time zone.
func (t table) value(position time.Time) any {
	if t.zoneless {
		return pgtype.Timestamp{Time: position.UTC(), Valid: true}
	}
	return pgtype.Timestamptz{Time: position, Valid: true}
}

// onlyCovered restricts a predicate to the transports that the run may prune, which excludes lease
// rows. Appending an empty string to the column keeps the planner from searching the unique key by
// transport, which would read far more than the batch's range of times.
func (t table) onlyCovered(where predicate) predicate {
	return where.and(`("consumer" || '') = ANY ($%d::text[])`, t.covered)
}

// errTableChanged ends a run whose preflight no longer describes the table.
var errTableChanged = &stopped{reason: ReasonTableChanged}

// tableUnchangedSQL is true while the name still refers to the table that the preflight checked and
// the time column has the same type. Its parameter is table.identity. The statement's own table lock
// keeps the result valid until commit.
const tableUnchangedSQL = `EXISTS (
	SELECT FROM pg_attribute, (
		SELECT v[1] AS name, v[2]::oid AS root, v[3] AS time_name, v[4]::oid AS time_type
		FROM (SELECT $%d::text[] AS v) AS identity) AS expected
	WHERE attrelid = root AND attrelid = to_regclass(name)
		AND attname = time_name AND atttypid = time_type)`

// identity returns the parameter of tableUnchangedSQL.
func (t table) identity() []string {
	return []string{t.name, fmt.Sprint(t.oid), dbschema.ColumnHandledAt, fmt.Sprint(t.timeType)}
}

// checkUnchanged returns errTableChanged if the table has changed since the preflight.
func (s *session) checkUnchanged(ctx context.Context, t table) error {
	var same bool
	err := s.read(ctx, &same, "SELECT "+fmt.Sprintf(tableUnchangedSQL, 1), t.identity())
	if err == nil && !same {
		return errTableChanged
	}
	return err
}
