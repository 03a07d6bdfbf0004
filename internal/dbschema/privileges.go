package dbschema

import (
	"context"
	"fmt"
	"strings"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// schemaAccessSQL returns the current role, whether that role may create objects in the schema $1,
// and the owner of the table $2. The owner is empty if the table does not exist or the current role
// has the owner's privileges.
const schemaAccessSQL = `
	SELECT current_user, has_schema_privilege(n.oid, 'USAGE') AND has_schema_privilege(n.oid, 'CREATE'),
		CASE WHEN NOT pg_has_role(t.relowner, 'USAGE') THEN pg_get_userbyid(t.relowner) ELSE '' END
	FROM pg_catalog.pg_namespace n
	LEFT JOIN pg_catalog.pg_class t ON t.relnamespace = n.oid AND t.relname = $2::name
	WHERE n.nspname = $1::name`

// requireSchemaAccess fails if the role cannot apply a plan.
func requireSchemaAccess(ctx context.Context, q Querier, c Contract) error {
	var role, otherOwner string
	var mayCreate bool
	err := q.QueryRow(ctx, schemaAccessSQL, c.Schema, c.Table).Scan(&role, &mayCreate, &otherOwner)
	switch {
	case err != nil:
		return fmt.Errorf("read the privileges on schema %s: %w", quote(c.Schema), err)
	case otherOwner != "":
		return failf(errclass.WaitingOnUser, errclass.ReasonPermissionDenied,
			"Only its owner %s can add an index to %s. Migrate as that role (in a cluster, with spec.database.migrationSecretRef).",
			quote(otherOwner), c.QualifiedTable())
	case !mayCreate:
		return failf(errclass.WaitingOnUser, errclass.ReasonPermissionDenied,
			"The role %s cannot create objects in schema %s. Run: GRANT USAGE, CREATE ON SCHEMA %[2]s TO %[1]s;",
			quote(role), quote(c.Schema))
	}
	return nil
}

// WorkerPrivileges returns the table privileges that Symfony's inbox needs. Its garbage collection
// runs a DELETE with a WHERE clause, which requires SELECT.
func WorkerPrivileges() []string { return []string{"SELECT", "INSERT", "DELETE"} }

// RenewalPrivileges returns the table privileges without which no record can be renewed.
func RenewalPrivileges() []string { return []string{"SELECT", "UPDATE"} }

// RequirePrivileges fails if the connection's role lacks any of the privileges on the table. The
// error has the GRANT statement, and is postgres.ErrNotFound for a missing table.
func RequirePrivileges(ctx context.Context, q postgres.Querier, c Contract, wanted ...string) error {
	missing, err := postgres.MissingPrivileges(ctx, q, c.Schema, c.Table, wanted...)
	if err != nil || len(missing) == 0 {
		return err
	}
	var role string
	if err = q.QueryRow(ctx, "SELECT current_user").Scan(&role); err != nil {
		return err
	}
	statements := ""
	onTable := missing
	if missing[0] == "USAGE" {
		statements = fmt.Sprintf(" GRANT USAGE ON SCHEMA %s TO %s;", quote(c.Schema), quote(role))
		onTable = missing[1:]
	}
	if len(onTable) > 0 {
		statements += fmt.Sprintf(" GRANT %s ON %s TO %s;", strings.Join(onTable, ", "), c.QualifiedTable(), quote(role))
	}
	return failf(errclass.WaitingOnUser, errclass.ReasonPermissionDenied,
		"The role lacks %s on %s.%s. Run:%s", strings.Join(missing, ", "), c.Schema, c.Table, statements)
}
