//go:build e2e

package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// testSetupWithRabbitMQ repeats the setup for applications with two work queues in RabbitMQ. The operator
// is installed, and the CLI is in the directory binaries. No broker runs, because the operator needs none.
func testSetupWithRabbitMQ(t *testing.T, env *environment.Environment, binaries string) {
	t.Run("with the imported resource", func(t *testing.T) {
		t.Parallel()
		app := importRabbitApplication(t, env, binaries, "imported")
		_, linter := importAndLint(t)
		app.run(t, linter)
		app.apply(t)

		app.run(t, command{"kubectl -n shop get secrets -o name", "secret/database"})
		// Without the two ages, a warning would be the last word.
		app.run(t, command{`kubectl -n shop get inbox --no-headers | sed -E 's/ [0-9][0-9ms]+//g'`, "orders True Succeeded Succeeded Succeeded"})
		if notes := app.read(t, "notes.txt"); strings.Contains(notes, "create secret") {
			t.Errorf("import asks for another Secret:\n%s", notes)
		}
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
	url := env.Postgres.NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)

	dir := preparedApplication(t)
	app := rabbitApplication{dir: dir, namespace: namespace, terminal: newShell(t, dir)}
	app.replace(t, "config/packages/messenger.yaml", "async:\n        dsn: 'doctrine://default'",
		`mail: {dsn: 'amqp://rabbitmq/shop/mail', inbox: {retention: 31536000}}
      async:
        dsn: 'amqp://rabbitmq/shop/async'`)
	editConfig(t, dir, "inbox_transaction: [async]", "inbox_transaction: [async, mail]")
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

func (a rabbitApplication) apply(t *testing.T) {
	t.Helper()
	for _, c := range commandsIn(t, section(t, installGuide, applyStep)) {
		a.run(t, c)
	}
}
