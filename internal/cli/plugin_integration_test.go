//go:build integration

package cli

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestSuspendAndResume_PatchOneField(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	inbox := createInbox(t, namespace, "orders")
	runPlugin(t, "suspend", "orders", "-n", namespace).must(t, exitDone, "messaginginbox.messaginginbox.dev/orders suspended\n")
	suspended := reread(t, inbox)
	if !suspended.Spec.Suspend {
		t.Fatal("spec.suspend is false after suspend")
	}
	runPlugin(t, "suspend", "orders", "-n", namespace).must(t, exitDone, "orders was already suspended")
	must.Equal(t, reread(t, inbox).ResourceVersion, suspended.ResourceVersion, "resource version after the second suspend")
	out := runPlugin(t, "resume", "inbox/orders", "-n", namespace).must(t, exitDone, "orders resumed\n")
	if strings.Contains(out.stderr, "Warning") {
		t.Errorf("unexpected warning: %s", out.stderr)
	}
	resumed := reread(t, inbox)
	resumed.Spec.Suspend = inbox.Spec.Suspend
	if before, after := encode(t, inbox.Spec), encode(t, resumed.Spec); before != after {
		t.Errorf("the spec was\n%s\nand is\n%s", before, after)
	}
	runPlugin(t, "resume", "orders", "-n", namespace).must(t, exitDone, "orders was not suspended")
	runPlugin(t, "suspend", "nothing", "-n", namespace).must(t, exitFailure,
		"reading nothing in namespace "+namespace+`: messaginginboxes.messaginginbox.dev "nothing" not found`)
}

func encode(t *testing.T, value any) string {
	t.Helper()
	document := must.Get(json.Marshal(value)).Or(t)
	return string(document)
}

func TestSuspend_WarnsThatRenewalStops(t *testing.T) {
	t.Parallel()
	inbox := createInbox(t, newNamespace(t), "orders")
	inbox.Status.Renewal = &v1alpha1.RenewalStatus{Deadline: new(metav1.Date(2030, 1, 2, 3, 0, 0, 0, time.UTC))}
	must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))
	out := runPlugin(t, "suspend", "orders", "-n", inbox.Namespace).
		must(t, exitDone, "not renewed", "2030-01-02T03:00:00Z", "spec.pruning.suspend")
	must.Equal(t, out.stdout, resourceName("orders")+" suspended\n")
}

func TestSuspend_WarnsAboutFieldManager(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	inbox := createInbox(t, namespace, "orders")
	applied := &v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{
			Name: "orders", Namespace: namespace,
		}, Spec: inbox.Spec,
	}
	setKind(applied)
	document := encode(t, applied)
	must.Succeed(t,
		kubeClient(t).Patch(t.Context(), applied, client.RawPatch("application/apply-patch+yaml", []byte(document)),
			client.FieldOwner("deploy-bot"), client.ForceOwnership))
	runPlugin(t, "suspend", "orders", "-n", namespace).must(t, exitDone,
		"Warning: deploy-bot manages this resource", "Set spec.suspend: true in its manifest")
	if !reread(t, inbox).Spec.Suspend {
		t.Error("spec.suspend is false after the warning")
	}
}

// awaitRequest returns the resource once it has a request of the given kind.
func awaitRequest(t *testing.T, inbox *v1alpha1.MessagingInbox, kind string) *v1alpha1.MessagingInbox {
	t.Helper()
	wait.Until(t, "the run is requested", func() bool {
		inbox = reread(t, inbox)
		return strings.HasPrefix(inbox.Annotations[v1alpha1.RequestAnnotation], kind+"@")
	})
	return inbox
}

func TestRunRequest_ReportsOutcome(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		command, kind, result string
		code                  int
		output                string
	}{
		{"prune --now", "prune", "Done", exitDone, "orders prune requested\nDone: details\n"},
		{"prune --dry-run -o yaml", "dry-run", "Done", exitDone, "result: Done\n"},
		{"prune --now", "prune", "Incomplete", exitIncomplete, "Incomplete: details"},
		{"prune --now", "prune", "Refused", exitRefused, "Refused: details"},
		{"prune --now", "prune", "Stopped", exitFailure, "Stopped: details"},
	} {
		t.Run(test.kind+" "+test.result, func(t *testing.T) {
			t.Parallel()
			inbox := createInbox(t, newNamespace(t), "orders")
			finish(t, plugin(t, strings.Fields(test.command+" orders -n "+inbox.Namespace)...), func(*os.Process) {
				inbox = awaitRequest(t, inbox, test.kind)
				inbox.Status.LastRequest = &v1alpha1.RequestStatus{
					ID: inbox.Annotations[v1alpha1.RequestAnnotation], Result: test.result, Message: "details",
				}
				must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))
			}).must(t, test.code, test.output)
		})
	}
}

func TestRunRequest_StopsWaiting(t *testing.T) {
	t.Parallel()
	inbox := createInbox(t, newNamespace(t), "orders")
	inbox.Status.LastRequest = &v1alpha1.RequestStatus{ID: "prune@earlier", Result: "Done"}
	must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))
	finish(t, plugin(t, "prune", "orders", "--dry-run", "-n", inbox.Namespace), func(*os.Process) {
		awaitRequest(t, inbox, "dry-run")
		runPlugin(t, "prune", "orders", "--now", "--timeout", "100ms", "-n", inbox.Namespace).
			must(t, exitIncomplete, "has not started the run after 100ms")
	}).must(t, exitFailure, "another client replaced")
}

