//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// plugin is kubectl with our plugin on its PATH.
type plugin struct{ path string }

func newPlugin(t *testing.T) plugin {
	t.Helper()
	directory := t.TempDir()
	binary := filepath.Join(directory, "kubectl-inbox")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "./cmd/inbox") // #nosec G204 -- our own code
	build.Dir = env.Root()
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	must.Succeed(t, os.Symlink("kubectl-inbox", filepath.Join(directory, "kubectl_complete-inbox")))
	return plugin{path: directory}
}

// run runs a command of kubectl and returns its exit code and output.
func (p plugin) run(t *testing.T, arguments ...string) (code int, output string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), env.KubectlPath(), arguments...) // #nosec G204 -- our own commands
	command.Env = append(os.Environ(), "PATH="+p.path+string(os.PathListSeparator)+os.Getenv("PATH"), "KUBECONFIG="+env.Kubeconfig)
	text, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatal(err)
	}
	return command.ProcessState.ExitCode(), string(text)
}

func (p plugin) must(t *testing.T, code int, want string, arguments ...string) string {
	t.Helper()
	got, output := p.run(t, arguments...)
	if got != code || !strings.Contains(output, want) {
		t.Fatalf("kubectl %s: exit code %d, want %d and %q:\n%s", strings.Join(arguments, " "), got, code, want, output)
	}
	return output
}

func TestPlugin_PrunesAndSuspends(t *testing.T) {
	t.Parallel()
	p := newPlugin(t)
	app := newTeam(t)
	app.apply(t, safe+"pruning: {schedule: '0 0 1 1 *'}")
	app.awaitReady(t)
	app.execute(t, records)
	inbox := func(arguments ...string) []string {
		return append(append([]string{"inbox"}, arguments...), "-n", app.namespace)
	}

	p.must(t, 0, " delete 1000 ", inbox("prune", "orders", "--dry-run")...)
	if left := app.countRecords(t); left != 1110 {
		t.Errorf("%d records are left after the dry run, want 1110", left)
	}
	p.must(t, 0, "Deleted 1000 ", inbox("prune", "orders", "--now")...)
	app.await(t, "the manual run in the status", func(inbox *v1alpha1.MessagingInbox) bool {
		return inbox.Status.Pruning != nil && inbox.Status.Pruning.RowsDeleted == 1000
	})
	t.Log("\n" + p.must(t, 0, "  Ready\n", inbox("status", "orders")...))

	p.must(t, 0, "orders suspended", inbox("suspend", "orders")...)
	p.must(t, 4, "Refused: spec.suspend is true", inbox("prune", "orders", "--now")...)
	p.must(t, 0, "Ready, suspended", "inbox", "status", "-A")
	p.must(t, 0, "orders resumed", inbox("resume", "orders")...)
	p.must(t, 0, "orders\n:4\n", "__complete", "inbox", "status", "-n", app.namespace, "")
}
