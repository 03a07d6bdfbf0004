//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

const manager = "deployment/messaging-inbox-manager"

// imageOfManager returns the name and tag of the manager's image.
func imageOfManager(t *testing.T) (name, tag string) {
	t.Helper()
	image := kubectl(t, "-n", environment.Namespace, "get", manager, "-o", "jsonpath={.spec.template.spec.containers[0].image}")
	colon := strings.LastIndex(image, ":")
	return image[:colon], image[colon+1:]
}

func chartDir() string { return filepath.Join(env.Root(), "charts", "messaging-inbox-operator") }

func helm(t *testing.T, arguments ...string) {
	t.Helper()
	arguments = append([]string{"helm", "--kubeconfig", env.Kubeconfig}, arguments...)
	command := exec.CommandContext(t.Context(), filepath.Join(env.Root(), "hack", "tool"), arguments...)
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", strings.Join(arguments, " "), err, output)
	}
}

// grantAsDocumented runs the administrator's commands of a page for the user alice.
func grantAsDocumented(t *testing.T, app team, page string) {
	t.Helper()
	script := strings.ReplaceAll(codeBlock(t, page, "kubectl -n shop create role"), "\\\n", "")
	commands := regexp.MustCompile(`(?m)^kubectl -n shop (create role.*)`).FindAllStringSubmatch(script, -1)
	must.Equal(t, len(commands), 2, "documented commands")
	for _, command := range commands {
		kubectl(t, append(strings.Fields(command[1]), "-n", app.namespace)...)
	}
}

// awaitPermission waits until the user alice may perform an action, given as for kubectl auth can-i.
func awaitPermission(t *testing.T, app team, action ...string) {
	t.Helper()
	wait.Until(t, "alice may "+strings.Join(action, " "), func() bool {
		_, err := env.Kubectl(t.Context(), append([]string{"--as=alice", "-n", app.namespace, "auth", "can-i"}, action...)...)
		return err == nil
	})
}

// The user alice has the built-in admin role in one namespace. The cluster-wide manager is scaled to
// zero, so only the namespaced manager can reconcile.
func TestInstall_Namespaced(t *testing.T) {
	app := newTeam(t)
	kubectl(t, "-n", environment.Namespace, "scale", manager, "--replicas=0")
	must.Cleanup(t, func() error {
		_, err := env.Kubectl(context.Background(), "-n", environment.Namespace, "scale", manager, "--replicas=1")
		return err
	})
	kubectl(t, "-n", environment.Namespace, "wait", "--for=delete", "pod", "--all", "--timeout=2m")

	overlay := filepath.Join(env.Root(), "dist", app.namespace)
	must.Succeed(t, os.MkdirAll(overlay, 0o755)) // #nosec G301 -- inside the repository
	must.Cleanup(t, func() error { return os.RemoveAll(overlay) })
	file := filepath.Join(overlay, "kustomization.yaml")
	kustomization := app.adapt(t, codeBlock(t, installGuide, "resources:"))
	must.Succeed(t, os.WriteFile(file, []byte(kustomization), 0o600))
	kubectl(t, "-n", app.namespace, "create", "rolebinding", "admin", "--clusterrole=admin", "--user=alice")
	awaitPermission(t, app, "create", "roles")
	apply := []string{"--as=alice", "apply", "--server-side", "-k", overlay}
	must.Get(env.Kubectl(t.Context(), append(apply, "--dry-run=server")...)).Fails(t, "not currently held", "messaginginboxes/status")
	grantAsDocumented(t, app, installGuide)
	awaitPermission(t, app, "patch", "messaginginboxes", "--subresource=status")
	// The chart has the same manager, so it is enough that the user may create its objects.
	helm(t, "--kube-as-user=alice", "-n", app.namespace, "install", "inbox", chartDir(),
		"--set", "namespaced=true,crd.install=false,replicas=0")
	helm(t, "--kube-as-user=alice", "-n", app.namespace, "uninstall", "inbox")

	kubectl(t, apply...)
	kubectl(t, "-n", app.namespace, "rollout", "status", manager, "--timeout=3m")
	must.Equal(t, app.applyAndPrune(t, safe).Result, "Done", "the result of a run")

	must.Succeed(t, env.DefineMonitoringKinds(t.Context()))
	kustomization += codeBlock(t, monitoringGuide, "components:")
	must.Succeed(t, os.WriteFile(file, []byte(kustomization), 0o600))
	must.Get(env.Kubectl(t.Context(), append(apply, "--dry-run=server")...)).Fails(t, "forbidden", "servicemonitors")
	grantAsDocumented(t, app, monitoringGuide)
	awaitPermission(t, app, "create", "servicemonitors")
	kubectl(t, apply...)
	app.requireMonitoring(t)

	kubectl(t, "--as=alice", "-n", app.namespace, "delete", "inbox", "orders")
	kubectl(t, "--as=alice", "delete", "-k", overlay)
	helm(t, "--kube-as-user=alice", "-n", app.namespace, "install", "inbox", chartDir(),
		"--set", "namespaced=true,crd.install=false,replicas=0",
		"--set", "metrics.secure=false,metrics.serviceMonitor.enabled=true,metrics.alerts.enabled=true")
	helm(t, "--kube-as-user=alice", "-n", app.namespace, "uninstall", "inbox")
	kubectl(t, "-n", app.namespace, "delete", "role,rolebinding", "messaging-inbox-installer", "messaging-inbox-monitoring")
	left := kubectl(t, "-n", app.namespace, "get", "servicemonitors,prometheusrules,deployments,roles", "-o", "name")
	must.Equal(t, left, "", "objects after uninstalling")
}

