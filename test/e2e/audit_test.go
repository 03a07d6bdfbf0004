//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const auditedManifest = manifestHeader + `
  database:
    secretRef: {name: database, key: DATABASE_URL}
    caSecretRef: {name: database-ca}
    sslMode: verify-full
  retention: {applicationPeriod: 365d}
  transports:
  - {name: orders, type: amqp, failureTransport: failed}
  - {name: failed, type: redis, inbox: false, queue: {secretRef: {name: orders-redis}, name: failed}}
`

// The database accepts pods only with TLS, and the namespace enforces the restricted Pod Security Standard.
func TestAudit_RunsInPodAsDocumented(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	app := newTeam(t)
	host := env.Postgres.Host()

	server := pgtest.Run(t, pgtest.Options{
		ListenAddress: host, TLS: true, Names: []string{environment.PostgresService},
		HBA: []string{"hostnossl orders all all reject", "hostssl all all all scram-sha-256"},
	})
	must.Succeed(t, server.CreateDatabase(ctx, "orders"))
	url, _, _ := strings.Cut(server.URL("orders"), "?")
	pgtest.ExecuteAt(t, url, symfony.InboxTable)
	pgtest.ExecuteAt(t, url, "INSERT INTO messenger_inbox VALUES ('orders', 'order-1', now())")
	must.Succeed(t, env.PutSecret(ctx, app.namespace, "database", "DATABASE_URL", viaService(t, url)))
	must.Succeed(t, env.PutSecret(ctx, app.namespace, "database-ca", "ca.crt", string(server.CAPEM())))

	broker := brokers.RunRedis(t, "--bind", "127.0.0.1", host, "--protected-mode", "no")
	admin := redis.NewClient(must.Get(redis.ParseURL(broker.URL())).Or(t))
	must.Cleanup(t, admin.Close)
	must.Succeed(t, admin.Do(ctx, "XGROUP", "CREATE", "failed", "symfony", "0", "MKSTREAM").Err())
	must.Succeed(t, admin.Do(ctx, "XADD", "failed", "*", "message", symfony.Entry(symfony.FailedJSON("order-1", "orders"))).Err())
	app.putSecret(t, "orders-redis", strings.Replace(broker.URL(), "127.0.0.1", host, 1))

	list, err := app.auditInPod(t)
	must.Equal(t, err, nil, list)
	must.Contain(t, list, "order-1  ", "  handled\n")

	// The second pod has the same name, so it also shows that the first was removed.
	otherCA := must.Get(certificates.NewCA()).Or(t)
	must.Succeed(t, env.PutSecret(ctx, app.namespace, "database-ca", "ca.crt", string(otherCA.PEM)))
	refusal, err := app.auditInPod(t)
	must.Equal(t, err != nil, true, "the command fails with another CA")
	must.Contain(t, refusal, "certificate")
}

// auditInPod runs the guide's command in a directory with auditedManifest, and returns all its output.
func (app team) auditInPod(t *testing.T) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	script := app.adapt(t, codeBlock(t, auditGuide, "kubectl -n shop run"))
	// The parallel tests can delay a pod's start by more than kubectl's default of one minute.
	script = strings.Replace(script, "--rm", "--rm --pod-running-timeout="+timeout.String(), 1)
	command := exec.CommandContext(ctx, "sh", "-c", "exec "+script) // #nosec G204 -- the command of the page
	command.Dir = t.TempDir()
	path := filepath.Dir(env.KubectlPath()) + string(os.PathListSeparator) + os.Getenv("PATH")
	command.Env = append(os.Environ(), "PATH="+path, "KUBECONFIG="+env.Kubeconfig)
	must.Succeed(t, os.WriteFile(filepath.Join(command.Dir, "inbox.yaml"), []byte(auditedManifest), 0o600))
	output, err := command.CombinedOutput()
	t.Log("\n" + string(output))
	return string(output), err
}
