//go:build e2e

package docs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// testSetupWithRabbitMQ repeats the setup for applications with two work queues in RabbitMQ. The operator
// is installed, and the CLI is in the directory binaries.
func testSetupWithRabbitMQ(t *testing.T, env *environment.Environment, binaries string) {
	broker := brokers.Run(t, func(ctx context.Context) (*brokers.RabbitMQ, error) {
		return brokers.StartRabbitMQAt(ctx, env.HostAddress())
	})
	broker.Manage(t, "vhosts/shop", `{}`)
	broker.Manage(t, "queues/shop/async", `{"durable": true}`)
	broker.Manage(t, "queues/shop/mail", `{"durable": true}`)
	broker.Manage(t, "users/monitor", `{"password": "hunter2", "tags": "monitoring"}`)
	broker.Manage(t, "permissions/shop/monitor", `{"configure": "", "write": "", "read": ""}`)
	for _, queue := range []string{"async", "mail"} {
		target := must.Get(queuescan.NewTarget(queue, redelivery.AMQP, broker.ManagementURL()+"?vhost=shop", queuescan.Place{Queue: queue})).Or(t)
		wait.Until(t, "RabbitMQ has statistics for the new queue", func() bool {
			_, err := queuescan.Probe(t.Context(), target)
			return err == nil
		})
	}

	t.Run("with the management API", func(t *testing.T) {
		t.Parallel()
		app := importRabbitApplication(t, env, binaries, "open")
		app.createBrokerSecret(t, "http://monitor:hunter2@rabbitmq:"+broker.ManagementPort()+"?vhost=shop")
		app.lintAndApply(t)
		app.requireNoWarning(t, `"mail"..."async"..."failed"`)
	})
	t.Run("without the management API", func(t *testing.T) {
		t.Parallel()
		app := importRabbitApplication(t, env, binaries, "closed")
		app.removeObserve(t)
		app.lintAndApply(t)
		app.requireNoWarning(t, `"failed"`)
	})
	t.Run("with the README's resource", func(t *testing.T) {
		t.Parallel()
		app := importRabbitApplication(t, env, binaries, "readme")
		app.replace(t, "inbox.yaml", app.read(t, "inbox.yaml"), search(t, manifestBlock, readme)[0].text)
		app.replace(t, "inbox.yaml", "namespace: shop", "namespace: "+app.namespace)
		app.apply(t)

		// Only the ages may differ. An ellipsis in their place would also match a warning.
		const age = ` [0-9][0-9dhms]+`
		get := parseCommands(t, readme)[0]
		app.run(t, command{get.text + " | sed -E 's/" + age + "/ age/g'", regexp.MustCompile(age).ReplaceAllString(get.output, " age")})
	})
	t.Run("after trying the workers' DSN", func(t *testing.T) {
		t.Parallel()
		app := importRabbitApplication(t, env, binaries, "tried")
		app.createBrokerSecret(t, "amqp://app:hunter2@rabbitmq:5672/shop")
		app.lintAndApply(t)
		app.awaitProbes(t, "False", "...the management API at http://rabbitmq:15672...")

		app.removeObserve(t)
		app.run(t, command{text: "kubectl apply -f inbox.yaml"})
		app.requireNoWarning(t, `"failed"`)
	})
}

// rabbitApplication is the prepared application with the work queues async and mail in RabbitMQ. It has
// its own database and namespace.
type rabbitApplication struct {
	dir, namespace string
	terminal       *shell
}

// importRabbitApplication follows the setup until import has written inbox.yaml. Its notes are in notes.txt.
func importRabbitApplication(t *testing.T, env *environment.Environment, binaries, namespace string) rabbitApplication {
	t.Helper()
	must.Succeed(t, env.CreateNamespace(t.Context(), namespace))
	must.Succeed(t, env.CreateService(t.Context(), namespace, "rabbitmq"))
	url := env.Postgres.NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)

	dir := preparedApplication(t)
	app := rabbitApplication{dir: dir, namespace: namespace, terminal: newShell(t, dir)}
	app.replace(t, "config/packages/messenger.yaml", "async:\n        dsn: 'doctrine://default'",
		`mail: {dsn: 'amqp://rabbitmq/shop/mail', inbox: {retention: 31536000}}
      async:
        dsn: 'amqp://rabbitmq/shop/async'`)
	app.run(t, command{text: fmt.Sprintf(`export KUBECONFIG='%s' DATABASE_URL='%s' PATH="%s:%s:$PATH"`,
		env.Kubeconfig, url, binaries, filepath.Dir(env.KubectlPath()))})
	importer, _ := importAndLint(t)
	app.run(t, command{text: importer.text + " 2> notes.txt"})
	return app
}

