//go:build integration && extended

package docs

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
)

const argoCDConfigMap = `apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  labels: {app.kubernetes.io/part-of: argocd}
data:
  url: https://argocd.example.com
  oidc.config: "name: SSO"
`

// A server-side apply takes over the keys of a client-side apply, and erases those that it omits.
func TestGitOpsGuide_KeepsOtherKeysOfArgoCDConfigMap(t *testing.T) {
	t.Parallel()
	server, _, err := apiserver.StartWith()
	must.Succeed(t, err)
	must.Cleanup(t, server.Stop)
	dir := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "kubeconfig"), server.KubeConfig, 0o600))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "before.yaml"), []byte(argoCDConfigMap), 0o600))
	install := search(t, "`(kubectl [^`]*config/argocd[^`]*)`", "docs/guides/gitops.md")[0].text

	terminal := newShell(t, root)
	for _, text := range []string{
		"dir='" + dir + "'",
		`export KUBECONFIG="$dir/kubeconfig" KUBECACHEDIR="$dir/cache" PATH="$KUBEBUILDER_ASSETS:$PATH"`,
		"kubectl create namespace argocd",
		`kubectl -n argocd apply -f "$dir/before.yaml"`,
		install,
		`kubectl -n argocd get configmap argocd-cm -o yaml > "$dir/after.yaml"`,
	} {
		terminal.run(t, command{text: text})
	}

	var want, got corev1.ConfigMap
	must.Succeed(t, yaml.Unmarshal([]byte(argoCDConfigMap), &want))
	want.Data["resource.customizations.health.messaginginbox.dev_MessagingInbox"] = read(t, "config/argocd/health.lua")
	must.Succeed(t, yaml.Unmarshal(must.Get(os.ReadFile(filepath.Join(dir, "after.yaml"))).Or(t), &got))
	if !maps.Equal(got.Data, want.Data) {
		t.Errorf("data = %q, want %q", got.Data, want.Data)
	}
	if !maps.Equal(got.Labels, want.Labels) {
		t.Errorf("labels = %q, want %q", got.Labels, want.Labels)
	}
	must.Contain(t, read(t, "config/argocd/kustomization.yaml"), install)
}
