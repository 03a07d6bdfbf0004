//go:build integration && extended

package controllers

import (
	"fmt"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// Each resource has its own URL, as with one role per team. Each also has a
// handler connection to verify.
func TestConnections_AreBoundedPerDatabase(t *testing.T) {
	t.Parallel()
	const resources, limit = 30, 8 // four resources at once, with up to two connections each
	for _, name := range []string{"direct", "through PgBouncer"} {
		t.Run(name, func(t *testing.T) {
			server := pgtest.Run(t, pgtest.Options{}) // not shared: the resources create their tables in its default database
			url := server.URL("postgres")
			if name != "direct" {
				url = pgbouncer.Run(t, server, pgbouncer.Options{Mode: pgbouncer.Transaction}).URL("postgres")
			}
			counter := connect.NewCounter(t, url)
			namespace := newNamespace(t)
			var inboxes []*v1alpha1.MessagingInbox
			for n := range resources {
				secret := fmt.Sprintf("team-%d", n)
				putSecretValues(t, namespace, secret, map[string]string{"url": counter.URL + "&application_name=" + secret})
				inbox := newInbox(t, namespace, fmt.Sprintf(
					"database: {secretRef: {name: %s}, handlerSecretRefs: [{name: %[1]s}]}\n"+
						"  table: {name: inbox_%d}", secret, n))
				inbox.Name = secret
				apply(t, inbox)
				inboxes = append(inboxes, inbox)
			}
			startManager(t, namespace)
			for _, inbox := range inboxes {
				await(t, inbox, v1alpha1.ConditionDatabaseReachable, "True", v1alpha1.ReasonSucceeded)
			}
			got := counter.Peak()
			t.Logf("%d connections at once", got)
			if got == 0 || got > limit {
				t.Errorf("%d connections at once for %d resources, want at most %d", got, resources, limit)
			}
		})
	}
}

func TestConnections_ServeMoreDatabasesThanMaxConnections(t *testing.T) {
	t.Parallel()
	const connections, databases = 24, 30
	server := must.Get(pgtest.Start(t.Context(),
		pgtest.Options{Settings: map[string]string{"max_connections": fmt.Sprint(connections)}})).Or(t)
	must.Cleanup(t, server.Stop)
	namespace := newNamespace(t)
	var inboxes []*v1alpha1.MessagingInbox
	for n := range databases {
		name := fmt.Sprintf("team-%d", n)
		putSecretValues(t, namespace, name, map[string]string{"url": server.NewDatabase(t)})
		inbox := newInbox(t, namespace, fmt.Sprintf("database: {secretRef: {name: %s}}", name))
		inbox.Name = name
		apply(t, inbox)
		inboxes = append(inboxes, inbox)
	}
	startManager(t, namespace)
	for _, inbox := range inboxes {
		await(t, inbox, v1alpha1.ConditionDatabaseReachable, "True", v1alpha1.ReasonSucceeded)
	}
	observer := connect.Open(t, server.URL("postgres"))
	wait.Until(t, "most connections are free", func() bool {
		return pgtest.Value[int](t, observer,
			`SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'`) <= connections/4
	})
}
