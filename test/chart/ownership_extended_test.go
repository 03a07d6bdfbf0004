//go:build integration && extended

package chart

import (
	"testing"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
)

// If the API server defaults part of an atomic field such as fieldRef, a second field manager that
// applies the same manifest gets a conflict. The manifests must therefore include those defaults.
func TestManifests_ApplyWithoutFieldConflicts(t *testing.T) {
	config := apiserver.RunWith(t)
	kube := must.Get(apiserver.Client(config, clientgoscheme.AddToScheme)).Or(t)
	for target, manifest := range map[string]string{
		namespace:         buildOverlay(t, "default", "high-availability", "network-policy", "job-admission", "secrets-per-namespace"),
		"messaging-inbox": buildOverlay(t, "namespaced", "plain-metrics"),
	} {
		t.Run(target, func(t *testing.T) {
			must.Succeed(t, kube.Create(t.Context(), &core.Namespace{ObjectMeta: metav1.ObjectMeta{Name: target}}))
			for _, tool := range []string{"first", "second"} {
				for name, text := range objects(t, manifest) {
					object := &unstructured.Unstructured{Object: parseYAML(t, text)}
					desired := client.ApplyConfigurationFromUnstructured(object)
					if err := kube.Apply(t.Context(), desired, client.FieldOwner(tool)); err != nil {
						t.Errorf("the %s tool, %s: %v", tool, name, err)
					}
				}
			}
		})
	}
}
