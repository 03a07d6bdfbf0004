package crd

import (
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/must"
)

// kubectl explain and the API reference show a field's description, but not its default.
func TestSpec_DescriptionsStateDefaults(t *testing.T) {
	var definition apiextensionsv1.CustomResourceDefinition
	must.Succeed(t, yaml.Unmarshal(Definition, &definition))
	mustStateDefaults(t, definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"])
}

func mustStateDefaults(t *testing.T, schema apiextensionsv1.JSONSchemaProps) {
	t.Helper()
	if schema.Default != nil {
		value := strings.Trim(string(schema.Default.Raw), `"`)
		if value != "" && value != "{}" {
			must.Contain(t, schema.Description, "Default: "+value+".")
		}
	}
	if schema.Items != nil {
		mustStateDefaults(t, *schema.Items.Schema)
	}
	for _, property := range schema.Properties {
		mustStateDefaults(t, property)
	}
}
