//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

const serviceAccount = "system:serviceaccount:" + environment.Namespace + ":messaging-inbox-manager"

func TestRBAC_DeniesUnusedPermissions(t *testing.T) {
	t.Parallel()
	for _, permission := range []string{
		"create pods", "delete pods", "create secrets", "update secrets", "delete secrets", "update messaginginboxes.messaginginbox.dev",
		"delete messaginginboxes.messaginginbox.dev", "update jobs.batch", "get configmaps", "list nodes",
		"get namespaces", "create rolebindings.rbac.authorization.k8s.io", "impersonate users",
	} {
		verb, resource, _ := strings.Cut(permission, " ")
		output, err := env.Kubectl(t.Context(), "auth", "can-i", verb, resource, "--all-namespaces", "--as="+serviceAccount)
		if err == nil || strings.TrimSpace(output) != "no" {
			t.Errorf("the operator may %s: %s", permission, output)
		}
	}
}

func TestManager_ResumesAfterRestart(t *testing.T) {
	app := newTeam(t)
	app.apply(t, safe)
	app.awaitReady(t)
	kubectl(t, "-n", environment.Namespace, "delete", "pod", "--all", "--wait=true")
	app.putSecret(t, "database", pgtest.As(t, app.serviceURL, pgtest.Superuser, "wrong"))
	app.awaitCondition(t, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonAuthenticationFailed)
	app.putSecret(t, "database", app.serviceURL)
	app.awaitReady(t)
}

func TestManager_LeaksNoPassword(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.applyAndPrune(t, safe)
	app.putSecret(t, "database", pgtest.As(t, app.serviceURL, pgtest.Superuser, "hunter2-wrong"))
	app.awaitCondition(t, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonAuthenticationFailed)
	app.mustNotLeak(t, env.Postgres.Password(), "hunter2-wrong")
}

// mustNotLeak fails if a password appears in logs, events or objects other than Secrets.
func (app team) mustNotLeak(t *testing.T, passwords ...string) {
	t.Helper()
	for what, text := range map[string]string{
		"the manager's log": kubectl(t, "-n", environment.Namespace, "logs", "deployment/messaging-inbox-manager"),
		"the pods' logs":    kubectl(t, "-n", app.namespace, "logs", "-l", "messaginginbox.dev/purpose=prune", "--tail=-1"),
		"the resource":      kubectl(t, "-n", app.namespace, "get", "inbox", "orders", "-o", "yaml"),
		"the events":        kubectl(t, "-n", app.namespace, "get", "events", "-o", "yaml"),
		"the Jobs and pods": kubectl(t, "-n", app.namespace, "get", "jobs,pods", "-o", "yaml"),
	} {
		if text == "" {
			t.Errorf("no output for %s", what)
		}
		for _, password := range passwords {
			if strings.Contains(text, password) {
				t.Errorf("a password is in %s", what)
			}
		}
	}
}

func TestMigration_BuildsLargeIndexInJob(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	// About 300 MiB, too large for the manager to build the index itself.
	app.execute(t, `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
			handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id));
		INSERT INTO messenger_inbox SELECT 'orders', md5(n::text) || repeat('x', 150), now() - n * interval '1 second'
		FROM generate_series(1, 700000) n;
		ANALYZE messenger_inbox`)
	if bytes := app.count(t, "SELECT pg_total_relation_size('messenger_inbox')"); bytes < 256<<20 {
		t.Fatalf("the table has only %d bytes", bytes)
	}
	app.apply(t, safe+"pruning: {suspend: true}")
	app.await(t, "an index on handled_at", func(inbox *v1alpha1.MessagingInbox) bool {
		return inbox.Status.Schema != nil && inbox.Status.Schema.Plan == nil &&
			meta.IsStatusConditionTrue(inbox.Status.Conditions, v1alpha1.ConditionReady)
	})
	jobs := kubectl(t, "-n", app.namespace, "get", "jobs", "-l", "messaginginbox.dev/purpose=migrate", "-o", "name")
	if strings.Count(jobs, "\n") != 1 {
		t.Errorf("migration Jobs = %q, want one", jobs)
	}
}

func TestDelete_CompletesWithoutDatabase(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.apply(t, safe)
	app.awaitReady(t)
	must.Succeed(t, env.Postgres.DropDatabase(t.Context(), app.namespace))
	kubectl(t, "-n", app.namespace, "delete", "inbox", "orders", "--timeout=30s")
	kubectl(t, "delete", "namespace", app.namespace, "--timeout=90s")
}

func TestManager_ServesHealthProbes(t *testing.T) {
	t.Parallel()
	pod := strings.TrimPrefix(strings.TrimSpace(kubectl(t, "-n", environment.Namespace, "get", "pods", "-o", "name")), "pod/")
	base := "/api/v1/namespaces/" + environment.Namespace + "/pods/" + pod
	for _, probe := range []string{"healthz", "readyz"} {
		// On a busy machine a manager can lose its lease, and is then started again.
		wait.Until(t, probe+" answers ok", func() bool {
			answer, err := env.Kubectl(t.Context(), "get", "--raw", base+":8081/proxy/"+probe)
			return err == nil && answer == "ok"
		})
	}
}
