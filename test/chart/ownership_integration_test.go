//go:build integration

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

// The API server adds defaults. Where it adds one to a field that has one owner as a whole, such as fieldRef, the next tool that applies
// the same manifest differs from what is stored, and is refused: Argo CD after kubectl, or kubectl --server-side after kubectl without it.
func TestAnotherToolCanApplyTheSameManifest(t *testing.T) {
	config := apiserver.RunWith(t)
	kube := must.Get(apiserver.Client(config, clientgoscheme.AddToScheme)).Or(t)
	for into, manifest := range map[string]string{
		namespace:         customized(t, "default", "high-availability", "network-policy", "job-admission", "secrets-per-namespace"),
		"messaging-inbox": customized(t, "namespaced", "plain-metrics"),
	} {
		t.Run(into, func(t *testing.T) {
			must.Succeed(t, kube.Create(t.Context(), &core.Namespace{ObjectMeta: metav1.ObjectMeta{Name: into}}))
			for _, tool := range []string{"first", "second"} {
				for of, text := range objects(t, manifest) {
					object := &unstructured.Unstructured{Object: values(t, text)}
					if err := kube.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(object), client.FieldOwner(tool)); err != nil {
						t.Errorf("the %s tool, %s: %v", tool, of, err)
					}
				}
			}
		})
	}
}