// run runs a command with the application's namespace in place of shop.
func (a rabbitApplication) run(t *testing.T, c command) {
	t.Helper()
	c.text = strings.ReplaceAll(c.text, " shop ", " "+a.namespace+" ")
	a.terminal.run(t, c)
}

func (a rabbitApplication) read(t *testing.T, file string) string {
	t.Helper()
	return string(must.Get(os.ReadFile(filepath.Join(a.dir, file))).Or(t))
}

func (a rabbitApplication) replace(t *testing.T, file, before, after string) {
	t.Helper()
	content := a.read(t, file)
	must.Contain(t, content, before)
	must.Succeed(t, os.WriteFile(filepath.Join(a.dir, file), []byte(strings.Replace(content, before, after, 1)), 0o600))
}

// createBrokerSecret runs the command that import has printed, with url in place of its placeholder.
func (a rabbitApplication) createBrokerSecret(t *testing.T, url string) {
	t.Helper()
	printed := regexp.MustCompile(`(?m)^run: (.*)'<.*>'$`).FindAllStringSubmatch(a.read(t, "notes.txt"), -1)
	if len(printed) != 1 {
		t.Fatalf("import printed %d commands, want one for both queues", len(printed))
	}
	a.run(t, command{text: printed[0][1] + "'" + url + "'"})
}

// removeObserve follows import's note, and deletes the lines that the guide shows from both work queues.
func (a rabbitApplication) removeObserve(t *testing.T) {
	t.Helper()
	must.Contain(t, a.read(t, "notes.txt"), `remove observe from "mail", "async".`)
	var removed strings.Builder
	for line := range strings.Lines(section(t, "docs/guides/queues.md", "Without the management API")) {
		if text, isRemoved := strings.CutPrefix(line, "-"); isRemoved {
			removed.WriteString(text)
		}
	}
	for _, queue := range []string{"mail", "async"} {
		a.replace(t, "inbox.yaml", strings.ReplaceAll(removed.String(), "async", queue), "")
	}
}

func (a rabbitApplication) lintAndApply(t *testing.T) {
	t.Helper()
	_, linter := importAndLint(t)
	a.run(t, linter)
	a.apply(t)
}

func (a rabbitApplication) apply(t *testing.T) {
	t.Helper()
	for _, c := range commandsIn(t, section(t, installGuide, applyStep)) {
		a.run(t, c)
	}
}

// awaitProbes waits until TransportsObserved has the status, and checks its message.
func (a rabbitApplication) awaitProbes(t *testing.T, status, message string) {
	t.Helper()
	a.run(t, command{text: "kubectl -n shop wait --for=condition=TransportsObserved=" + status + " inbox/orders --timeout=3m"})
	a.run(t, command{`kubectl -n shop get inbox orders -o jsonpath='{.status.conditions[?(@.type=="TransportsObserved")].message}'`, message})
}

// requireNoWarning checks which transports are probed, and that the resource's row is healthy.
func (a rabbitApplication) requireNoWarning(t *testing.T, probed string) {
	t.Helper()
	a.awaitProbes(t, "True", "Probing succeeded for "+probed+".")
	a.run(t, command{text: "kubectl -n shop wait --for=condition=PruningHealthy inbox/orders --timeout=3m"})
	// Without the two ages, a warning would be the last word.
	a.run(t, command{`kubectl -n shop get inbox --no-headers | sed -E 's/ [0-9][0-9ms]+//g'`, "orders True Succeeded Succeeded Succeeded"})
}
