package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/errclass"
)

// relation is the catalog entry that a name resolves to.
type relation struct {
	oid           uint32
	kind          string // relkind
	partition     bool
	temporary     bool
	schema, table string
	others        []string // schemas with another table of the name
	hidden        bool     // row-level security applies
	role          string
	owner         bool
}

// otherKinds are the relkinds that are not a table, or whose rows are elsewhere.
// https://www.postgresql.org/docs/current/catalog-pg-class.html
var otherKinds = map[string]string{"v": "a view", "m": "a materialized view", "f": "a foreign table"}

// LockTable resolves a table name and returns it quoted and schema-qualified. It locks the table
// against being dropped or renamed until the transaction ends.
//
// It returns an *errclass.Failure if a query might miss rows:
//   - The name is a view, a foreign table, a partition or a temporary table.
//   - Row-level security applies to the role.
//   - The name is unqualified, exists in several schemas, and does not resolve to expectedSchema.
//     The application's search_path may then find another table.
//
// If there is no such table, the error is ErrNotFound.
func LockTable(ctx context.Context, tx pgx.Tx, name pgx.Identifier, expectedSchema string) (string, error) {
	found, err := resolve(ctx, tx, name)
	if err != nil {
		return "", err
	}
	qualified := pgx.Identifier{found.schema, found.table}.Sanitize()
	if refused := found.validate(qualified, len(name) == 1 && found.schema != expectedSchema); refused != nil {
		return "", refused
	}
	if _, err = tx.Exec(ctx, `SELECT FROM `+qualified+` LIMIT 0`); err != nil {
		return "", err
	}
	locked, err := resolve(ctx, tx, pgx.Identifier{found.schema, found.table})
	if err != nil {
		return "", err
	}
	if locked.oid != found.oid {
		return "", fmt.Errorf("table %s was replaced while it was being read; the operation can be retried", qualified)
	}
	return qualified, nil
}

const resolveSQL = `SELECT c.oid::bigint, c.relkind::text, c.relispartition, c.relpersistence = 't',
		n.nspname::text, c.relname::text,
		ARRAY(SELECT quote_ident(o.nspname) FROM pg_catalog.pg_class t
			JOIN pg_catalog.pg_namespace o ON o.oid = t.relnamespace
			WHERE t.relname = c.relname AND t.oid <> c.oid AND t.relkind IN ('r', 'p')
				AND NOT t.relispartition AND t.relpersistence <> 't' ORDER BY 1),
		row_security_active(c.oid), quote_ident(current_user), pg_has_role(c.relowner, 'USAGE')
	FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
	WHERE c.oid = to_regclass($1::text)`

func resolve(ctx context.Context, tx pgx.Tx, name pgx.Identifier) (r relation, err error) {
	err = tx.QueryRow(ctx, resolveSQL, name.Sanitize()).
		Scan(&r.oid, &r.kind, &r.partition, &r.temporary, &r.schema, &r.table, &r.others, &r.hidden, &r.role, &r.owner)
	if errors.Is(err, pgx.ErrNoRows) {
		return r, fmt.Errorf("table %s %w", name.Sanitize(), ErrNotFound)
	}
	return r, err
}

// validate returns an *errclass.Failure if querying the relation might not return all rows.
func (r relation) validate(qualified string, mustBeUnique bool) error {
	switch {
	case r.kind != "r" && r.kind != "p":
		return new(waitingOnUser(errclass.ReasonSchemaMismatch,
			fmt.Sprintf("%s is %s, which may not show all rows: name the table behind it, with its schema", qualified,
				cmp.Or(otherKinds[r.kind], "not a table"))))
	case r.partition:
		return new(waitingOnUser(errclass.ReasonSchemaMismatch,
			qualified+" is one partition, which does not have all rows: name the partitioned table, with its schema"))
	case r.temporary:
		return new(waitingOnUser(errclass.ReasonSchemaMismatch,
			qualified+" is a temporary table of this session: name the real one, with its schema"))
	case mustBeUnique && len(r.others) > 0:
		return new(waitingOnUser(errclass.ReasonAmbiguousTable,
			fmt.Sprintf("the name resolves to %s here, but other schemas (%s) also have a table with this name, "+
				"and the application may use one of those: name the table with its schema, or rename the other if it is a copy",
				qualified, strings.Join(r.others, ", "))))
	case r.hidden:
		return new(waitingOnUser(errclass.ReasonRowLevelSecurity,
			fmt.Sprintf("row-level security of %s applies to the role %s, so the role may not see every row: %s",
				qualified, r.role, RowSecurityAdvice(r.role, qualified, r.owner))))
	}
	return nil
}

