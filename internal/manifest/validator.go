// Package manifest reads MessagingInbox manifests as the API server would. It rejects unknown and
// duplicate fields, applies defaults, and validates the schema, list keys and CEL rules. It embeds
// the CRD that is shipped with the operator, so offline validation matches the cluster's.
package manifest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/config/crd"
	"github.com/messaginginbox/operator/internal/display"
)

// validator applies the embedded CRD to one object.
type validator struct {
	structural *schema.Structural
	openAPI    validation.SchemaValidator
	rules      *cel.Validator
}

func newValidator() (*validator, error) {
	var definition apiextensionsv1.CustomResourceDefinition
	if err := yaml.UnmarshalStrict(crd.Definition, &definition); err != nil {
		return nil, fmt.Errorf("reading the embedded CRD: %w", err)
	}
	for _, version := range definition.Spec.Versions {
		if version.Name == v1alpha1.GroupVersion.Version {
			return compile(version.Schema)
		}
	}
	return nil, fmt.Errorf("the embedded CRD has no version %s", v1alpha1.GroupVersion.Version)
}

func compile(versioned *apiextensionsv1.CustomResourceValidation) (*validator, error) {
	var internal apiextensions.CustomResourceValidation
	if err := apiextensionsv1.Convert_v1_CustomResourceValidation_To_apiextensions_CustomResourceValidation(versioned,
		&internal, nil); err != nil {
		return nil, fmt.Errorf("converting the embedded CRD: %w", err)
	}
	structural, err := schema.NewStructural(internal.OpenAPIV3Schema)
	if err != nil {
		return nil, fmt.Errorf("the embedded CRD is not structural: %w", err)
	}
	openAPI, _, err := validation.NewSchemaValidator(internal.OpenAPIV3Schema)
	if err != nil {
		return nil, fmt.Errorf("compiling the embedded CRD: %w", err)
	}
	return &validator{
		structural: structural,
		openAPI:    openAPI,
		rules:      cel.NewValidator(structural, true, celconfig.PerCallLimit),
	}, nil
}

// admit applies defaults and returns the validation errors in the API server's order: unknown
// fields, metadata, schema, list keys, CEL rules.
func (v *validator) admit(object *unstructured.Unstructured) field.ErrorList {
	content := object.UnstructuredContent()
	defaulting.PruneNonNullableNullsWithoutDefaults(content, v.structural)
	defaulting.Default(content, v.structural)
	delete(content, "status")
	quoteDurations(content, v.structural)

	var errs field.ErrorList
	for _, path := range v.unknownFields(content) {
		errs = append(errs, field.Forbidden(field.NewPath(path), v.describeUnknown(path)))
	}
	errs = append(errs, v.metadata(object)...)
	mismatches := validation.ValidateCustomResource(nil, content, v.openAPI)
	mismatches = append(mismatches, listtype.ValidateListSetsAndMaps(nil, v.structural, content)...)
	if len(mismatches) > 0 {
		return append(errs, mismatches...) // CEL rules need objects that match the schema
	}
	violated, _ := v.rules.Validate(context.Background(), nil, v.structural, content, nil, celconfig.RuntimeCELCostBudget)
	for i, violation := range violated {
		// A duration can violate several rules. Rewrite only the error about its format, which comes last.
		isLastOfField := i == len(violated)-1 || violated[i+1].Field != violation.Field
		if isLastOfField && isDuration(v.schemaAt(strings.Split(violation.Field, "."))) {
			offerUnit(violation)
		}
	}
	return append(errs, violated...)
}

// offerUnit rewrites the error for a duration that is a bare number. Such a value was probably copied from
// Symfony's settings, which are in seconds. But a retention or maxAge below 3600 probably means days.
func offerUnit(violation *field.Error) {
	value, _ := violation.BadValue.(string)
	number, err := strconv.ParseUint(value, 10, 32)
	if err != nil {
		return
	}
	duration := time.Duration(number) * time.Second
	isAge := strings.HasPrefix(violation.Field, "spec.retention.") || strings.HasSuffix(violation.Field, ".maxAge")
	if isAge && number > 0 && duration < time.Hour {
		violation.Detail = fmt.Sprintf("needs a unit; if the value is in days, write %dd", number)
		return
	}
	violation.Detail = "needs a unit; if the value is in seconds, write " + display.Duration(duration)
}

// quoteDurations turns each number in a duration field into a string, and returns the changed value.
// A duration needs a unit, so the field stays invalid. But the error is then that of the field's rule,
// which shows a valid value, and not "must be of type string".
func quoteDurations(value any, s *schema.Structural) any {
	switch typed := value.(type) {
	case map[string]any:
		for name, child := range typed {
			if property, known := s.Properties[name]; known {
				typed[name] = quoteDurations(child, &property)
			}
		}
	case []any:
		if s.Items == nil {
			return value
		}
		for i, item := range typed {
			typed[i] = quoteDurations(item, s.Items)
		}
	case int64, float64:
		if isDuration(s) {
			return fmt.Sprint(value)
		}
	}
	return value
}

func isDuration(s *schema.Structural) bool {
	return slices.ContainsFunc(s.XValidations, func(r apiextensionsv1.ValidationRule) bool {
		return strings.Contains(r.Rule, "duration(self)")
	})
}

func (v *validator) unknownFields(content map[string]any) []string {
	return pruning.PruneWithOptions(content, v.structural, true, schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
}

// describeUnknown lists the fields that are valid in place of an unknown one, whose path has the form
// spec.transports[0].dsn.
func (v *validator) describeUnknown(path string) string {
	steps := strings.Split(path, ".")
	parent := v.schemaAt(steps[:len(steps)-1])
	valid := slices.Sorted(maps.Keys(parent.Properties))
	if len(valid) == 0 || slices.Contains(valid, steps[len(steps)-1]) { // The dot is part of the field's name.
		return "unknown field; write a name with dots as nested fields"
	}
	return "unknown field; valid fields: " + strings.Join(valid, ", ")
}

// schemaAt follows the steps of a path, such as "spec" and "transports[0]". An unknown field has an empty schema.
func (v *validator) schemaAt(steps []string) *schema.Structural {
	s := v.structural
	for _, step := range steps {
		name, _, _ := strings.Cut(step, "[")
		child := s.Properties[name]
		s = cmp.Or(child.Items, &child)
	}
	return s
}

func (v *validator) metadata(object *unstructured.Unstructured) field.ErrorList {
	meta := metav1.ObjectMeta{
		Name:         object.GetName(),
		GenerateName: object.GetGenerateName(),
		Namespace:    object.GetNamespace(),
		Labels:       object.GetLabels(),
		Annotations:  object.GetAnnotations(),
	}
	if meta.Namespace == "" {
		meta.Namespace = metav1.NamespaceDefault // kubectl fills in the context's namespace
	}
	return apivalidation.ValidateObjectMeta(&meta, true, apivalidation.NameIsDNSSubdomain, field.NewPath("metadata"))
}
