package grants

import (
	"fmt"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/test/must"
)

// inbox reads a resource as the API server would, with its defaults.
func inbox(t *testing.T, spec string) *v1alpha1.MessagingInbox {
	t.Helper()
	inboxes := must.Get(manifest.Parse("inbox.yaml", []byte("apiVersion: messaginginbox.dev/v1alpha1\nkind: MessagingInbox\nmetadata: {name: orders}\nspec:\n  "+spec))).Or(t)
	return inboxes[0]
}

const (
	oneRole    = "database: {urlSecretRef: {name: db, key: url}}\n  transports: [{name: orders, type: amqp}]"
	threeRoles = "database: {urlSecretRef: {name: db, key: url}, migrationURLSecretRef: {name: db, key: m}, pruningURLSecretRef: {name: db, key: p}}\n  transports: [{name: orders, type: amqp}]"
)

func TestEachRoleGetsTheRightsOfItsDuties(t *testing.T) {
	for name, test := range map[string]struct {
		spec string
		want []string
	}{
		"one role owns the table, so it needs no grant on it": {oneRole, []string{
			"look CONNECT", "look USAGE public", "look CREATE public",
			"app CONNECT", "app USAGE public", "app SELECT messenger_inbox", "app INSERT messenger_inbox", "app DELETE messenger_inbox",
		}},
		"three roles": {threeRoles, []string{
			"migrate CONNECT", "migrate USAGE public", "migrate CREATE public",
			"look CONNECT", "look USAGE public", "look SELECT messenger_inbox",
			"prune CONNECT", "prune USAGE public", "prune SELECT messenger_inbox", "prune DELETE messenger_inbox", "prune INSERT messenger_inbox", "prune UPDATE messenger_inbox",
			"app CONNECT", "app USAGE public", "app SELECT messenger_inbox", "app INSERT messenger_inbox", "app DELETE messenger_inbox",
		}},
		"the application owns the schema, so nobody migrates": {strings.Replace(threeRoles, "migrationURLSecretRef: {name: db, key: m}, ", "", 1) + "\n  schema: {policy: Observe}", []string{
			"look CONNECT", "look USAGE public", "look SELECT messenger_inbox",
			"prune CONNECT", "prune USAGE public", "prune SELECT messenger_inbox", "prune DELETE messenger_inbox", "prune INSERT messenger_inbox", "prune UPDATE messenger_inbox",
			"app CONNECT", "app USAGE public", "app SELECT messenger_inbox", "app INSERT messenger_inbox", "app DELETE messenger_inbox",
		}},
		"drills, replicas, and failed messages in the same database": {`database: {schema: shop, urlSecretRef: {name: db, key: url}, migrationURLSecretRef: {name: db, key: m}, pruningURLSecretRef: {name: db, key: p}}
  table: {name: proofs}
  drill: {schedule: "@daily"}
  pruning: {maxReplicaLag: 30s}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed, observe: {table: queue.messages}}
  - {name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 24h}, observe: {}}
  - {name: mail, type: doctrine, observe: {urlSecretRef: {name: elsewhere, key: url}}}`, []string{
			"migrate CONNECT", "migrate USAGE shop", "migrate CREATE shop",
			"look CONNECT", "look USAGE shop", "look SELECT proofs", "look INSERT proofs", "look DELETE proofs",
			"look USAGE queue", "look SELECT messages", "look SELECT messenger_messages",
			"prune CONNECT", "prune USAGE shop", "prune SELECT proofs", "prune DELETE proofs", "prune INSERT proofs", "prune UPDATE proofs", "prune MEMBER pg_monitor",
			"app CONNECT", "app USAGE shop", "app SELECT proofs", "app INSERT proofs", "app DELETE proofs",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, right := range Least(&inbox(t, test.spec).Spec, Roles{Observe: "look", Migrate: "migrate", Prune: "prune", Handlers: "app"}) {
				got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s", right.Role, right.Privilege, right.On.Name)))
			}
			must.Equal(t, strings.Join(got, "\n"), strings.Join(test.want, "\n"))
		})
	}
}

func TestWithoutTheWorkersRoleTheScriptLeavesThemOut(t *testing.T) {
	if script := SQL(inbox(t, oneRole), Roles{Observe: "look"}); strings.Contains(script, "workers") {
		t.Errorf("the script names the workers:\n%s", script)
	}
}

func TestARoleOfThatNameCannotAddAStatement(t *testing.T) {
	script := SQL(inbox(t, threeRoles), Roles{Observe: "a\nDROP TABLE x; --", Migrate: "b$grants$; DROP", Prune: `c'; DROP \`, Handlers: `d"; DROP`})
	for _, want := range []string{
		"-- ALTER ROLE \"a DROP TABLE x; --\" BYPASSRLS;\n",                                                   // a comment stays one
		"format('GRANT CONNECT ON DATABASE %I TO %I', current_database(), 'b$grants$; DROP'); END $grants_$;", // another quote than the name has
		`current_database(),  E'c''; DROP \\');`,
		`TO "d""; DROP";`,
	} {
		must.Say(t, script, want)
	}
}
