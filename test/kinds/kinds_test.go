// Package kinds checks that the API, the window and the simulation agree on the transport types.
package kinds

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/policy"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/config/crd"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/simulation"
	"github.com/messaginginbox/operator/test/support/must"
)

const root = "../.."

// registries maps each package that has one file per transport type to its registered types.
var registries = map[string]func() []redelivery.Type{
	"internal/redelivery": redelivery.Types,
	"test/simulation":     simulation.Types,
}

func TestRegistries_ContainEachType(t *testing.T) {
	declared := declaredTypes(t)
	for pkg, types := range registries {
		known := types()
		for _, transportType := range declared {
			file := fmt.Sprintf("%s/%s.go", pkg, strings.ToLower(string(transportType)))
			if _, err := os.Stat(filepath.Join(root, file)); err != nil || !slices.Contains(known, transportType) {
				t.Errorf("type %s is in the API but not in package %s; register it in %s", transportType, pkg, file)
			}
		}
		for _, transportType := range known {
			if !slices.Contains(declared, transportType) {
				t.Errorf("package %s registers type %s, which is missing from api/v1alpha1/transport_types.go", pkg, transportType)
			}
		}
	}
}

func TestScannedTypes_EachHaveAScanner(t *testing.T) {
	must.EqualList(t, queuescan.Types(), policy.ScannedTypes())
}

// The CRD's validation rules and package redelivery must agree on which settings each type has.
func TestAPI_AcceptsSettingsOfEachType(t *testing.T) {
	all := map[string]string{}
	for _, transportType := range redelivery.Types() {
		for _, setting := range transportType.Settings() {
			all[setting.Field] = "1h"
		}
	}
	for _, transportType := range declaredTypes(t) {
		for field, value := range all {
			defined := slices.ContainsFunc(transportType.Settings(),
				func(setting *redelivery.Definition) bool { return setting.Field == field })
			_, err := manifest.Parse("inbox.yaml", []byte(inboxWith(transportType, field, value)))
			if accepted := err == nil; accepted != defined {
				t.Errorf("redelivery.%s of type %s: accepted by the API: %t (%v); defined in package redelivery: %t",
					field, transportType, accepted, err, defined)
			}
		}
	}
}

// inboxWith returns a manifest whose first transport has the given type and redelivery setting.
func inboxWith(transportType redelivery.Type, field, value string) string {
	setting := field + ": " + value
	return fmt.Sprintf(`apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: shop}
spec:
  database: {secretRef: {name: shop, key: url}}
  retention: {applicationPeriod: 7d}
  transports:
  - {name: orders, type: %s, failureTransport: failed, redelivery: {window: 1h, %s}}
  - {name: failed, type: doctrine}
`, transportType, setting)
}

// declaredTypes returns the transport types in the generated CRD.
func declaredTypes(t *testing.T) []redelivery.Type {
	t.Helper()
	var definition apiextensionsv1.CustomResourceDefinition
	must.Succeed(t, yaml.UnmarshalStrict(crd.Definition, &definition))
	spec := definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	var types []redelivery.Type
	for _, value := range spec.Properties["transports"].Items.Schema.Properties["type"].Enum {
		types = append(types, redelivery.Type(strings.Trim(string(value.Raw), `"`)))
	}
	if len(types) == 0 {
		t.Fatal("the CRD lists no transport types")
	}
	return types
}