// requireMonitoring checks that Prometheus would select the team's monitor and rules, and that the team's
// manager reports its leadership over plain HTTP.
func (app team) requireMonitoring(t *testing.T) {
	t.Helper()
	selected := kubectl(t, "-n", app.namespace, "get", "servicemonitors,prometheusrules", "-l", "release=metrics", "-o", "yaml")
	must.Contain(t, selected, "kind: ServiceMonitor", `namespace=~"`+app.namespace+`"`)

	path := "/api/v1/namespaces/" + app.namespace + "/services/http:messaging-inbox-metrics:metrics/proxy/metrics"
	leads := regexp.MustCompile(regexp.QuoteMeta(`leader_election_master_status{name="manager.messaginginbox.dev`) + `.*"} 1`)
	var metrics string
	var err error
	if !wait.Within(timeout, time.Second, func() bool {
		metrics, err = env.Kubectl(t.Context(), "get", "--raw", path)
		return leads.MatchString(metrics)
	}) {
		t.Fatalf("the metrics show no leader: %v\n%s", err, metrics)
	}
}

// Helm adopts the objects that kubectl installed, under a policy that requires a label. Uninstalling
// must keep the MessagingInboxes.
func TestHelm_AdoptsUpgradesAndUninstalls(t *testing.T) {
	app := newTeam(t)
	app.apply(t, safe)
	app.awaitReady(t)
	name, tag := imageOfManager(t)
	run := func(arguments ...string) {
		t.Helper()
		helm(t, append(arguments, "--namespace", environment.Namespace, "--timeout", "3m", "--wait")...)
	}
	values := "commonLabels.cost-center=platform,image.repository=" + name + ",image.tag=" + tag
	must.Cleanup(t, func() error { return env.Install(context.Background()) })
	requireCostCenter(t, app)
	run("install", "inbox", chartDir(), "--take-ownership", "--force-conflicts",
		"--set", values+",networkPolicy.enabled=true,jobAdmission.enabled=true")
	must.Equal(t, app.applyAndPrune(t, safe).Result, "Done", "the result of a run")
	must.Contain(t, kubectl(t, "-n", app.namespace, "logs", "-l", "messaginginbox.dev/inbox=orders,cost-center=platform"), "rowsDeleted")
	run("upgrade", "inbox", chartDir(), "--force-conflicts", "--set", values+",replicas=2")
	ready := kubectl(t, "-n", environment.Namespace, "get", manager, "-o", "jsonpath={.status.readyReplicas}")
	must.Equal(t, ready, "2", "managers after the upgrade")
	run("uninstall", "inbox")
	if inbox := app.inbox(t); !inbox.DeletionTimestamp.IsZero() {
		t.Error("uninstalling deleted the resource")
	}
}

// costCenterPolicy requires a label in two namespaces. Helm adopts the Deployment with an update.
const costCenterPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: cost-center}
spec:
  matchConstraints:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [%s, %s]}]
    resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}
    - {apiGroups: ["", batch], apiVersions: [v1], operations: [CREATE], resources: [pods, jobs]}
  validations:
  - expression: object.metadata.?labels["cost-center"].hasValue()
    message: cost-center is required
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: cost-center}
spec: {policyName: cost-center, validationActions: [Deny]}
`

// requireCostCenter enforces costCenterPolicy for the manager and the team until the test ends.
func requireCostCenter(t *testing.T, app team) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	enforced := func() bool {
		_, err := env.Kubectl(ctx, "-n", app.namespace, "create", "job", "unlabeled", "--image=none", "--dry-run=server")
		return err != nil && strings.Contains(err.Error(), "cost-center is required")
	}
	policy := fmt.Sprintf(costCenterPolicy, environment.Namespace, app.namespace)
	must.Succeed(t, env.Apply(ctx, app.namespace, policy))
	t.Cleanup(func() {
		must.Get(env.KubectlWith(ctx, policy, "delete", "-f", "-")).Or(t)
		wait.Until(t, "the policy ends", func() bool { return !enforced() })
	})
	wait.Until(t, "the policy takes effect", enforced)
}
