package dbschema

import (
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// Kind is the kind of object that has the table's name.
type Kind string

// The kinds that can hold an inbox. inspect.sql names the others.
const (
	KindTable       Kind = "table"
	KindPartitioned Kind = "partitioned table"
)

// Persistence reports whether the table's rows survive a crash.
type Persistence string

// Persistences of a relation.
const (
	Permanent Persistence = "permanent"
	Unlogged  Persistence = "unlogged"
	Temporary Persistence = "temporary"
)

// Observed is a snapshot of the table's catalog entries.
type Observed struct {
	// Database is the name of the database that was inspected.
	Database string `json:"database"`
	// SchemaExists reports whether the contract's schema exists.
	SchemaExists bool `json:"schemaExists"`
	// Exists reports whether any relation or type has the table's name.
	Exists bool `json:"exists"`
	// OID of the relation; 0 when there is none.
	OID uint32 `json:"oid"`
	// ResolvedTable is the table that the unqualified name resolves to through the connection's
	// search_path. It is empty unless that is a different table.
	ResolvedTable string `json:"resolvedTable"`
	// Kind of the relation.
	Kind Kind `json:"kind"`
	// Persistence of the relation.
	Persistence Persistence `json:"persistence"`
	// RowSecurity reports whether the connection's role sees all rows.
	RowSecurity RowSecurity `json:"rowSecurity"`
	// Columns in the table's order.
	Columns []Column `json:"columns"`
	// Indexes are the table's indexes, sorted by name.
	Indexes []Index `json:"indexes"`
	// Triggers are the enabled triggers, by name, except PostgreSQL's internal ones.
	Triggers []string `json:"triggers"`
	// Rules are the enabled rewrite rules, by name.
	Rules []string `json:"rules"`
	// ReplacingRules are the enabled DO INSTEAD rules on INSERT or DELETE.
	ReplacingRules []ReplacingRule `json:"replacingRules"`
	// NoReplicaIdentity names the table or a partition if its deletes are published without a replica identity.
	NoReplicaIdentity string `json:"noReplicaIdentity"`
	// ReferencedBy are the foreign keys of other tables that point here, as
	// "constraint of table".
	ReferencedBy []string `json:"referencedBy"`
	// Bytes is the size of the table with its indexes and partitions. While a session holds or
	// waits for an exclusive lock, it is the size at the last vacuum.
	Bytes int64 `json:"bytes"`
	// Duplicates is set only when a table with the three columns lacks the unique key.
	Duplicates *DuplicateCount `json:"-"`
}

// RowSecurity is row-level security as it applies to one role.
type RowSecurity struct {
	// Active reports that policies may hide rows from the role. They do not apply to a
	// superuser, to a role with BYPASSRLS, and to the owner unless they are forced.
	Active bool `json:"active"`
	// Role of the connection.
	Role string `json:"role"`
	// Owner reports whether the role owns the table or inherits from its owner.
	Owner bool `json:"owner"`
}

// Column is one column of the table.
type Column struct {
	// Name of the column.
	Name string `json:"name"`
	// Type as PostgreSQL formats it, for example character varying(190).
	Type string `json:"type"`
	// TypeOID is the type's oid, without its modifier.
	TypeOID uint32 `json:"typeOID"`
	// MaxLength in characters of a varchar(n); 0 when it has none.
	MaxLength int `json:"maxLength"`
	// Nullable columns accept NULL.
	Nullable bool `json:"nullable"`
	// HasDefault is true for a column or domain default, an identity, or a generated column.
	HasDefault bool `json:"hasDefault"`
	// Generated columns take no value from an INSERT: GENERATED ALWAYS, as an expression
	// or as an identity.
	Generated bool `json:"generated"`
	// NondeterministicCollation reports that the column's collation treats some different strings as
	// equal, for example texts in upper and lower case.
	NondeterministicCollation bool `json:"nondeterministicCollation"`
}

// WithoutTimeZone reports whether the column's type is timestamp without time zone.
func (col Column) WithoutTimeZone() bool {
	return col.TypeOID == pgtype.TimestampOID
}

func (col Column) isTimestamp() bool {
	return col.TypeOID == pgtype.TimestampOID || col.TypeOID == pgtype.TimestamptzOID
}

// ReplacingRule is a conditional or unconditional DO INSTEAD rule.
type ReplacingRule struct {
	// Name of the rule.
	Name string `json:"name"`
	// Statement that it replaces: INSERT or DELETE.
	Statement string `json:"statement"`
}

// Index is one index of the table.
type Index struct {
	// Name of the index.
	Name string `json:"name"`
	// Method is its access method, for example btree.
	Method string `json:"method"`
	// Columns are the key columns in order. An empty string stands for an expression.
	Columns []string `json:"columns"`
	// Opposed reports whether the first two columns are sorted in opposite directions.
	Opposed bool `json:"opposed"`
	// Unique index.
	Unique bool `json:"unique"`
	// ExclusionOperators has one operator per column, such as = or &&, if the index backs an
	// exclusion constraint.
	ExclusionOperators []string `json:"exclusionOperators"`
	// Valid reports whether queries can use the index. It is false after an interrupted build.
	Valid bool `json:"valid"`
	// Ready indexes are kept up to date by writers.
	Ready bool `json:"ready"`
	// Immediate is false when a deferrable constraint owns the index.
	Immediate bool `json:"immediate"`
	// Partial indexes have a WHERE clause.
	Partial bool `json:"partial"`
	// NullsNotDistinct unique indexes refuse a second NULL (PostgreSQL 15).
	NullsNotDistinct bool `json:"nullsNotDistinct"`
	// NondeterministicCollation as in Column, for the collations of the key.
	NondeterministicCollation bool `json:"nondeterministicCollation"`
	// BeingBuilt reports that a session is building this index now.
	BeingBuilt bool `json:"beingBuilt"`
}

// DuplicateCount counts the records that a unique key would refuse.
type DuplicateCount struct {
	// Groups is the number of pairs (transport, message id) with more than one record.
	Groups int64
	// Rows is the number of records in those groups.
	Rows int64
	// TimedOut reports that the count timed out, so both numbers are unknown.
	TimedOut bool
}

// Column looks up a column by its exact name.
func (o Observed) Column(name string) (Column, bool) {
	for _, col := range o.Columns {
		if col.Name == name {
			return col, true
		}
	}
	return Column{}, false
}

// UniqueKey returns the index that prevents duplicate records: unique, valid, not partial, not
// deferrable, and on exactly the transport and message id in that order.
func (o Observed) UniqueKey() (Index, bool) {
	return o.findIndex(isUniqueKey)
}

// TransportIndex returns a valid, non-partial btree that starts with the transport and the time,
// like the index that Symfony creates.
func (o Observed) TransportIndex() (Index, bool) { return o.findIndex(servesPruning) }

func (o Observed) findIndex(match func(Index) bool) (Index, bool) {
	if i := slices.IndexFunc(o.Indexes, match); i >= 0 {
		return o.Indexes[i], true
	}
	return Index{}, false
}
