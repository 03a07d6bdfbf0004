//go:build integration

package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestAuditGuide_PodPassesResourceQuota(t *testing.T) {
	t.Parallel()
	environment, config, err := apiserver.Start()
	must.Succeed(t, err)
	must.Cleanup(t, environment.Stop)
	kube := must.Get(apiserver.Client(config, corev1.AddToScheme)).Or(t)
	must.Succeed(t, kube.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}))

	hard := corev1.ResourceList{}
	used := corev1.ResourceList{}
	for name, amount := range map[corev1.ResourceName]string{
		"requests.cpu": "1", "requests.memory": "1Gi", "limits.cpu": "2", "limits.memory": "1Gi",
	} {
		hard[name] = resource.MustParse(amount)
		used[name] = resource.MustParse("0")
	}
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "compute"}, Spec: corev1.ResourceQuotaSpec{Hard: hard},
	}
	must.Succeed(t, kube.Create(t.Context(), quota))
	quota.Status = corev1.ResourceQuotaStatus{Hard: hard, Used: used} // No controller manager sets it.
	must.Succeed(t, kube.Status().Update(t.Context(), quota))
	wait.Until(t, "the quota rejects a pod without resources", func() bool {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "probe"},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "probe", Image: "probe"}}},
		}
		return strings.Contains(fmt.Sprint(kube.Create(t.Context(), pod, client.DryRunAll)), "failed quota")
	})

	dir := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "kubeconfig"), environment.KubeConfig, 0o600))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "inbox.yaml"), nil, 0o600))
	script := search(t, "(?s)```sh\n(kubectl -n shop run .*?)```", auditGuide)[0].text
	// Without a kubelet the pod never starts, so kubectl must not attach to it.
	script = strings.Replace(script, " -i --rm --quiet", "", 1)
	bash := newShell(t, dir)
	bash.run(t, command{text: `export KUBECONFIG=kubeconfig KUBECACHEDIR=cache PATH="$KUBEBUILDER_ASSETS:$PATH"`})
	bash.run(t, command{script, "pod/inbox-audit created"})
}
