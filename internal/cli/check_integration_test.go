//go:build integration

package cli

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const checkedManifest = `apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {urlSecretRef: {name: orders-database}}
  discardsFailedMessages: true
  transports: [{name: orders, type: amqp}]
`

// The server's certificate is verified against the authority of the same variable that
// the Jobs have.
func TestACheckTrustsTheAuthorityOfTheEnvironment(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{TLS: true})
	target := must.Get(url.Parse(server.NewDatabase(t))).Or(t)
	target.RawQuery = "sslmode=verify-full"
	manifest := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(manifest, []byte(checkedManifest), 0o600))
	for authority, says := range map[string]string{
		string(server.CAPEM()): "DatabaseReachable     True     Connected",
		"":                     "DatabaseReachable     False",
	} {
		checked := command(target.String(), "check", "-f", manifest)
		checked.Env = append(checked.Env, "INBOX_DATABASE_CA="+authority)
		if ended := finish(t, checked, nil); !strings.Contains(ended.stdout, says) {
			t.Errorf("with an authority of %d bytes: exit code %d\n%s%s", len(authority), ended.code, ended.stdout, ended.stderr)
		}
	}
}
