//go:build e2e

package gitops

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http/cgi" //nolint:gosec // Httpoxy affects only Go versions before 1.6.3
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/process"
	"github.com/messaginginbox/operator/test/support/wait"
)

const sourceManifest = `apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system}
spec:
  url: %s/.git
  ref: {branch: main}
  interval: 3s
`

// cluster is a node with Flux, which syncs from a Git repository on loopback. The Flux controllers
// run as local processes from bin/flux.
type cluster struct {
	*environment.Environment
	repository string
	logDir     string
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	// Never replace the Flux CRDs of an existing cluster.
	t.Setenv("INBOX_TEST_CONTEXT", "")
	env := must.Get(environment.Prepare(t.Context(), "gitops", t.Output())).Or(t)
	must.Cleanup(t, func() error { return env.Down(context.Background()) })
	c := &cluster{Environment: env, repository: t.TempDir(), logDir: t.TempDir()}

	c.git(t, "init", "--initial-branch=main")
	server := httptest.NewServer(&cgi.Handler{
		Path: must.Get(exec.LookPath("git")).Or(t),
		Args: []string{"http-backend"},
		Env:  []string{"GIT_PROJECT_ROOT=" + c.repository, "GIT_HTTP_EXPORT_ALL=1"},
	})
	t.Cleanup(server.Close)

	c.kubectl(t, "create namespace flux-system")
	storage := fmt.Sprintf("127.0.0.1:%d", must.Get(process.FreePorts(t.Context(), "127.0.0.1", 1)).Or(t)[0])
	c.startController(t, "source-controller", "--storage-path="+t.TempDir(), "--storage-addr="+storage, "--storage-adv-addr="+storage)
	c.startController(t, "kustomize-controller", "--requeue-dependency=2s")
	must.Succeed(t, c.Apply(t.Context(), "flux-system", fmt.Sprintf(sourceManifest, server.URL)))
	return c
}

func (c *cluster) startController(t *testing.T, name string, args ...string) {
	t.Helper()
	module := output(t, exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/fluxcd/"+name))
	crds := filepath.Join(module, "config", "crd", "bases")
	must.Get(c.Kubectl(t.Context(), "apply", "--server-side", "-f", crds)).Or(t)
	must.Get(c.Kubectl(t.Context(), "wait", "--for=condition=Established", "-f", crds)).Or(t)

	command := exec.Command(filepath.Join(c.Root(), "bin", "flux", name), append(args, "--metrics-addr=0", "--health-addr=0")...)
	command.Dir = c.logDir
	command.Env = []string{"KUBECONFIG=" + c.Kubeconfig, "RUNTIME_NAMESPACE=flux-system"}
	controller := must.Get(process.Start(command, name)).Or(t)
	must.Cleanup(t, func() error {
		if t.Failed() {
			t.Logf("%s:\n%s", name, controller.Output())
		}
		return controller.Stop()
	})
}

// log returns the log of kustomize-controller.
func (c *cluster) log(t *testing.T) string {
	t.Helper()
	return string(must.Get(os.ReadFile(filepath.Join(c.logDir, "kustomize-controller.log"))).Or(t))
}

func (c *cluster) write(t *testing.T, path, content string) {
	t.Helper()
	path = filepath.Join(c.repository, path)
	must.Succeed(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must.Succeed(t, os.WriteFile(path, []byte(content), 0o600))
}

func (c *cluster) git(t *testing.T, args ...string) string {
	t.Helper()
	command := exec.Command("git", append([]string{"-c", "user.name=Test", "-c", "user.email=test@example.org"}, args...)...)
	command.Dir, command.Env = c.repository, []string{"GIT_CONFIG_NOSYSTEM=1"}
	return output(t, command)
}

func output(t *testing.T, command *exec.Cmd) string {
	t.Helper()
	command.Stderr = t.Output()
	return strings.TrimSpace(string(must.Get(command.Output()).Or(t)))
}

func (c *cluster) kubectl(t *testing.T, args string) string {
	t.Helper()
	return must.Get(c.Kubectl(t.Context(), strings.Fields(args)...)).Or(t)
}

func (c *cluster) get(t *testing.T, object, jsonPath string) string {
	t.Helper()
	return c.kubectl(t, "get "+object+" -o jsonpath="+jsonPath)
}

func conditionField(conditionType, field string) string {
	return fmt.Sprintf("{.status.conditions[?(@.type==%q)].%s}", conditionType, field)
}

// await waits until a field contains want.
func (c *cluster) await(t *testing.T, object, jsonPath, want string) {
	t.Helper()
	if !wait.Within(4*time.Minute, 2*time.Second, func() bool { return strings.Contains(c.get(t, object, jsonPath), want) }) {
		t.Errorf("timed out waiting for %q in %s of %s", want, jsonPath, object)
		t.Log(c.kubectl(t, "get -A gitrepositories,kustomizations,pods"))
		t.Fatal(c.kubectl(t, "get -o yaml "+shopInbox))
	}
}

// awaitSynced waits until a Kustomization has applied HEAD and passed its health checks.
func (c *cluster) awaitSynced(t *testing.T, kustomization string) {
	t.Helper()
	c.await(t, kustomization, "{.status.lastAppliedRevision}="+conditionField("Ready", "status"), c.git(t, "rev-parse", "HEAD")+"=True")
}

// reconcile requests a reconcile and waits for it to finish, like "flux reconcile".
func (c *cluster) reconcile(t *testing.T, kustomization string) {
	t.Helper()
	token := rand.Text()
	c.kubectl(t, "annotate --overwrite "+kustomization+" reconcile.fluxcd.io/requestedAt="+token)
	c.await(t, kustomization, "{.status.lastHandledReconcileAt}", token)
}
