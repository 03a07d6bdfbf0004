package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/go-logr/logr"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// openAPISchema is the part of an OpenAPI schema that names fields.
type openAPISchema struct {
	Properties map[string]*openAPISchema `json:"properties"`
	Items      *openAPISchema            `json:"items"`
}

// checkCRD returns an error if the installed CRD lacks a field that the operator uses. The API
// server would silently drop such fields, including the state that detects lost records.
//
// The check is skipped if the schema is unavailable. Just after a CRD update, the API server may
// still publish the old schema. The check then fails, and Kubernetes restarts the manager until it
// passes.
func checkCRD(ctx context.Context, config *rest.Config, log logr.Logger) error {
	published, err := publishedSchema(ctx, config)
	if err != nil {
		log.Info("skipping the CRD version check", "error", err.Error())
		return nil
	}
	if missing := unknownField(reflect.TypeFor[v1alpha1.MessagingInbox](), published); missing != "" {
		return fmt.Errorf("the %s CRD is older than this operator and lacks %s; "+
			"apply the CRD of this version (docs/getting-started/install.md)", v1alpha1.Kind, missing)
	}
	return nil
}

// publishedSchema fetches the schema of MessagingInbox, which any authenticated user may read.
func publishedSchema(ctx context.Context, config *rest.Config) (*openAPISchema, error) {
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to the cluster: %w", err)
	}
	body, err := client.RESTClient().Get().AbsPath("/openapi/v3/apis", v1alpha1.GroupVersion.String()).
		SetHeader("Accept", "application/json").Do(ctx).Raw()
	if err != nil {
		return nil, fmt.Errorf("reading the OpenAPI schema of %s: %w", v1alpha1.GroupVersion, err)
	}
	var published struct {
		Components struct {
			Schemas map[string]*openAPISchema `json:"schemas"`
		} `json:"components"`
	}
	if err = json.Unmarshal(body, &published); err != nil {
		return nil, fmt.Errorf("reading the OpenAPI schema of %s: %w", v1alpha1.GroupVersion, err)
	}
	for name, known := range published.Components.Schemas {
		if strings.HasSuffix(name, "."+v1alpha1.Kind) {
			return known, nil
		}
	}
	return nil, fmt.Errorf("the API server publishes no schema for %s", v1alpha1.Kind)
}

// unknownField returns the path of the first field of typ that the schema lacks, or "".
func unknownField(typ reflect.Type, known *openAPISchema) string {
	typ, known = elementOf(typ, known)
	if typ.Kind() != reflect.Struct || known == nil || known.Properties == nil { // includes structs encoded as strings
		return ""
	}
	for i := range typ.NumField() {
		field := typ.Field(i)
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "-" {
			continue
		}
		if name == "" { // an inlined struct
			if missing := unknownField(field.Type, known); missing != "" {
				return missing
			}
			continue
		}
		inner, found := known.Properties[name]
		if !found {
			return name
		}
		if missing := unknownField(field.Type, inner); missing != "" {
			return name + "." + missing
		}
	}
	return ""
}

// elementOf returns the type and the schema behind any pointers and slices.
func elementOf(typ reflect.Type, known *openAPISchema) (reflect.Type, *openAPISchema) {
	for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
		if typ.Kind() == reflect.Slice && known != nil {
			known = known.Items
		}
		typ = typ.Elem()
	}
	return typ, known
}
