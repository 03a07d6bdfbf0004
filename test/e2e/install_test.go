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

// imageOfManager is the image that the cluster has, without its tag, and the tag.
func imageOfManager(t *testing.T) (name, tag string) {
	t.Helper()
	image := kubectl(t, "-n", environment.Namespace, "get", manager, "-o", "jsonpath={.spec.template.spec.containers[0].image}")
	colon := strings.LastIndex(image, ":")
	return image[:colon], image[colon+1:]
}

// The cluster-wide manager is away meanwhile, so all that happens is the work of the namespace's own one.
func TestATeamInstallsAnOperatorForItsNamespace(t *testing.T) {
	made := newTeam(t)
	kubectl(t, "-n", environment.Namespace, "scale", manager, "--replicas=0")
	must.End(t, func() error {
		_, err := env.Kubectl(context.Background(), "-n", environment.Namespace, "scale", manager, "--replicas=1")
		return err
	})
	kubectl(t, "-n", environment.Namespace, "wait", "--for=delete", "pod", "--all", "--timeout=2m")

	name, tag := imageOfManager(t)
	overlay := filepath.Join(env.Root(), "dist", made.namespace)
	must.Succeed(t, os.MkdirAll(overlay, 0o755)) // #nosec G301 -- a folder of the checkout
	must.End(t, func() error { return os.RemoveAll(overlay) })
	must.Succeed(t, os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), fmt.Appendf(nil,
		"resources: [../../config/namespaced]\nnamespace: %s\nimages:\n- {name: messaging-inbox-operator, newName: %s, newTag: %s}\n", made.namespace, name, tag), 0o600))
	kubectl(t, "apply", "--server-side", "-k", overlay)
	kubectl(t, "-n", made.namespace, "rollout", "status", manager, "--timeout=3m")
	made.apply(t, safe+everyMinute)
	made.awaitReady(t)
	must.Equal(t, made.awaitRun(t).Result, "Done", "the result of a run")
	kubectl(t, "delete", "-k", overlay)
}

// Helm takes over what kubectl installed, upgrades it, and removes it. The resources stay, and kubectl
// installs the operator again.
func TestHelmTakesOverUpgradesAndUninstalls(t *testing.T) {
	made := newTeam(t)
	made.apply(t, safe)
	made.awaitReady(t)
	name, tag := imageOfManager(t)
	helm := filepath.Join(t.TempDir(), "helm")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", helm, "helm.sh/helm/v4/cmd/helm")
	build.Dir = filepath.Join(env.Root(), "test", "chart")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	run := func(arguments ...string) {
		t.Helper()
		command := exec.CommandContext(t.Context(), helm, append(arguments, "--namespace", environment.Namespace, "--kubeconfig", env.Kubeconfig, "--timeout", "3m", "--wait")...) // #nosec G204 -- our own command
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("helm %s: %v: %s", arguments[0], err, output)
		}
	}
	chart := filepath.Join(env.Root(), "charts", "messaging-inbox-operator")
	image := "image.repository=" + name + ",image.tag=" + tag
	must.End(t, func() error { return env.Install(context.Background()) })
	run("install", "inbox", chart, "--take-ownership", "--force-conflicts", "--set", image+",networkPolicy.enabled=true,jobAdmission.enabled=true")
	made.apply(t, safe+everyMinute)
	must.Equal(t, made.awaitRun(t).Result, "Done", "the result of a run")
	run("upgrade", "inbox", chart, "--force-conflicts", "--set", image+",replicas=2")
	must.Equal(t, kubectl(t, "-n", environment.Namespace, "get", manager, "-o", "jsonpath={.status.readyReplicas}"), "2", "managers after the upgrade")
	run("uninstall", "inbox")
	if inbox := made.inbox(t); !inbox.DeletionTimestamp.IsZero() {
		t.Error("the resource goes with the operator")
	}
}
