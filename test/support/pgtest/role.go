package pgtest

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

// RolePassword is the password of every role of NewRole: no message may show it.
const RolePassword = "hunter2"

// Role is a role of one test.
type Role struct {
	// Name belongs to the whole server, so no two tests share one.
	Name string
	// URL connects to the database that the role was made for.
	URL string
}

// NewRole makes a role that may log in and nothing more, and runs the statements in the database of the superuser's
// URL; {role} in them is its name, which needs no quotes. At the end of the test it is dropped, with all that it owns.
func NewRole(t testing.TB, superuser string, statements ...string) Role {
	t.Helper()
	return NewRoleNamed(t, superuser, "r_", statements...)
}

// NewRoleNamed is like NewRole, with a name that begins so and may need quotes.
func NewRoleNamed(t testing.TB, superuser, prefix string, statements ...string) Role {
	t.Helper()
	role := Role{Name: prefix + strings.ToLower(rand.Text()[:10])}
	role.URL = As(t, superuser, role.Name, RolePassword)
	quoted := pgx.Identifier{role.Name}.Sanitize()
	ExecuteAt(t, superuser, "CREATE ROLE "+quoted+" LOGIN PASSWORD '"+RolePassword+"'")
	t.Cleanup(func() { ExecuteAt(t, superuser, "DROP OWNED BY "+quoted+" CASCADE", "DROP ROLE "+quoted) })
	for _, statement := range statements {
		ExecuteAt(t, superuser, role.In(statement))
	}
	return role
}

// In is the text with the role's name for each {role}.
func (r Role) In(text string) string { return strings.ReplaceAll(text, "{role}", r.Name) }
