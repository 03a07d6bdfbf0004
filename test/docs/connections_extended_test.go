//go:build integration && extended

package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// The guides run in order in one namespace, each with its first manifest as inbox.yaml. The API
// server must accept every manifest, and the commands must create every Secret that a guide names.
func TestConnectionGuides_RunAsDocumented(t *testing.T) {
	t.Parallel()
	cluster, _, err := apiserver.Start()
	must.Succeed(t, err)
	must.Cleanup(t, cluster.Stop)

	postgres := pgtest.Run(t, pgtest.Options{})
	emptyURL := postgres.NewDatabase(t)
	migratedURL := postgres.NewDatabase(t)
	pgtest.ExecuteAt(t, migratedURL, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)
	redis := brokers.RunRedis(t)
	must.Succeed(t, brokers.Dial(t, redis.URL()).XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())

	dir := t.TempDir()
	write := func(name, content string) {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	write("kubeconfig", string(cluster.KubeConfig))
	write("ca.crt", string(cluster.Config.CAData))
	terminal := newShell(t, dir)
	terminal.run(t, command{text: `export KUBECONFIG=kubeconfig KUBECACHEDIR=cache PATH="$KUBEBUILDER_ASSETS:$PATH"`})
	terminal.run(t, command{text: fmt.Sprintf("FAILED_DSN='%s/failed' QUEUE_DATABASE_URL='%s'", redis.URL(), migratedURL)})

	for _, m := range search(t, fragmentBlock, databaseGuide, queuesGuide, retentionPage) {
		write("inbox.yaml", completeFragment(t, m.text))
		terminal.run(t, command{text: "kubectl apply --dry-run=server -f inbox.yaml"})
	}
	for _, page := range connectionGuides {
		manifests := guideManifests(t, page)
		write("inbox.yaml", manifests[0].text)
		forOperator, _, _ := strings.Cut(read(t, page), "\n## From cron\n") // The cron guide's tests follow the rest.
		for _, c := range commandsIn(t, forOperator) {
			url := migratedURL
			if strings.Contains(c.text, "inbox migrate") {
				url = emptyURL
			}
			terminal.run(t, command{text: "DATABASE_URL='" + url + "'"})
			terminal.run(t, c)
		}
		for _, m := range manifests {
			write("inbox.yaml", m.text)
			terminal.run(t, command{text: "kubectl apply --dry-run=server -f inbox.yaml"})
		}
		for _, secret := range search(t, `[sS]ecretRef: \{name: ([\w-]+)`, page) {
			terminal.run(t, command{text: "kubectl get secret " + secret.text})
		}
	}
}

// guideManifests returns a guide's complete manifests. The queues guide has only fragments, and its
// commands use the one for Redis.
func guideManifests(t *testing.T, page string) []match {
	t.Helper()
	if page == queuesGuide {
		return []match{{page, completeFragment(t, queuesFragment(t, "A failure queue in Redis"))}}
	}
	return search(t, manifestBlock, page)
}
