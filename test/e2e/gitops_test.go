//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
)

const crd = "crd/messaginginboxes.messaginginbox.dev"

// Not parallel: this test removes the operator.
func TestDelete_CompletesInAnyOrder(t *testing.T) {
	deleteTeam := func(app team) { kubectl(t, "delete", "namespace", app.namespace, "--timeout=150s") }
	ready := func() team {
		app := newTeam(t)
		app.apply(t, safe)
		app.awaitReady(t)
		return app
	}

	t.Run("the namespace first", func(*testing.T) { deleteTeam(ready()) })

	t.Run("the operator first", func(t *testing.T) {
		app := ready()
		kubectl(t, "delete", "namespace", environment.Namespace, "--timeout=150s")
		kubectl(t, "-n", app.namespace, "delete", "inbox", "orders", "--timeout=30s")
		deleteTeam(app)
		must.Succeed(t, env.Install(t.Context()))
	})

	// The manager is not restarted: it finds the CRD again by itself.
	t.Run("the CRD first", func(t *testing.T) {
		app := ready()
		kubectl(t, "delete", crd, "--timeout=60s")
		// The API server may briefly keep serving the type, with an empty list.
		if left, err := env.Kubectl(t.Context(), "-n", app.namespace, "get", "inbox", "-o", "name"); err == nil && left != "" {
			t.Errorf("without the CRD there is still %q", left)
		}
		must.Succeed(t, env.Install(t.Context()))
		app.apply(t, safe)
		app.awaitReady(t)
		deleteTeam(app)
	})
}

// Argo CD sync waves and Flux dependencies wait for the same condition.
func TestReady_BlocksKubectlWait(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.apply(t, safe+"database: {secretRef: {name: comes-later}}")
	app.awaitCondition(t, v1alpha1.ConditionReady, "False", v1alpha1.ReasonSecretNotFound)
	wait := []string{"-n", app.namespace, "wait", "--for=condition=Ready", "inbox/orders"}
	if output, err := env.Kubectl(t.Context(), append(wait, "--timeout=2s")...); err == nil {
		t.Fatalf("kubectl wait succeeded without the Secret: %s", output)
	}
	app.putSecret(t, "comes-later", app.serviceURL)
	if output := kubectl(t, append(wait, "--timeout="+timeout.String())...); !strings.Contains(output, "condition met") {
		t.Errorf("kubectl wait = %q", output)
	}
}

func TestApply_CausesNoDrift(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	manifest := manifests.WithDefaultRetention(
		manifestHeader + "  database: {secretRef: {name: database}}\n  discardsFailedMessages: true\n  " + safe)
	serverSide := func(verb string) string {
		t.Helper()
		return must.Get(env.KubectlWith(t.Context(), manifest, "-n", app.namespace, verb,
			"--server-side", "--field-manager=gitops", "-f", "-")).Or(t)
	}
	serverSide("apply")
	app.awaitReady(t)
	before := app.inbox(t)
	serverSide("apply")
	if after := app.inbox(t); after.Generation != before.Generation {
		t.Errorf("the generation went from %d to %d", before.Generation, after.Generation)
	}
	// kubectl diff fails when there is a difference.
	if output := serverSide("diff"); output != "" {
		t.Errorf("the resource differs from its manifest:\n%s", output)
	}
	if output := kubectl(t, "diff", "--server-side", "-f", env.Manifest()); output != "" {
		t.Errorf("the operator differs from its manifest:\n%s", output)
	}
}
