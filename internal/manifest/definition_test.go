package manifest

import (
	"testing"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/config/crd"
	"github.com/messaginginbox/operator/test/support/must"
)

// The API server rejects a CRD whose CEL rules exceed the estimated cost limit. This test detects
// that without a cluster.
func TestCRD_PassesAPIServerValidation(t *testing.T) {
	var versioned apiextensionsv1.CustomResourceDefinition
	must.Succeed(t, yaml.UnmarshalStrict(crd.Definition, &versioned))
	apiextensionsv1.SetDefaults_CustomResourceDefinition(&versioned)
	apiextensionsv1.SetDefaults_CustomResourceDefinitionSpec(&versioned.Spec)
	var internal apiextensions.CustomResourceDefinition
	must.Succeed(t,
		apiextensionsv1.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(&versioned,
			&internal, nil))
	internal.Status.StoredVersions = []string{versioned.Spec.Versions[0].Name}
	for _, errs := range validation.ValidateCustomResourceDefinition(t.Context(), &internal) {
		t.Error(errs)
	}
}

func TestCRD_StaysSmall(t *testing.T) {
	const limit = 150 << 10
	if size := len(crd.Definition); size > limit {
		t.Errorf("the CRD has %d bytes, more than %d: client-side kubectl apply stores it in an "+
			"annotation of at most 256 KiB", size, limit)
	}
}
