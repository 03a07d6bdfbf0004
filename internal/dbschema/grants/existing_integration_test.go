//go:build integration

package grants

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// run runs the script and returns its warnings.
func (f *fixture) run(t *testing.T, target string) string {
	t.Helper()
	config := must.Get(pgx.ParseConfig(target)).Or(t)
	var warnings []string
	config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) { warnings = append(warnings, notice.Message) }
	connection := must.Get(pgx.ConnectConfig(t.Context(), config)).Or(t)
	defer func() { _ = connection.Close(context.Background()) }()
	pgtest.Execute(t, connection, SQL(f.inbox, roles))
	return strings.Join(warnings, "\n")
}

// migrateAsApplication creates Symfony's table under a new owner and returns the owner's name.
func (f *fixture) migrateAsApplication(t *testing.T) string {
	t.Helper()
	owner := pgtest.NewRole(t, f.server.URL(f.name))
	f.exec(t, symfony.InboxTable, "ALTER TABLE messenger_inbox OWNER TO "+owner.Name)
	return owner.Name
}

const observing = fullSpec + "\n  schema: {policy: Observe}"

func TestSQL_WarnsAboutMissingTableUnderObserve(t *testing.T) {
	f := newFixture(t, pgtest.Shared(t), observing)
	must.Say(t, f.run(t, f.server.URL(f.name)), "does not exist yet", "run the application's migrations, and then this script again")
	f.migrateAsApplication(t)
	must.Equal(t, f.run(t, f.server.URL(f.name)), "", "warnings once the table is there")
	must.Equal(t, f.failures(t), "", "failures")
}

func TestSQL_GrantsAccessToTableOfOtherOwner(t *testing.T) {
	for name, spec := range map[string]string{"three roles": fullSpec, "one role": singleRoleSpec} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, pgtest.Shared(t), spec)
			owner := f.migrateAsApplication(t)
			must.Say(t, f.run(t, f.server.URL(f.name)), `"public"."messenger_inbox" belongs to `+owner, "set spec.schema.policy to Observe")
			must.Say(t, f.migrate(t), "ownership of table", `GRANT "`+owner+`" TO "`+migrator(&f.inbox.Spec, roles)+`";`)
			must.Equal(t, f.observe(t)+f.drill(t)+f.prune(t)+f.publishLease(t), "", "failures of operations that need no ownership")
		})
	}
}

// Default privileges cover every table that a role creates, so they could expose application
// tables.
func TestSQL_GrantsNothingOnApplicationTables(t *testing.T) {
	for name, application := range map[string]string{
		"it has tables":     "ALTER TABLE messenger_messages OWNER TO ",
		"it has the schema": "ALTER SCHEMA public OWNER TO ",
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, pgtest.Shared(t), fullSpec)
			f.exec(t, application+quote(roles.Migrate))
			must.Say(t, f.run(t, f.server.URL(f.name)), `"public"."messenger_inbox" does not exist yet`,
				"run this script again after the operator creates the table")
			must.Equal(t, f.migrate(t), "", "migration failures")
			must.Equal(t, f.run(t, f.server.URL(f.name)), "", "warnings once the table is there")
			must.Equal(t, f.failures(t), "", "failures")
			pgtest.ExecuteAt(t, f.server.URLFor(roles.Migrate, password, f.name), "CREATE TABLE payments (id int)")
			for _, role := range []string{roles.Observe, roles.Prune, roles.Handlers} {
				if pgtest.ValueAt[bool](t, f.server.URL(f.name),
					"SELECT has_table_privilege($1::text, 'payments', 'SELECT, INSERT, DELETE')", role) {
					t.Errorf("%s has privileges on payments", role)
				}
			}
		})
	}
}

// In production, the script is rarely run by a superuser.
func TestSQL_RunsAsDatabaseOwner(t *testing.T) {
	f := newFixture(t, pgtest.Shared(t), fullSpec)
	owner := pgtest.NewRole(t, f.server.URL(f.name), "ALTER ROLE {role} CREATEROLE",
		"ALTER SCHEMA public OWNER TO {role}", "ALTER TABLE messenger_messages OWNER TO {role}")
	f.exec(t, "ALTER DATABASE "+quote(f.name)+" OWNER TO "+owner.Name, "DROP ROLE "+quote(roles.Migrate))
	// since PostgreSQL 16, only a role's creator can grant it
	pgtest.ExecuteAt(t, owner.URL, fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", quote(roles.Migrate), password))
	t.Cleanup(func() { f.exec(t, "ALTER DATABASE "+quote(f.name)+" OWNER TO postgres") })
	for line := range strings.Lines(SQL(f.inbox, roles)) {
		if statement, first := strings.CutPrefix(line, "-- GRANT "); first {
			pgtest.ExecuteAt(t, owner.URL, "GRANT "+statement)
		}
	}
	must.Equal(t, f.run(t, owner.URL), "", "warnings")
	must.Equal(t, f.failures(t), "", "failures")
}
