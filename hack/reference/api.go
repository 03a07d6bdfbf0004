package main

import (
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

type schema = apiextensionsv1.JSONSchemaProps

// apiExample opens the page. Its links are relative to docs/reference.
//
//go:embed api_example.md.txt
var apiExample string

// kubernetesTypes names the fields whose types are documented by Kubernetes.
var kubernetesTypes = map[string]string{
	"conditions":       "list of Condition",
	"imagePullSecrets": "list of LocalObjectReference",
	"nodeAffinity":     "NodeAffinity",
	"resources":        "ResourceRequirements",
	"tolerations":      "list of Toleration",
}

var (
	cellEscaper   = strings.NewReplacer("\n", " ", "|", `\|`, "<", "&lt;", "*", `\*`)
	anchorEscaper = strings.NewReplacer(".", "", "[]", "")
	secretRefPath = regexp.MustCompile(`[sS]ecretRef(s\[\])?$`)
)

// apiPage documents the spec and status of a CRD, with one table per object. All Secret
// references share one table. The objects in the status are left to kubectl explain.
func apiPage(definition []byte) (string, error) {
	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.Unmarshal(definition, &crd); err != nil {
		return "", fmt.Errorf("parsing the CRD: %w", err)
	}
	version := crd.Spec.Versions[0]
	root := version.Schema.OpenAPIV3Schema
	title := fmt.Sprintf("# %s API\n\n`apiVersion: %s/%s`\n\n%s\n", crd.Spec.Names.Kind, crd.Spec.Group, version.Name, root.Description)
	spec := root.Properties["spec"]
	secretRef := spec.Properties["database"].Properties["secretRef"]
	return title + "\n" + apiExample +
		sections("spec", spec) +
		sections("Secret references", secretRef) +
		"\nThe Secret must be in the resource's namespace. A reference that is marked \"name only\" has no `key`.\n" +
		sections("status", root.Properties["status"]) +
		"\n`kubectl explain` describes the fields of each object, as in `kubectl explain inbox.status.renewal`.\n", nil
}

// sections returns the section of an object, followed by those of its nested objects.
func sections(path string, object schema) string {
	var table, nested strings.Builder
	table.WriteString("| Field | Type | Description |\n|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		field := object.Properties[name]
		typeName, ok := kubernetesTypes[name]
		if !ok {
			typeName = describeType(path+"."+name, field, &nested)
		}
		if slices.Contains(object.Required, name) {
			typeName += ", required"
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s |\n", name, typeName, cellEscaper.Replace(field.Description))
	}
	return "\n## " + path + "\n\n" + table.String() + nested.String()
}

// describeType names a field's type, and appends the sections of its object types to nested.
func describeType(path string, field schema, nested *strings.Builder) string {
	switch {
	case field.Items != nil:
		return "list of " + describeType(path+"[]", *field.Items.Schema, nested)
	case field.AdditionalProperties != nil:
		return "map of " + describeType(path, *field.AdditionalProperties.Schema, nested)
	case secretRefPath.MatchString(path):
		const link = "[Secret reference](#secret-references)"
		if _, hasKey := field.Properties["key"]; !hasKey {
			return link + " (name only)"
		}
		return link
	case len(field.Properties) > 0 && strings.HasPrefix(path, "status."):
		return "object"
	case len(field.Properties) > 0:
		nested.WriteString(sections(path, field))
		return "[object](#" + strings.ToLower(anchorEscaper.Replace(path)) + ")"
	case len(field.Enum) > 0:
		var values []string
		for _, value := range field.Enum {
			values = append(values, literal(value))
		}
		return strings.Join(values, ", ")
	case field.XIntOrString:
		return "integer or string"
	case field.Format == "date-time":
		return "timestamp"
	case field.Minimum != nil && field.Maximum != nil:
		return fmt.Sprintf("%s (%.0f to %.0f)", field.Type, *field.Minimum, *field.Maximum)
	default:
		return field.Type
	}
}

func literal(value apiextensionsv1.JSON) string {
	return "`" + strings.Trim(string(value.Raw), `"`) + "`"
}
