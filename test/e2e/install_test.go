//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
)

const manager = "deployment/messaging-inbox-manager"

// imageOfManager returns the name and tag of the manager's image.
func imageOfManager(t *testing.T) (name, tag string) {
	t.Helper()
	image := kubectl(t, "-n", environment.Namespace, "get", manager, "-o", "jsonpath={.spec.template.spec.containers[0].image}")
	colon := strings.LastIndex(image, ":")
	return image[:colon], image[colon+1:]
}

// The cluster-wide manager is scaled to zero, so only the namespaced manager can reconcile.
func TestInstall_Namespaced(t *testing.T) {
	app := newTeam(t)
	kubectl(t, "-n", environment.Namespace, "scale", manager, "--replicas=0")
	must.Cleanup(t, func() error {
		_, err := env.Kubectl(context.Background(), "-n", environment.Namespace, "scale", manager, "--replicas=1")
		return err
	})
	kubectl(t, "-n", environment.Namespace, "wait", "--for=delete", "pod", "--all", "--timeout=2m")

	name, tag := imageOfManager(t)
	overlay := filepath.Join(env.Root(), "dist", app.namespace)
	must.Succeed(t, os.MkdirAll(overlay, 0o755)) // #nosec G301 -- inside the repository
	must.Cleanup(t, func() error { return os.RemoveAll(overlay) })
	must.Succeed(t, os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), fmt.Appendf(nil,
		"resources: [../../config/namespaced]\nnamespace: %s\nimages:\n- {name: messaging-inbox-operator, newName: %s, newTag: %s}\n",
		app.namespace, name, tag), 0o600))
	kubectl(t, "apply", "--server-side", "-k", overlay)
	kubectl(t, "-n", app.namespace, "rollout", "status", manager, "--timeout=3m")
	must.Equal(t, app.applyAndPrune(t, safe).Result, "Done", "the result of a run")
	kubectl(t, "delete", "-k", overlay)
}

// Helm adopts the objects that kubectl installed. Uninstalling must keep the MessagingInboxes.
func TestHelm_AdoptsUpgradesAndUninstalls(t *testing.T) {
	app := newTeam(t)
	app.apply(t, safe)
	app.awaitReady(t)
	name, tag := imageOfManager(t)
	run := func(arguments ...string) {
		t.Helper()
		arguments = append(arguments, "--namespace", environment.Namespace, "--kubeconfig", env.Kubeconfig, "--timeout", "3m", "--wait")
		command := exec.CommandContext(t.Context(), filepath.Join(env.Root(), "hack", "tool"), append([]string{"helm"}, arguments...)...)
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("helm %s: %v: %s", arguments[0], err, output)
		}
	}
	chart := filepath.Join(env.Root(), "charts", "messaging-inbox-operator")
	image := "image.repository=" + name + ",image.tag=" + tag
	must.Cleanup(t, func() error { return env.Install(context.Background()) })
	run("install", "inbox", chart, "--take-ownership", "--force-conflicts",
		"--set", image+",networkPolicy.enabled=true,jobAdmission.enabled=true")
	must.Equal(t, app.applyAndPrune(t, safe).Result, "Done", "the result of a run")
	run("upgrade", "inbox", chart, "--force-conflicts", "--set", image+",replicas=2")
	ready := kubectl(t, "-n", environment.Namespace, "get", manager, "-o", "jsonpath={.status.readyReplicas}")
	must.Equal(t, ready, "2", "managers after the upgrade")
	run("uninstall", "inbox")
	if inbox := app.inbox(t); !inbox.DeletionTimestamp.IsZero() {
		t.Error("uninstalling deleted the resource")
	}
}
