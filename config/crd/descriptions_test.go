package crd

import (
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/must"
)

// kubectl explain must describe everything that kubectl get -o yaml can print.
func TestCRD_DescribesEveryField(t *testing.T) {
	var definition apiextensionsv1.CustomResourceDefinition
	must.Succeed(t, yaml.Unmarshal(Definition, &definition))
	for _, name := range []string{"spec", "status"} {
		mustBeDescribed(t, name, definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties[name])
	}
}

func mustBeDescribed(t *testing.T, path string, field apiextensionsv1.JSONSchemaProps) {
	t.Helper()
	if field.Description == "" {
		t.Errorf("%s has no description", path)
	}
	if field.Items != nil {
		field = *field.Items.Schema
	}
	if field.XPreserveUnknownFields != nil {
		t.Errorf("%s can hold fields that the schema does not describe", path)
	}
	for name, property := range field.Properties {
		mustBeDescribed(t, path+"."+name, property)
	}
}
