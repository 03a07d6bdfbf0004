//go:build integration

package dbschema

import (
	"errors"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// connectAs connects as a new role.
func connectAs(t *testing.T, role pgtest.Role) *testDatabase {
	t.Helper()
	return &testDatabase{Conn: pgtest.Connect(t, role.URL), t: t, url: role.URL}
}

func TestApply_ReportsMissingPrivileges(t *testing.T) {
	// From PostgreSQL 16 on, each membership has its own inheritance, and the role's is only the
	// default for new ones.
	inherit := func(owner, before16 string) string {
		if pgtest.MajorVersion(t) < 16 {
			return before16
		}
		return `GRANT "` + owner + `" TO "{role}" WITH INHERIT TRUE;`
	}
	for _, test := range []struct {
		name       string
		statements []string
		missing    []string
		grant      string
	}{
		{"nothing granted", []string{"REVOKE ALL ON SCHEMA public FROM PUBLIC"},
			[]string{`USAGE on schema "public"`, `CREATE on schema "public"`},
			`GRANT USAGE ON SCHEMA "public" TO "{role}"; GRANT CREATE ON SCHEMA "public" TO "{role}";`},
		{"no CREATE", nil, []string{`CREATE on schema "public"`}, `GRANT CREATE ON SCHEMA "public" TO "{role}";`},
		{"table of another role", []string{symfony.InboxTable, "GRANT CREATE ON SCHEMA public TO PUBLIC"},
			[]string{`ownership of table "public"."messenger_inbox", which role "postgres" has`},
			`ALTER TABLE "public"."messenger_inbox" OWNER TO "{role}";`},
		{"table of a role that may make roles", []string{symfony.InboxTable, "GRANT CREATE ON SCHEMA public TO PUBLIC",
			"CREATE ROLE maker CREATEROLE", "ALTER TABLE messenger_inbox OWNER TO maker"},
			[]string{`ownership of table "public"."messenger_inbox", which role "maker" has`},
			`ALTER TABLE "public"."messenger_inbox" OWNER TO "{role}"; GRANT ALL ON "public"."messenger_inbox" TO "maker";`},
		{"table of a member of a predefined role",
			[]string{symfony.InboxTable, "GRANT CREATE ON SCHEMA public TO PUBLIC",
				"CREATE ROLE reader IN ROLE pg_read_all_data", "ALTER TABLE messenger_inbox OWNER TO reader"},
			[]string{`ownership of table "public"."messenger_inbox", which role "reader" has`},
			`ALTER TABLE "public"."messenger_inbox" OWNER TO "{role}"; GRANT ALL ON "public"."messenger_inbox" TO "reader";`},
		{"table of an ordinary role", []string{symfony.InboxTable, "GRANT CREATE ON SCHEMA public TO PUBLIC",
			"CREATE ROLE shop", "ALTER TABLE messenger_inbox OWNER TO shop"},
			[]string{`ownership of table "public"."messenger_inbox", which role "shop" has`}, `GRANT "shop" TO "{role}";`},
		{"member by a role that does not inherit",
			[]string{symfony.InboxTable, "GRANT CREATE ON SCHEMA public TO PUBLIC", "CREATE ROLE platoon",
				"CREATE ROLE between NOINHERIT IN ROLE platoon",
				"ALTER TABLE messenger_inbox OWNER TO platoon", `GRANT between TO "{role}"`},
			[]string{`ownership of table "public"."messenger_inbox", which role "platoon" has ` +
				`(role "{role}" is a member of it that does not inherit its privileges)`},
			inherit("platoon", `ALTER ROLE "between" INHERIT;`)},
		{"member that does not inherit", []string{symfony.InboxTable, "GRANT CREATE ON SCHEMA public TO PUBLIC",
			"CREATE ROLE team", "ALTER TABLE messenger_inbox OWNER TO team",
			`ALTER ROLE "{role}" NOINHERIT`, `GRANT team TO "{role}"`},
			[]string{`ownership of table "public"."messenger_inbox", which role "team" has ` +
				`(role "{role}" is a member of it that does not inherit its privileges)`},
			inherit("team", `ALTER ROLE "{role}" INHERIT;`)},
	} {
		if !pgtest.Knows(t, test.statements...) {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			t.Cleanup(func() { // runs after the database with the roles' objects is dropped
				pgtest.ExecuteAt(t, pgtest.Shared(t).URL("postgres"), "DROP ROLE IF EXISTS maker, reader, shop, platoon, between, team")
			})
			superuser := newDatabase(t)
			role := pgtest.NewRoleNamed(t, superuser.url, "some role ", test.statements...)
			db := connectAs(t, role)
			_, err := db.apply(defaultContract, ApplyOptions{})
			var lacking *PrivilegeError
			if !errors.As(err, &lacking) || lacking.SQL != role.In(test.grant) || lacking.Role != role.Name {
				t.Fatalf("error is %v", err)
			}
			must.Equal(t, strings.Join(lacking.Missing, "; "), role.In(strings.Join(test.missing, "; ")), "missing")
			superuser.run(lacking.SQL)
			must.Succeed(t, requirePrivileges(t.Context(), db, defaultContract))
		})
	}
}

func TestApply_SucceedsAfterSuggestedGrant(t *testing.T) {
	superuser := newDatabase(t)
	role := pgtest.NewRole(t, superuser.url)
	db := connectAs(t, role)
	_, err := db.apply(defaultContract, ApplyOptions{})
	var lacking *PrivilegeError
	if !errors.As(err, &lacking) {
		t.Fatalf("error is %v", err)
	}
	superuser.run(lacking.SQL)
	must.Equal(t, db.mustApply(defaultContract).Owner, role.Name, "owner")
}

func TestInspect_NeedsSelectToCountDuplicates(t *testing.T) {
	db := connectAs(t, pgtest.NewRole(t, newDatabase(t, keylessTable).url))
	_, err := Inspect(t.Context(), db, defaultContract)
	assertCode(t, err, "42501")
}
