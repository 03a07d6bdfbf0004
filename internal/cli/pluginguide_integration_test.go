//go:build integration

package cli

import (
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

// documentedOutput returns the output that the plugin's guide shows for a command line.
func documentedOutput(t *testing.T, arguments []string) string {
	t.Helper()
	guide := string(must.Get(os.ReadFile("../../docs/guides/kubectl-plugin.md")).Or(t))
	_, afterCommand, found := strings.Cut(guide, "$ kubectl inbox "+strings.Join(arguments, " ")+"\n")
	must.Equal(t, found, true, "the guide shows the command")
	output, _, _ := strings.Cut(afterCommand, "```")
	return output
}

func TestAcknowledge_MatchesPluginGuide(t *testing.T) {
	t.Parallel()
	const id = "late-20261128-090000"
	put(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}})
	inbox := createInbox(t, "shop", "orders")
	// The guide omits the warning's message.
	inbox.Status.Warnings = []v1alpha1.Warning{{Reason: v1alpha1.ReasonRenewalOverdue, ID: id, Message: "..."}}
	must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))

	list := []string{"acknowledge", "orders", "-n", "shop"}
	must.Equal(t, runPlugin(t, list...).must(t, exitDone).stdout, documentedOutput(t, list))

	acknowledge := []string{"acknowledge", "-n", "shop", "orders", id}
	endWarning := func(*os.Process) {
		wait.Until(t, "the annotation is set", func() bool {
			inbox = reread(t, inbox)
			return inbox.Annotations[v1alpha1.AcknowledgeAnnotation] == id
		})
		inbox.Status.Warnings = nil
		must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))
	}
	acknowledged := finish(t, plugin(t, acknowledge...), endWarning).must(t, exitDone)
	must.Equal(t, acknowledged.stdout, documentedOutput(t, acknowledge))
}
