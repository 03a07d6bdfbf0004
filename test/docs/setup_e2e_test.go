//go:build e2e

package docs

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// A new user prepares an application, and follows the installation and monitoring guides. One of the
// application's messages failed three days ago.
func TestSetup_RenewsAndExposesMetrics(t *testing.T) {
	ctx := t.Context()
	env := must.Get(environment.Prepare(ctx, "setup", t.Output())).Or(t)
	must.Cleanup(t, func() error { return env.Down(context.Background()) })
	must.Succeed(t, env.CreateNamespace(ctx, "shop"))
	addPrometheus(t, env)
	url := env.Postgres.NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_messages (queue_name, headers, body, created_at, available_at)
			VALUES ('failed', '{"message_id":"order-1"}', '{}', now() - interval '3 days', now() - interval '3 days')`)

	// The pages install the CLI into /usr/local/bin, for which the test substitutes its own directory.
	binaries := t.TempDir()
	application := preparedApplication(t)
	terminal := newShell(t, root)
	terminal.run(t, command{text: fmt.Sprintf(`sudo() { "$@"; }; export KUBECONFIG='%s' DATABASE_URL='%s' PATH="%s:%s:$PATH"`,
		env.Kubeconfig, url, binaries, filepath.Dir(env.KubectlPath()))})
	prune := func() { terminal.run(t, command{text: "kubectl inbox prune orders --now -n shop"}) }
	for _, step := range setupSteps {
		dir := env.Root()
		if step.inApplication {
			dir = application
		}
		terminal.run(t, command{text: "cd '" + dir + "'"})
		switch step.title {
		case firstRecordStep:
			handleMessage(t, url)
		case smallTableStep:
			requireRenewal(t, terminal, url)
			terminal.run(t, command{text: "inbox audit"})
			backdate.Leases(t, url, 5*time.Minute) // ends the hold
			must.EqualList(t, survivorsOf(t, url, prune, "finished", "order-1"), []string{"finished", "order-1"})
			shortenPeriod(t, application)
		}
		for _, c := range step.commands(t) {
			c.text = strings.ReplaceAll(c.text, "/usr/local/bin", binaries)
			terminal.run(t, c)
		}
		if step.page == monitoringGuide {
			requireMonitoring(t, env)
		}
		if step.title == smallTableStep {
			must.EqualList(t, survivorsOf(t, url, prune, "finished", "order-1"), []string{"order-1"})
		}
	}

	terminal.run(t, command{text: "cd '" + application + "'"})
	renameResource(t, terminal, url)

	t.Run("RabbitMQ", func(t *testing.T) { testSetupWithRabbitMQ(t, env, binaries) })
}

// requireRenewal gives the failed message a record, as if its work had been committed, and requests a Job.
func requireRenewal(t *testing.T, terminal *shell, url string) {
	t.Helper()
	pgtest.ExecuteAt(t, url, `INSERT INTO messenger_inbox VALUES ('async', 'order-1', now() - interval '3 days')`)
	terminal.run(t, command{"kubectl inbox prune orders --now -n shop", "...\nDone: Renewed 1 record..."})
	must.Equal(t, pgtest.ValueAt[bool](t, url,
		`SELECT handled_at > now() - interval '1 day' FROM messenger_inbox WHERE message_id = 'order-1'`), true, "renewed")
}

// renameResource renames the resource from orders to shop. The new resource deletes without a hold of its own.
func renameResource(t *testing.T, terminal *shell, url string) {
	t.Helper()
	for _, text := range []string{
		"sed -i 's/name: orders/name: shop/' inbox.yaml",
		"kubectl -n shop apply -f inbox.yaml",
		"kubectl -n shop wait --for=condition=RecordsRenewed inbox/shop --timeout=3m",
		"kubectl -n shop wait --for=condition=PruningHealthy inbox/shop --timeout=3m",
		"kubectl -n shop delete inbox orders",
	} {
		terminal.run(t, command{text: text})
	}
	prune := func() { terminal.run(t, command{text: "kubectl inbox prune shop --now -n shop"}) }
	must.EqualList(t, survivorsOf(t, url, prune, "finished", "order-1"), []string{"order-1"})
}

// addPrometheus creates the objects of a Prometheus installation that the monitoring guide uses. No
// Prometheus runs. test/alerts tests the monitor and the rules with Prometheus's own code.
func addPrometheus(t *testing.T, env *environment.Environment) {
	t.Helper()
	ctx := t.Context()
	const installation = `{apiVersion: v1, kind: ServiceAccount, metadata: {name: prometheus}}
---
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
metadata: {name: main}
spec:
  serviceAccountName: prometheus
  serviceMonitorSelector: {matchLabels: {release: metrics}}
  ruleSelector: {matchLabels: {release: metrics}}`
	must.Succeed(t, env.CreateNamespace(ctx, "monitoring"))
	must.Succeed(t, env.DefineMonitoringKinds(ctx))
	must.Succeed(t, env.Apply(ctx, "monitoring", installation))
}

// requireMonitoring checks that Prometheus would select the monitor and the rules, and that its
// ServiceAccount can read the series that the guide queries.
func requireMonitoring(t *testing.T, env *environment.Environment) {
	t.Helper()
	ctx := t.Context()
	selected := must.Get(env.Kubectl(ctx, "get", "servicemonitors,prometheusrules", "-A", "-l", "release=metrics", "-o", "name")).Or(t)
	must.Contain(t, selected, "/messaging-inbox-manager", "/messaging-inbox-alerts")

	token := must.Get(env.Token(ctx, "monitoring", "prometheus")).Or(t)
	status, metrics, err := env.Metrics(ctx, token)
	must.Succeed(t, err)
	must.Equal(t, status, http.StatusOK, metrics)
	query := search(t, "```promql\n(.*)}\n", monitoringGuide)[0].text
	must.Contain(t, metrics, query+`,name="orders",namespace="shop"} 1`)
}
