//go:build integration

package dbschema

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// connectAs connects as a new role.
func connectAs(t *testing.T, role pgtest.Role) *testDatabase {
	t.Helper()
	return &testDatabase{Conn: pgtest.Connect(t, role.URL), t: t, url: role.URL}
}

// followAdvice runs the statements that a permission error suggests.
func (db *testDatabase) followAdvice(err error) {
	db.t.Helper()
	assertFailure(db.t, err, errclass.WaitingOnUser, errclass.ReasonPermissionDenied, "Run: GRANT")
	_, statements, _ := strings.Cut(Classify(err).Message, "Run: ")
	db.run(statements)
}

func TestApply_SucceedsAfterSuggestedGrant(t *testing.T) {
	t.Parallel()
	superuser := newDatabase(t, "REVOKE ALL ON SCHEMA public FROM PUBLIC")
	db := connectAs(t, pgtest.NewRoleNamed(t, superuser.url, "some role "))
	_, err := db.apply(defaultContract, ApplyOptions{})
	superuser.followAdvice(err)
	db.mustApply(defaultContract)
}

func TestApply_NamesOwnerOfTable(t *testing.T) {
	t.Parallel()
	role := pgtest.NewRole(t, newDatabase(t, symfony.InboxTable).url, "GRANT CREATE ON SCHEMA public TO {role}")
	_, err := connectAs(t, role).apply(defaultContract, ApplyOptions{})
	assertFailure(t, err, errclass.WaitingOnUser, errclass.ReasonPermissionDenied, `owner "postgres"`, "migrationSecretRef")
}

// Vault creates a login role per lease, and drops it when the lease ends.
func TestApply_TableOutlivesLeasedRole(t *testing.T) {
	t.Parallel()
	superuser := newDatabase(t, "GRANT CREATE ON SCHEMA public TO PUBLIC")
	c := defaultContract
	c.Owner = pgtest.NewRole(t, superuser.url).Name
	leased := pgtest.NewRole(t, superuser.url)
	_, err := connectAs(t, leased).apply(c, ApplyOptions{})
	assertFailure(t, err, errclass.WaitingOnUser, errclass.ReasonPermissionDenied, "spec.table.owner")
	assertReasons(t, superuser.compare(c), ReasonTableMissing)

	superuser.run("GRANT " + c.Owner + " TO " + leased.Name)
	connectAs(t, leased).mustApply(c)
	superuser.run("DROP OWNED BY " + leased.Name)
	connectAs(t, pgtest.NewRole(t, superuser.url, "GRANT "+c.Owner+" TO {role}")).run(oneRecord)
}

func TestRequirePrivileges_SuggestsGrantThatLetsWorkersRun(t *testing.T) {
	t.Parallel()
	superuser := newDatabase(t, symfony.InboxTable, "REVOKE ALL ON SCHEMA public FROM PUBLIC")
	worker := connectAs(t, pgtest.NewRole(t, superuser.url))
	superuser.followAdvice(RequirePrivileges(t.Context(), worker, defaultContract, WorkerPrivileges()...))
	must.Succeed(t, RequirePrivileges(t.Context(), worker, defaultContract, WorkerPrivileges()...))
	worker.run(oneRecord, "DELETE FROM messenger_inbox WHERE consumer = 'orders' AND handled_at < now()")
}

func TestInspect_NeedsSelectToCountDuplicates(t *testing.T) {
	t.Parallel()
	db := connectAs(t, pgtest.NewRole(t, newDatabase(t, keylessTable).url))
	_, err := Inspect(t.Context(), db, defaultContract)
	assertCode(t, err, "42501")
}
