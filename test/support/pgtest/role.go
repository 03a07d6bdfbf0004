package pgtest

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

// RolePassword is the password of every role that NewRole creates. It must never appear in output.
const RolePassword = "hunter2"

// Role is a database role that belongs to one test.
type Role struct {
	// Name has a random suffix, because roles are shared by all databases of a server.
	Name string
	// URL connects to the test's database as this role.
	URL string
}

// NewRole creates a login role without privileges, then runs the statements at the superuser URL
// with {role} replaced by the role's name. The role and its objects are dropped at the end of the
// test.
func NewRole(t testing.TB, superuser string, statements ...string) Role {
	t.Helper()
	return NewRoleNamed(t, superuser, "r_", statements...)
}

// NewRoleNamed is like NewRole, but the name starts with prefix and may therefore need quoting.
func NewRoleNamed(t testing.TB, superuser, prefix string, statements ...string) Role {
	t.Helper()
	role := Role{Name: prefix + strings.ToLower(rand.Text()[:10])}
	role.URL = As(t, superuser, role.Name, RolePassword)
	quoted := pgx.Identifier{role.Name}.Sanitize()
	conn := Connect(t, superuser)
	defer func() { _ = conn.Close(t.Context()) }() // Some tests count sessions.
	Execute(t, conn, "CREATE ROLE "+quoted+" LOGIN PASSWORD '"+scramSecret(RolePassword)+"'")
	t.Cleanup(func() { ExecuteAt(t, superuser, "DROP OWNED BY "+quoted+" CASCADE", "DROP ROLE "+quoted) })
	for _, statement := range statements {
		Execute(t, conn, role.In(statement))
	}
	return role
}

// In returns text with each {role} replaced by the role's name.
func (r Role) In(text string) string { return strings.ReplaceAll(text, "{role}", r.Name) }