// The permissions listed in docs/guides/kubectl-plugin.md must be sufficient.
func TestPlugin_NeedsOnlyNamespacedPermissions(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	setStatus(t, createInbox(t, namespace, "orders"))
	put(t, &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Name: "member", Namespace: namespace}, Rules: []rbacv1.PolicyRule{
		{
			APIGroups: []string{v1alpha1.GroupVersion.Group}, Resources: []string{"messaginginboxes"},
			Verbs: []string{"get", "list", "patch"},
		},
	}})
	put(t, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "member", Namespace: namespace},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: "member"},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, APIGroup: rbacv1.GroupName, Name: namespace}},
	})
	member := func(arguments ...string) []string { return append(arguments, "-n", namespace, "--as", namespace) }
	runPlugin(t, member("status")...).must(t, exitDone, "  Ready\n")
	runPlugin(t, "status", "-A", "--as", namespace).must(t, exitFailure, "listing the resources of all namespaces", "forbidden")
	runPlugin(t, member("prune", "orders", "--now", "--timeout", "100ms")...).must(t, exitIncomplete, "prune requested")
	runPlugin(t, member("prune", "inbox/orders", "--dry-run", "--wait=false", "-o", "name")...).must(t, exitDone, resourceName("orders"))
	runPlugin(t, member("suspend", "orders")...).must(t, exitDone, "orders suspended")
}

func TestStatus_OneAndAllNamespaces(t *testing.T) {
	t.Parallel()
	here, there := newNamespace(t), newNamespace(t)
	setStatus(t, createInbox(t, here, "orders"))
	// A single resource is shown in full.
	runPlugin(t, "status", "-n", here).must(t, exitDone, here+"/orders\n", "  Ready\n")
	unsafe := createInbox(t, there, "newsletter")
	message := metav1.Condition{
		Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonTooShort, Message: "Set spec.retention.period to 16d18h or more.",
	}
	ready, safe := message, message
	ready.Type, safe.Type = v1alpha1.ConditionReady, v1alpha1.ConditionRetentionSafe
	setStatus(t, unsafe, ready, safe)

	runPlugin(t, "status", "newsletter", "-n", there).must(t, exitDone, there+"/newsletter\n", "Not ready (TooShort)",
		"RetentionSafe: Set spec.retention.period to 16d18h or more.\n")
	all := runPlugin(t, "status", "-A").must(t, exitDone)
	for _, line := range [][]string{
		{here, "orders", "Ready"},
		{there, "newsletter", "Not", "ready", "(TooShort)"},
	} {
		if !slices.ContainsFunc(strings.Split(all.stdout, "\n"), func(shown string) bool {
			return strings.HasPrefix(strings.Join(strings.Fields(shown), " "), strings.Join(line, " "))
		}) {
			t.Errorf("no line begins with %v in\n%s", line, all.stdout)
		}
	}

	runPlugin(t, "status", "-n", here, "-o", "name").must(t, exitDone, "messaginginbox.messaginginbox.dev/orders\n")
	var list v1alpha1.MessagingInboxList
	out := runPlugin(t, "status", "-n", here, "-o", "json").must(t, exitDone)
	if err := json.Unmarshal([]byte(out.stdout), &list); err != nil || list.Kind != "MessagingInboxList" ||
		len(list.Items) != 1 || list.Items[0].Kind != v1alpha1.Kind {
		t.Errorf("%v: %s", err, out.stdout)
	}
	runPlugin(t, "status", "inbox/orders", "-n", here, "-o", "yaml").must(t, exitDone, "\nkind: MessagingInbox\n",
		"\n  name: orders\n")
	runPlugin(t, "status", "-n", newNamespace(t)).must(t, exitDone, "No MessagingInbox found in namespace ")
	runPlugin(t, "status", "--context", "elsewhere").must(t, exitFailure, `context "elsewhere" does not exist`)
}

func TestWindowAndCompletion_ReadCluster(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	createInbox(t, namespace, "orders")
	createInbox(t, namespace, "newsletter")
	runPlugin(t, "window", "inbox/orders", "-n", namespace).must(t, exitDone, namespace+"/orders\n",
		"RetentionSafe: True (Succeeded)")
	runPlugin(t, "window", "-n", namespace).must(t, exitDone, namespace+"/newsletter\n", "\n\n"+namespace+"/orders\n")
	out := runPlugin(t, "__complete", "status", "-n", namespace, "o").must(t, exitDone)
	if !strings.HasPrefix(out.stdout, "orders\n:4\n") {
		t.Errorf("the completions are\n%s", out.stdout)
	}
	runPlugin(t, "__complete", "suspend", "-n", namespace, "").must(t, exitDone, "newsletter\norders\n:4\n")
	runPlugin(t, "__complete", "status", "-n", namespace).must(t, exitDone, namespace+"\n")
}

func TestPlugin_PrintsEmptyListsInJSON(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	runPlugin(t, "window", "-n", namespace, "-o", "json").must(t, exitDone, `"inboxes": []`)
	runPlugin(t, "status", "-n", namespace, "-o", "json").must(t, exitDone, `"items": []`)
	runPlugin(t, "window", "-n", namespace).must(t, exitDone, "No MessagingInbox found in namespace ")
}
