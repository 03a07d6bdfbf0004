//go:build e2e

package e2e

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
)

// One team points its resources at every hostile database. The manager must not restart, each resource
// must name its server, and another team's resource must stay Ready and keep pruning.
func TestManager_SurvivesHostileServers(t *testing.T) {
	healthy, attackers := newTeam(t), newTeam(t)
	healthy.apply(t, safe+"pruning: {"+idleSchedule()+"}")
	healthy.awaitReady(t)
	restarts := managerRestarts(t)

	databases := attackers.applyHostileDatabases(t)
	for name, address := range databases {
		attackers.awaitRefused(t, name, address)
	}

	must.Equal(t, healthy.prune(t).Result, v1alpha1.RunDone, "the result of the other team's run")
	healthy.awaitReady(t)
	if now := managerRestarts(t); now != restarts {
		t.Errorf("the manager's restarts went from %q to %q", restarts, now)
	}
	for what, text := range map[string]string{
		"the manager's log": kubectl(t, "-n", environment.Namespace, "logs", "deployment/messaging-inbox-manager"),
		"the resources":     kubectl(t, "-n", attackers.namespace, "get", "inbox", "-o", "yaml"),
		"the events":        kubectl(t, "-n", attackers.namespace, "get", "events", "-o", "yaml"),
	} {
		if strings.Contains(text, hostile.Banner) || strings.Contains(text, "Xk29") {
			t.Errorf("found a hostile server's text or a password in %s", what)
		}
	}
}

func managerRestarts(t *testing.T) string {
	t.Helper()
	return kubectl(t, "-n", environment.Namespace, "get", "pods", "-o",
		"jsonpath={range .items[*]}{.metadata.name}={.status.containerStatuses[0].restartCount} {end}")
}

// invalidNameChars matches characters that are not allowed in resource names.
var invalidNameChars = regexp.MustCompile(`[^a-z0-9]+`)

// serve starts hostile servers that pods can reach, and returns their addresses by resource name.
func (app team) serve(t *testing.T, servers map[string]hostile.Behavior) map[string]string {
	t.Helper()
	parsed := must.Get(url.Parse(app.url)).Or(t)
	addresses := map[string]string{}
	for description, behave := range servers {
		server := must.Get(hostile.Start(t.Context(), parsed.Hostname(), behave)).Or(t)
		t.Cleanup(func() { _ = server.Stop() }) // the test is over
		addresses[invalidNameChars.ReplaceAllString(strings.ToLower(description), "-")] = server.Address()
	}
	return addresses
}

// applyHostileDatabases creates a resource for each hostile PostgreSQL server.
func (app team) applyHostileDatabases(t *testing.T) map[string]string {
	t.Helper()
	addresses, urls := app.serve(t, hostile.Postgres()), map[string]string{}
	var manifest strings.Builder
	for name, address := range addresses {
		urls[name] = "postgresql://inbox:Xk29-fqLm-77@" + address + "/shop"
		_, _ = fmt.Fprintf(&manifest, `---
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: %s}
spec:
  database: {secretRef: {name: hostile-databases, key: %[1]s}}
  retention: {applicationPeriod: 7d}
  discardsFailedMessages: true
  transports: [{name: orders, type: amqp}]
`, name)
	}
	app.applySecret(t, "hostile-databases", urls)
	must.Succeed(t, env.Apply(t.Context(), app.namespace, manifest.String()))
	return addresses
}

// applySecret creates a Secret with several keys.
func (app team) applySecret(t *testing.T, name string, values map[string]string) {
	t.Helper()
	var manifest strings.Builder
	_, _ = fmt.Fprintf(&manifest, "apiVersion: v1\nkind: Secret\nmetadata: {name: %s}\nstringData:\n", name)
	for key, value := range values {
		_, _ = fmt.Fprintf(&manifest, "  %s: %q\n", key, value)
	}
	must.Succeed(t, env.Apply(t.Context(), app.namespace, manifest.String()))
}

// awaitRefused waits until the DatabaseReachable message names the address.
func (app team) awaitRefused(t *testing.T, name, address string) {
	t.Helper()
	var got string
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		inbox := &v1alpha1.MessagingInbox{}
		must.Succeed(t, kube.Get(t.Context(), client.ObjectKey{Namespace: app.namespace, Name: name}, inbox))
		if found := meta.FindStatusCondition(inbox.Status.Conditions, v1alpha1.ConditionDatabaseReachable); found != nil {
			if got = found.Message; strings.Contains(got, address) {
				return
			}
		}
	}
	t.Errorf("%s at %s = %q", name, address, got)
}
