//go:build integration && extended

package chart

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	rbac "k8s.io/api/rbac/v1"
	extensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
)

const crdName = "messaginginboxes.messaginginbox.dev"

// helm runs Helm against an API server without nodes, so it never waits for pods.
type helm struct {
	kubeconfig string
	kube       client.Client
}

func newHelm(t *testing.T) helm {
	t.Helper()
	server, config, err := apiserver.StartWith()
	must.Succeed(t, err)
	must.Cleanup(t, server.Stop)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must.Succeed(t, os.WriteFile(kubeconfig, server.KubeConfig, 0o600))
	return helm{kubeconfig, must.Get(apiserver.Client(config, clientgoscheme.AddToScheme, extensions.AddToScheme)).Or(t)}
}

func (h helm) run(t *testing.T, arguments ...string) {
	t.Helper()
	must.Get(tool(t, "", "helm", append(arguments, "--kubeconfig", h.kubeconfig, "--namespace", namespace)...)).Or(t)
}

// previousChart returns a copy of the chart whose CRD has the additional field spec.olderField.
func previousChart(t *testing.T) string {
	t.Helper()
	const next = "\n              database:\n"
	dir := t.TempDir()
	must.Succeed(t, os.CopyFS(dir, os.DirFS(chartDir)))
	file := filepath.Join(dir, "files", "messaginginboxes.yaml")
	current := must.Get(os.ReadFile(file)).Or(t)
	previous := bytes.Replace(current, []byte(next), []byte("\n              olderField: {type: string}"+next), 1)
	must.Succeed(t, os.WriteFile(file, previous, 0o600))
	return dir
}

func (h helm) hasPreviousCRD(t *testing.T) bool {
	t.Helper()
	var found extensions.CustomResourceDefinition
	must.Succeed(t, h.kube.Get(t.Context(), client.ObjectKey{Name: crdName}, &found))
	_, known := found.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties["olderField"]
	return known
}

func TestHelm_UpgradesCRDAndKeepsResources(t *testing.T) {
	h := newHelm(t)
	h.run(t, "install", "inbox", previousChart(t), "--create-namespace")
	if !h.hasPreviousCRD(t) {
		t.Fatal("the previous chart installed the current CRD")
	}
	inbox := &unstructured.Unstructured{Object: parseYAML(t, `
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {namespace: default, name: orders}
spec:
  database: {secretRef: {name: database}}
  retention: {applicationPeriod: 7d}
  transports: [{name: orders, type: amqp}]
`)}
	must.Succeed(t, h.kube.Create(t.Context(), inbox))

	h.run(t, "upgrade", "inbox", chartDir, "--set", "replicas=2")
	if h.hasPreviousCRD(t) {
		t.Error("the upgrade did not update the CRD")
	}
	var manager apps.Deployment
	must.Succeed(t, h.kube.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "messaging-inbox-manager"}, &manager))
	if *manager.Spec.Replicas != 2 {
		t.Errorf("%d replicas after the upgrade, want 2", *manager.Spec.Replicas)
	}

	h.run(t, "uninstall", "inbox")
	for _, object := range []client.Object{
		&apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "messaging-inbox-manager"}},
		&core.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "messaging-inbox-manager"}},
		&rbac.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "messaging-inbox-manager"}},
	} {
		if err := h.kube.Get(t.Context(), client.ObjectKeyFromObject(object), object); !apierrors.IsNotFound(err) {
			t.Errorf("%T %s exists after uninstall: %v", object, object.GetName(), err)
		}
	}
	must.Succeed(t, h.kube.Get(t.Context(), client.ObjectKeyFromObject(inbox), inbox))

	h.run(t, "install", "inbox", chartDir) // adopts the remaining CRD
	must.Succeed(t, h.kube.Get(t.Context(), client.ObjectKeyFromObject(inbox), inbox))
}