// ErrNotFound means that a schema or a table does not exist.
var ErrNotFound = errors.New("does not exist")

const missingPrivilegesSQL = `SELECT has_schema_privilege(n.oid, 'USAGE'), c.oid IS NOT NULL,
		ARRAY(SELECT privilege FROM unnest($3::text[]) WITH ORDINALITY AS w(privilege, position)
			WHERE NOT has_table_privilege(c.oid, privilege) ORDER BY position)
	FROM pg_catalog.pg_namespace n
	LEFT JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = $2 AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
	WHERE n.nspname = $1`

// MissingPrivileges returns which of the wanted privileges on a table (SELECT, INSERT, DELETE,
// ...) the current role lacks, in the given order. USAGE comes first when the role lacks it on
// the schema. A privilege on only some columns counts as missing. If the schema or the table does
// not exist, the error is ErrNotFound.
func MissingPrivileges(ctx context.Context, q Querier, schema, table string, wanted ...string) ([]string, error) {
	var usage, exists bool
	var missing []string
	// The query checks by OID: resolving a name would itself require USAGE.
	err := q.QueryRow(ctx, missingPrivilegesSQL, schema, table, wanted).Scan(&usage, &exists, &missing)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, fmt.Errorf("schema %s %w", pgx.Identifier{schema}.Sanitize(), ErrNotFound)
	case err != nil:
		return nil, err
	case !exists:
		return nil, fmt.Errorf("table %s %w", pgx.Identifier{schema, table}.Sanitize(), ErrNotFound)
	case !usage:
		return append([]string{"USAGE"}, missing...), nil
	}
	return missing, nil
}

// insufficientPrivilege is the SQLSTATE of a missing privilege, and also of a statement that
// row-level security would filter while row_security is off.
const insufficientPrivilege = "42501"

// affectedByPolicy is the text that identifies a row-level security error without a routine name,
// which a pooler may omit.
const affectedByPolicy = "affected by row-level security policy"

// rlsRoutine is the PostgreSQL function that raises the row-level security error
// (src/backend/utils/misc/rls.c).
const rlsRoutine = "check_enable_rls"

// HidesRows reports whether a statement failed because row-level security would have filtered it.
func HidesRows(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) && hidesRows(server)
}

// hidesRows checks the routine first, because the message may be localized.
func hidesRows(e *pgconn.PgError) bool {
	return e.Code == insufficientPrivilege &&
		(e.Routine == rlsRoutine || strings.Contains(e.Message, affectedByPolicy))
}

// RowSecurityAdvice tells the user how to make every row of a table visible to a role. The caller
// must quote both names. owner is true if the role owns the table, in which case policies apply to it
// only because of FORCE ROW LEVEL SECURITY.
//
// A policy does not help, not even USING (true): PostgreSQL refuses as soon as any policy applies
// (https://www.postgresql.org/docs/current/ddl-rowsecurity.html), and a policy can change at any
// time.
func RowSecurityAdvice(role, table string, owner bool) string {
	advice := "as a superuser run ALTER ROLE " + role + " BYPASSRLS"
	if owner {
		return fmt.Sprintf("%s, or as the table's owner ALTER TABLE %s NO FORCE ROW LEVEL SECURITY", advice, table)
	}
	return advice + ", or connect as the table's owner unless row-level security is forced; a policy does not help, " +
		"not even USING (true)"
}
