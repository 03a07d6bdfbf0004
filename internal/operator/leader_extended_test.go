//go:build integration && extended

package operator

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/process"
	"github.com/messaginginbox/operator/test/support/wait"
)

// The alert InboxOperatorDown depends on this metric and on the prefix of the Lease name.
func TestManager_ElectsOneLeaderPerSelector(t *testing.T) {
	const namespace = "default"
	environment, _, err := apiserver.Start()
	must.Succeed(t, err)
	must.Cleanup(t, environment.Stop)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must.Succeed(t, os.WriteFile(kubeconfig, environment.KubeConfig, 0o600))
	for _, test := range []struct{ selector, series string }{
		{"", `{name="manager.messaginginbox.dev"} 1`},
		{"shard=a", `{name="manager.messaginginbox.dev-3d8dfb26"} 1`},
		{"shard = a", `{name="manager.messaginginbox.dev-3d8dfb26"} 0`},
	} {
		ports := must.Get(process.FreePorts(t.Context(), "127.0.0.1", 2)).Or(t)
		address, health := fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
		command := operatorCommand(context.Background(), "manager", "--leader-elect",
			"--watch-label-selector="+test.selector, "--namespace="+namespace, "--job-image=inbox",
			"--metrics-secure=false", "--metrics-bind-address="+address, "--health-probe-bind-address="+health)
		command.Dir = t.TempDir() // for its log
		command.Env = append(command.Env, "KUBECONFIG="+kubeconfig, "POD_NAMESPACE="+namespace)
		manager := must.Get(process.Start(command, "manager")).Or(t)
		must.Cleanup(t, func() error { return manager.Stop() })

		if !wait.Within(3*time.Minute, 200*time.Millisecond, func() bool {
			return strings.Contains(getBody(t, "http://"+address+"/metrics"), "\nleader_election_master_status"+test.series)
		}) {
			t.Fatalf("selector %q: no series %s:\n%s", test.selector, test.series, manager.Output())
		}
		must.Equal(t, getBody(t, "http://"+health+"/healthz/reconciles"), "ok")
	}
}

// getBody returns the response body, or "" if the request fails.
func getBody(t *testing.T, url string) string {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)).Or(t)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return ""
	}
	defer response.Body.Close() //nolint:errcheck // it was read
	return string(must.Get(io.ReadAll(response.Body)).Or(t))
}
