//go:build integration

package postgres_test

import (
	"errors"
	"testing"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestReadFacts_UnprivilegedRole(t *testing.T) {
	role := pgtest.NewRole(t, pgtest.Shared(t).NewDatabase(t),
		"REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC")
	facts, err := postgres.ReadFacts(t.Context(), connect.Open(t, role.URL))
	if err != nil || facts.SystemIdentifier != "" || facts.User != role.Name {
		t.Errorf("got %+v, %v", facts, err)
	}
}

func TestMissingPrivileges_FollowsGrants(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	owner := connect.Open(t, url)
	role := pgtest.NewRole(t, url, `CREATE SCHEMA "odd.""schema"`, `CREATE TABLE "odd.""schema"."in box" (id int)`,
		`GRANT SELECT ON "odd.""schema"."in box" TO {role}`)
	pruner := connect.Open(t, role.URL)
	missing := func(q postgres.Querier, wanted ...string) []string {
		t.Helper()
		return must.Get(postgres.MissingPrivileges(t.Context(), q, `odd."schema`, "in box", wanted...)).Or(t)
	}
	must.EqualList(t, missing(pruner, "INSERT", "SELECT", "DELETE"), []string{"USAGE", "INSERT", "DELETE"}, "without USAGE")
	pgtest.Execute(t, owner, role.In(`GRANT USAGE ON SCHEMA "odd.""schema" TO {role}`))
	must.EqualList(t, missing(pruner, "SELECT", "DELETE"), []string{"DELETE"}, "with USAGE")
	pgtest.Execute(t, owner, role.In(`GRANT DELETE ON "odd.""schema"."in box" TO {role}`))
	if got := missing(pruner, "SELECT", "DELETE"); len(got) != 0 {
		t.Errorf("missing %v after granting all privileges", got)
	}
	if got := missing(pruner); len(got) != 0 {
		t.Errorf("missing %v although no privilege was requested", got)
	}
	for _, names := range [][2]string{{"no_such", "in box"}, {`odd."schema`, "no_such"}} {
		if _, err := postgres.MissingPrivileges(t.Context(), pruner, names[0], names[1], "SELECT"); !errors.Is(err,
			postgres.ErrNotFound) {
			t.Errorf("%v: got %v", names, err)
		}
	}
}
