//go:build integration

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// runFromGuide runs the kubectl command of the plugin's guide that starts with prefix, and compares its
// output with the guide's.
func runFromGuide(t *testing.T, prefix string) {
	t.Helper()
	guide := string(must.Get(os.ReadFile("../../docs/guides/kubectl-plugin.md")).Or(t))
	_, block, found := strings.Cut(guide, "$ kubectl "+prefix)
	must.Equal(t, found, true, "the guide shows the command")
	block, _, _ = strings.Cut(block, "```")
	rest, documented, _ := strings.Cut(block, "\n")

	arguments := strings.Fields(strings.ReplaceAll(prefix+rest, "'", ""))
	binary := filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "kubectl")
	kubectl := exec.Command(binary, arguments...) // #nosec G204 G702 -- a command of our guide
	kubectl.Env = []string{"KUBECONFIG=" + apiServer.kubeconfig, "HOME=" + t.TempDir()}
	output := finish(t, kubectl, nil).must(t, exitDone).stdout
	must.Equal(t, strings.TrimSpace(output), strings.TrimSpace(documented))
}

func TestAcknowledge_MatchesPluginGuide(t *testing.T) {
	t.Parallel()
	const id = "lost-20261128-090000"
	put(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}})
	inbox := createInbox(t, "shop", "orders")
	inbox.Annotations = map[string]string{v1alpha1.AcknowledgeAnnotation: "lost-20260504-100000"}
	must.Succeed(t, kubeClient(t).Update(t.Context(), inbox))
	inbox.Status.Warnings = []v1alpha1.Warning{{Reason: v1alpha1.ReasonRecordsLost, ID: id, Message: "Records are gone."}}
	must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))

	runFromGuide(t, "get inbox orders -n shop -o jsonpath")
	runFromGuide(t, "annotate --overwrite")
	must.Equal(t, reread(t, inbox).Annotations[v1alpha1.AcknowledgeAnnotation], id)
}
