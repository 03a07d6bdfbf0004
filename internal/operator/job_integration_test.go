//go:build integration

package operator

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/standalone"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/process"
	"github.com/messaginginbox/operator/test/symfony"
)

func pruningJob(t *testing.T, databaseURL string, connectWait time.Duration) *exec.Cmd {
	t.Helper()
	config := runconfig.Config{
		Version: runconfig.Version, ConnectWait: metav1.Duration{Duration: connectWait},
		Prune: &runconfig.Prune{
			Transports: []string{"orders"}, Retention: metav1.Duration{Duration: time.Hour}, Required: &metav1.Duration{Duration: time.Hour},
			MaxDuration: metav1.Duration{Duration: time.Minute},
		},
		Table: dbschema.Contract{
			Schema: "public", Table: "messenger_inbox",
		},
	}
	command := operatorCommand(t.Context(), config.Args()...)
	command.Env = append(command.Env, "INBOX_DATABASE_URL="+databaseURL)
	return command
}

func TestJob_RetriesFirstConnection(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{})
	pgtest.ExecuteAt(t, server.URL("postgres"), symfony.InboxTable, symfony.InboxIndex)
	port := must.Get(process.FreePorts(t.Context(), "127.0.0.1", 1)).Or(t)[0]
	proxied := must.Get(url.Parse(server.URL("postgres"))).Or(t)
	upstream := proxied.Host
	proxied.Host = fmt.Sprintf("127.0.0.1:%d", port)

	t.Run("wrong password", func(t *testing.T) {
		output, err := pruningJob(t, server.URLFor(pgtest.Superuser, "wrong", "postgres"), time.Minute).CombinedOutput()
		must.Fail(t, err)
		must.Contain(t, string(output), "AuthenticationFailed")
		must.Equal(t, strings.Contains(string(output), "Retrying"), false, "retried")
	})
	t.Run("proxy never starts", func(t *testing.T) {
		output, err := pruningJob(t, proxied.String(), 100*time.Millisecond).CombinedOutput()
		must.Fail(t, err)
		must.Contain(t, string(output), "Retrying for up to 100ms", `"reason":"Unreachable"`)
	})
	t.Run("proxy starts late", func(t *testing.T) {
		job := pruningJob(t, proxied.String(), time.Minute)
		stderr := bufio.NewReader(must.Get(job.StderrPipe()).Or(t))
		must.Succeed(t, job.Start())
		must.Contain(t, must.Get(stderr.ReadString('\n')).Or(t), "Retrying", "connection refused")
		listener := must.Get(net.Listen("tcp", proxied.Host)).Or(t)
		must.Cleanup(t, listener.Close)
		go forward(listener, upstream)
		must.Succeed(t, job.Wait())
	})
}

const redisManifest = `{apiVersion: messaginginbox.dev/v1alpha1, kind: MessagingInbox, metadata: {name: orders}, spec: {
	database: {secretRef: {name: database}, schema: public}, retention: {applicationPeriod: 365d},
	transports: [{name: orders, type: amqp, failureTransport: failed},
		{name: failed, type: redis, inbox: false, queue: {name: failed, secretRef: {name: redis}}}]}}`

func TestJob_ConnectsOnlyToAllowedHosts(t *testing.T) {
	t.Parallel()
	databaseURL := pgtest.Run(t, pgtest.Options{}).URL("postgres")
	pgtest.ExecuteAt(t, databaseURL, symfony.InboxTable, symfony.InboxIndex)
	secretsDir := t.TempDir()
	must.Succeed(t, os.CopyFS(secretsDir, fstest.MapFS{
		"database/url": {Data: []byte(strings.Replace(databaseURL, "127.0.0.1", "localhost", 1))},
		"redis/url":    {Data: []byte(brokers.RunRedis(t).URL())},
	}))
	inbox := must.Get(manifest.Parse("inbox.yaml", []byte(redisManifest))).Or(t)[0]
	config := *standalone.PlanPruning(t.Context(), inbox, runconfig.Env{"INBOX_DATABASE_URL": databaseURL}, false).Run
	config.Database = &inbox.Spec.Database
	reportWith := func(allowedHosts ...string) string {
		config.Network.AllowedHosts = allowedHosts
		var report strings.Builder
		command := &cobra.Command{}
		command.SetContext(t.Context())
		command.SetOut(&report)
		command.SetErr(io.Discard)
		_ = runJob(command, config, secretsDir) // The report describes the error.
		return report.String()
	}

	const refused = " is not in the manager's --allowed-hosts"
	must.Contain(t, reportWith("db.example"), `"reason":"AddressNotAllowed"`, "the host localhost"+refused)
	must.Contain(t, reportWith("localhost"), "redis://", "the host 127.0.0.1"+refused)
	must.Contain(t, reportWith("localhost", "127.0.0.1"), "stream failed", "does not exist")
}

// forward proxies connections until the listener is closed.
func forward(listener net.Listener, upstream string) {
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	for {
		accepted, err := listener.Accept()
		if err != nil {
			return
		}
		dialed, err := net.Dial("tcp", upstream)
		if err != nil {
			return
		}
		go pipe(dialed, accepted)
		go pipe(accepted, dialed)
	}
}
