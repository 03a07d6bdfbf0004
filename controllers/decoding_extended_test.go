//go:build integration && extended

package controllers

import (
	"errors"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/config/crd"
	"github.com/messaginginbox/operator/test/support/must"
)

// A single undecodable value fails every list request, so a starting manager would see no resources.
func TestCRD_RejectsUndecodableSpecs(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	var definition apiextensionsv1.CustomResourceDefinition
	must.Succeed(t, yaml.Unmarshal(crd.Definition, &definition))
	refused := 0
	eachField(definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"], "spec",
		func(spec any) any { return spec }, func(path string, specWith func(any) any) {
			for _, value := range []any{
				"", "1e1.5", ".", "1h1", "9999999999h", "2026-01-01t00:00:00z", true, 1.5, int64(-1), int64(1) << 31,
				1e19, 1e300, "1.5d", "1h1d", "106752d", "99999d999999h",
			} {
				inbox := &unstructured.Unstructured{Object: map[string]any{"spec": specWith(value)}}
				inbox.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(v1alpha1.Kind))
				inbox.SetNamespace(namespace)
				inbox.SetName("orders")
				if json.Unmarshal(must.Get(inbox.MarshalJSON()).Or(t), &v1alpha1.MessagingInbox{}) == nil {
					continue
				}
				refused++
				if err := kube.Create(t.Context(), inbox, client.DryRunAll); !isRejectedFor(err, path) {
					t.Errorf("%s: %v does not decode, but the API server returned: %v", path, value, err)
				}
			}
		})
	if refused < 500 {
		t.Errorf("only %d values were tried", refused)
	}
}

// isRejectedFor reports whether the field at path is among the causes of err.
func isRejectedFor(err error, path string) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) || status.Status().Details == nil {
		return false
	}
	for _, cause := range status.Status().Details.Causes {
		if strings.HasPrefix(cause.Field, path) || strings.Contains(cause.Message, path) {
			return true
		}
	}
	return false
}

// eachField visits a field and its descendants. The visitor receives a function that builds the
// minimal spec with that field set.
func eachField(
	schema apiextensionsv1.JSONSchemaProps, path string, specWith func(any) any,
	visit func(path string, specWith func(any) any),
) {
	visit(path, specWith)
	for name, property := range schema.Properties {
		eachField(property, path+"."+name, func(value any) any {
			object, _ := minimalValue(schema).(map[string]any)
			object[name] = value // a schema with properties is always an object
			return specWith(object)
		}, visit)
	}
	if schema.Items != nil {
		eachField(*schema.Items.Schema, path+"[0]", func(value any) any { return specWith([]any{value}) }, visit)
	}
	if schema.AdditionalProperties != nil {
		eachField(*schema.AdditionalProperties.Schema, path, func(value any) any {
			return specWith(map[string]any{"a": value})
		}, visit)
	}
}

// minimalValue returns a value with only the schema's required fields.
func minimalValue(schema apiextensionsv1.JSONSchemaProps) any {
	switch {
	case len(schema.Enum) > 0:
		return strings.Trim(string(schema.Enum[0].Raw), `"`)
	case schema.Type == "integer":
		return int64(1)
	case schema.Type == "array":
		return []any{minimalValue(*schema.Items.Schema)}
	case schema.Type == "object":
		object := map[string]any{}
		for _, name := range schema.Required {
			object[name] = minimalValue(schema.Properties[name])
		}
		return object
	}
	return "a"
}
