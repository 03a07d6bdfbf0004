package grants

import (
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
)

// inbox reads a resource as the API server would, with its defaults.
func inbox(t *testing.T, spec string) *v1alpha1.MessagingInbox {
	t.Helper()
	document := manifests.WithDefaultRetention(
		"apiVersion: messaginginbox.dev/v1alpha1\nkind: MessagingInbox\nmetadata: {name: orders}\nspec:\n  " + spec)
	return must.Get(manifest.Parse("inbox.yaml", []byte(document))).Or(t)[0]
}

const (
	oneRole    = "database: {secretRef: {name: db, key: url}}\n  transports: [{name: orders, type: amqp}]"
	threeRoles = "database: {secretRef: {name: db, key: url}, migrationSecretRef: {name: db, key: " +
		"m}, pruningSecretRef: {name: db, key: p}}\n  transports: [{name: orders, type: amqp}]"
)

func TestSQL_FollowsSpec(t *testing.T) {
	script := SQL(inbox(t, `database: {schema: shop, secretRef: {name: db}, pruningSecretRef: {name: pruning}}
  table: {name: records}
  migration: {policy: Verify}
  transports:
  - {name: orders, type: doctrine, queue: {table: queue.messages}}
  - {name: mail, type: doctrine, queue: {secretRef: {name: elsewhere}}}`), Roles{Observe: "o", Migrate: "m", Prune: "p"})
	must.EqualList(t, regexp.MustCompile(`GRANT [^;']*;`).FindAllString(script, -1), []string{
		`GRANT USAGE ON SCHEMA "shop" TO "o";`,
		`GRANT SELECT ON TABLE "shop"."records" TO "o";`,
		`GRANT USAGE ON SCHEMA "queue" TO "o";`,
		`GRANT SELECT ON TABLE "queue"."messages" TO "o";`,
		`GRANT USAGE ON SCHEMA "shop" TO "p";`,
		`GRANT SELECT, INSERT, UPDATE, DELETE ON TABLE "shop"."records" TO "p";`,
	})
}

func TestSQL_GrantsTablesThatRunsScan(t *testing.T) {
	script := SQL(inbox(t, `database: {secretRef: {name: db}}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed, outbox: outbox, queue: {table: work}}
  - {name: failed, type: doctrine, inbox: false}
  - {name: outbox, type: doctrine, inbox: false, queue: {table: relay.outbox}}
  - {name: backup, type: doctrine, inbox: false, scan: false, queue: {table: backup}}`), Roles{Observe: "o"})
	must.EqualList(t, regexp.MustCompile(`GRANT SELECT ON [^;']*;`).FindAllString(script, -1), []string{
		`GRANT SELECT ON TABLE "public"."messenger_inbox" TO "o";`,
		`GRANT SELECT ON TABLE "work" TO "o";`,
		`GRANT SELECT ON TABLE "messenger_messages" TO "o";`,
		`GRANT SELECT ON TABLE "relay"."outbox" TO "o";`,
	})
}

func TestSQL_OmitsUnsetHandlerRole(t *testing.T) {
	if script := SQL(inbox(t, oneRole), Roles{Observe: "observe"}); strings.Contains(script, "workers") {
		t.Errorf("the script names the workers:\n%s", script)
	}
}

func TestSQL_EscapesRoleNames(t *testing.T) {
	script := SQL(inbox(t, threeRoles), Roles{Observe: "a\nDROP TABLE x; --", Migrate: "b$grants$; DROP",
		Prune: `c'; DROP \`, Handlers: `d"; DROP`})
	for _, want := range []string{
		`TO "a` + "\n" + `DROP TABLE x; --";`,
		"format('GRANT CONNECT ON DATABASE %I TO %I', current_database(), 'b$grants$; DROP'); END $grants_$;", // a different tag
		`current_database(),  E'c''; DROP \\');`,
		`TO "d""; DROP";`,
	} {
		must.Contain(t, script, want)
	}
}
