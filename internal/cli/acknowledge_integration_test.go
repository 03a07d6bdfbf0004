//go:build integration

package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

const testLoss = "lost-20260504-100000"

func createInboxWithWarnings(t *testing.T) *v1alpha1.MessagingInbox {
	t.Helper()
	inbox := createInbox(t, newNamespace(t), "orders")
	inbox.Status.Warnings = []v1alpha1.Warning{
		{Reason: v1alpha1.ReasonRecordsLost, Message: "Records are gone.", Critical: true, ID: testLoss},
		{Reason: v1alpha1.ReasonUnreadableMessages, Message: "A message has no readable id."},
	}
	must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))
	return inbox
}

func TestAcknowledge_ChangesNothingWithoutCurrentID(t *testing.T) {
	t.Parallel()
	inbox := createInboxWithWarnings(t)
	run := func(id ...string) outcome {
		return runPlugin(t, append([]string{"acknowledge", "-n", inbox.Namespace, "orders"}, id...)...)
	}
	list := run().must(t, exitDone, "Records are gone.", "recreate a dropped table", "-n "+inbox.Namespace+" orders "+testLoss+"\n")
	must.Equal(t, strings.Contains(list.stdout, v1alpha1.ReasonUnreadableMessages), false, "a warning without an id is listed")
	run("lost-20250101-000000").must(t, exitFailure, `no warning with the id "lost-20250101-000000"`)
	run("").must(t, exitFailure, `no warning with the id ""`)
	must.Equal(t, reread(t, inbox).ResourceVersion, inbox.ResourceVersion)
}

func TestAcknowledge_ExplainsAnnotatesAndWaits(t *testing.T) {
	t.Parallel()
	inbox := createInboxWithWarnings(t)
	arguments := []string{"acknowledge", "-n", inbox.Namespace, "inbox/orders", testLoss}
	finish(t, plugin(t, arguments...), func(*os.Process) {
		wait.Until(t, "the annotation is set", func() bool {
			inbox = reread(t, inbox)
			return inbox.Annotations[v1alpha1.AcknowledgeAnnotation] == testLoss
		})
		runPlugin(t, append(arguments, "--timeout", "0s")...).must(t, exitIncomplete, "has not ended after 0s")
		inbox = reread(t, inbox)
		inbox.Status.Warnings = inbox.Status.Warnings[1:]
		must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))
	}).must(t, exitDone, "Records are gone.\nAcknowledging ends the warning", "the warning has ended\n")
	runPlugin(t, "acknowledge", "-n", inbox.Namespace, "orders").must(t, exitDone, "has no warning that can be acknowledged")
}
