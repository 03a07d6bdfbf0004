package dbschema

import (
	"context"
	"fmt"
	"strings"
)

// roleAccess describes a role's schema privileges and its relationship to the table's owner.
type roleAccess struct {
	role, owner         string
	usage, create, owns bool
	// member reports that the role is a member of the owner but may not inherit its privileges.
	member bool
	// privileged reports that the owner has, or can get by membership, privileges beyond the table.
	privileged bool
	superuser  bool // the owner itself is a superuser
	// noInherit are the roles between this one and the owner, including this one, that do not
	// inherit privileges. Before PostgreSQL 16, one such role on the way prevents inheritance.
	noInherit  []string
	versionNum int
}

// roleAccessSQL reads a roleAccess for schema $1 and table $2.
const roleAccessSQL = `SELECT current_user, has_schema_privilege(n.oid, 'USAGE'), has_schema_privilege(n.oid, 'CREATE'),
		coalesce(pg_get_userbyid(t.relowner), ''), coalesce(pg_has_role(t.relowner, 'USAGE'), true),
			coalesce(pg_has_role(t.relowner, 'MEMBER'), true),
		EXISTS (SELECT FROM pg_catalog.pg_roles p WHERE pg_has_role(t.relowner, p.oid, 'MEMBER')
			AND p.rolname <> 'pg_database_owner'
			AND (p.rolsuper OR p.rolcreaterole OR p.rolcreatedb OR p.rolbypassrls OR p.rolreplication
				OR p.rolname LIKE 'pg\_%')),
		current_setting('server_version_num')::int,
			coalesce((SELECT rolsuper FROM pg_catalog.pg_roles WHERE oid = t.relowner), false),
		ARRAY(SELECT r.rolname::text FROM pg_catalog.pg_roles r WHERE NOT r.rolinherit AND r.oid <> t.relowner
			AND pg_has_role(r.oid, 'MEMBER') AND pg_has_role(r.oid, t.relowner, 'MEMBER')
				ORDER BY r.rolname <> current_user, r.rolname)
		FROM pg_catalog.pg_namespace n LEFT JOIN pg_catalog.pg_class t ON t.relnamespace = n.oid AND t.relname = $2::name
		WHERE n.nspname = $1::name`

// requirePrivileges returns a *PrivilegeError if the role cannot apply a plan. Creating a table or
// an index requires CREATE on the schema, and an index also requires ownership of the table.
func requirePrivileges(ctx context.Context, q Querier, c Contract) error {
	var h roleAccess
	err := q.QueryRow(ctx, roleAccessSQL, c.Schema, c.Table).Scan(&h.role, &h.usage, &h.create, &h.owner, &h.owns,
		&h.member, &h.privileged, &h.versionNum, &h.superuser, &h.noInherit)
	if err != nil {
		return fmt.Errorf("look up the privileges on schema %s and table %s: %w", quote(c.Schema), c.qualifiedTable(), err)
	}
	lacking := &PrivilegeError{Table: c.qualifiedTable(), Role: h.role}
	var statements []string
	for _, privilege := range []struct {
		name string
		held bool
	}{{"USAGE", h.usage}, {"CREATE", h.create}} {
		if !privilege.held {
			lacking.Missing = append(lacking.Missing, fmt.Sprintf("%s on schema %s", privilege.name, quote(c.Schema)))
			statements = append(statements, fmt.Sprintf("GRANT %s ON SCHEMA %s TO %s;",
				privilege.name, quote(c.Schema), quote(h.role)))
		}
	}
	if !h.owns {
		missing, statement := ownership(h, c.qualifiedTable())
		lacking.Missing = append(lacking.Missing, missing)
		statements = append(statements, statement)
	}
	if len(statements) == 0 {
		return nil
	}
	lacking.SQL = strings.Join(statements, " ")
	return lacking
}

// ownership describes the missing ownership and returns the narrowest statement that provides it.
// It transfers the table instead of granting membership in a privileged owner.
func ownership(h roleAccess, table string) (missing, statement string) {
	missing = fmt.Sprintf("ownership of table %s, which role %s has", table, quote(h.owner))
	const inheritancePerGrant = 160000
	switch {
	case h.member:
		missing += fmt.Sprintf(" (role %s is a member of it that does not inherit its privileges)", quote(h.role))
		switch {
		case h.privileged:
			statement = transferOwnership(h, table)
		case h.versionNum >= inheritancePerGrant:
			statement = fmt.Sprintf("GRANT %s TO %s WITH INHERIT TRUE;", quote(h.owner), quote(h.role))
		default:
			statement = inherit(h)
		}
	case h.privileged:
		statement = transferOwnership(h, table)
	default:
		statement = fmt.Sprintf("GRANT %s TO %s;", quote(h.owner), quote(h.role))
	}
	return missing, statement
}

// transferOwnership returns SQL that makes the role the owner and preserves the previous owner's
// access.
func transferOwnership(h roleAccess, table string) string {
	statement := fmt.Sprintf("ALTER TABLE %s OWNER TO %s;", table, quote(h.role))
	if !h.superuser {
		statement += fmt.Sprintf(" GRANT ALL ON %s TO %s;", table, quote(h.owner))
	}
	return statement
}

func inherit(h roleAccess) string {
	statements := make([]string, 0, len(h.noInherit))
	for _, role := range h.noInherit {
		statements = append(statements, fmt.Sprintf("ALTER ROLE %s INHERIT;", quote(role)))
	}
	return strings.Join(statements, " ")
}
