//go:build integration

package chart

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/cli"
	"helm.sh/helm/v4/pkg/kube"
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
	configuration *action.Configuration
	kube          client.Client
}

func newHelm(t *testing.T) helm {
	t.Helper()
	server, config, err := apiserver.StartWith()
	must.Succeed(t, err)
	must.Cleanup(t, server.Stop)
	settings := cli.New()
	settings.KubeConfig = filepath.Join(t.TempDir(), "kubeconfig")
	must.Succeed(t, os.WriteFile(settings.KubeConfig, server.KubeConfig, 0o600))
	settings.SetNamespace(namespace)
	configuration := action.NewConfiguration()
	must.Succeed(t, configuration.Init(settings.RESTClientGetter(), namespace, "secret"))
	return helm{configuration, must.Get(apiserver.Client(config, clientgoscheme.AddToScheme, extensions.AddToScheme)).Or(t)}
}

func (h helm) install(t *testing.T, c *chart.Chart) {
	t.Helper()
	install := action.NewInstall(h.configuration)
	install.ReleaseName, install.Namespace, install.CreateNamespace = "inbox", namespace, true
	install.ServerSideApply, install.WaitStrategy = true, kube.HookOnlyStrategy
	must.Get(install.Run(c, nil)).Or(t)
}

func (h helm) upgrade(t *testing.T, c *chart.Chart, values string) {
	t.Helper()
	upgrade := action.NewUpgrade(h.configuration)
	upgrade.Namespace, upgrade.ServerSideApply, upgrade.WaitStrategy = namespace, "auto", kube.HookOnlyStrategy
	must.Get(upgrade.Run("inbox", c, parseYAML(t, values))).Or(t)
}

// previousChart returns a chart whose CRD lacks spec.businessKeys.
func previousChart(t *testing.T) *chart.Chart {
	t.Helper()
	c := loadChart(t)
	i := slices.IndexFunc(c.Files, func(file *common.File) bool {
		return bytes.Contains(file.Data, []byte("kind: CustomResourceDefinition"))
	})
	changed := bytes.Replace(c.Files[i].Data, []byte("\n              businessKeys:\n"), []byte("\n              olderName:\n"), 1)
	if bytes.Equal(changed, c.Files[i].Data) {
		t.Fatal("the CRD has no spec.businessKeys")
	}
	c.Files[i].Data = changed
	return c
}

func (h helm) crdHasBusinessKeys(t *testing.T) bool {
	t.Helper()
	var found extensions.CustomResourceDefinition
	must.Succeed(t, h.kube.Get(t.Context(), client.ObjectKey{Name: crdName}, &found))
	_, known := found.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties["businessKeys"]
	return known
}

func TestHelm_UpgradesCRDAndKeepsResources(t *testing.T) {
	h := newHelm(t)
	h.install(t, previousChart(t))
	if h.crdHasBusinessKeys(t) {
		t.Fatal("the previous chart installed the current CRD")
	}
	inbox := &unstructured.Unstructured{Object: parseYAML(t, `
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {namespace: default, name: orders}
spec:
  database: {secretRef: {name: database}}
  transports: [{name: orders, type: amqp}]
`)}
	must.Succeed(t, h.kube.Create(t.Context(), inbox))

	h.upgrade(t, loadChart(t), "replicas: 2")
	if !h.crdHasBusinessKeys(t) {
		t.Error("the upgrade did not update the CRD")
	}
	var manager apps.Deployment
	must.Succeed(t, h.kube.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "messaging-inbox-manager"}, &manager))
	if *manager.Spec.Replicas != 2 {
		t.Errorf("%d replicas after the upgrade, want 2", *manager.Spec.Replicas)
	}

	uninstall := action.NewUninstall(h.configuration)
	uninstall.WaitStrategy = kube.HookOnlyStrategy
	must.Get(uninstall.Run("inbox")).Or(t)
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

	h.install(t, loadChart(t)) // adopts the remaining CRD
	must.Succeed(t, h.kube.Get(t.Context(), client.ObjectKeyFromObject(inbox), inbox))
}
