package crd

import (
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestStatus_StaysSmall(t *testing.T) {
	const limit = 80
	var definition apiextensionsv1.CustomResourceDefinition
	must.Succeed(t, yaml.Unmarshal(Definition, &definition))
	n := leafFields(definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"])
	t.Logf("the status has %d leaf fields", n)
	if n > limit {
		t.Errorf("the limit is %d: put telemetry into metrics", limit)
	}
}

func leafFields(schema apiextensionsv1.JSONSchemaProps) int {
	if schema.Items != nil {
		return leafFields(*schema.Items.Schema)
	}
	n := 0
	for _, property := range schema.Properties {
		n += leafFields(property)
	}
	return max(n, 1)
}
