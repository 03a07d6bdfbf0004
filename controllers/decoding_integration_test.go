//go:build integration

package controllers

import (
	"errors"
	"strings"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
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

func TestCRD_AcceptsDaysAndKeepsThem(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "")
	must.Succeed(t, kube.Patch(t.Context(), s.inbox, client.RawPatch(types.MergePatchType, []byte(`{"spec": {
		"retention": {"period": "30d", "applicationPeriod": "30d12h"},
		"pruning": {"maxDuration": "1d", "maxReplicaLag": "1d12h"}}}`))))
	s.step(t)
	stored := &unstructured.Unstructured{}
	stored.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(v1alpha1.Kind))
	must.Succeed(t, kube.Get(t.Context(), client.ObjectKeyFromObject(s.inbox), stored))
	must.Contain(t, string(must.Get(stored.MarshalJSON()).Or(t)), `"period":"30d"`, `"pruneAfter":"720h"`)
}

// undecodableStatus has a timestamp that the API server accepts and Go rejects.
const undecodableStatus = `{"renewal": {"lastScan": "2026-01-01t00:00:00z"}}`

func (s *harness) editStatus(t *testing.T, patch string) {
	t.Helper()
	must.Succeed(t, kube.Status().Patch(t.Context(), s.inbox.DeepCopy(),
		client.RawPatch(types.MergePatchType, []byte(`{"status": `+patch+`}`))))
}

func (s *harness) acknowledgeReset(t *testing.T) {
	t.Helper()
	s.acknowledge(t, s.state().Reset.ID)
}

func TestUnreadableStatus_KeepsListsAndValidState(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "")
	s.step(t)
	s.editStatus(t, undecodableStatus)
	var all v1alpha1.MessagingInboxList
	must.Succeed(t, kube.List(t.Context(), &all, client.InNamespace(s.inbox.Namespace)))
	must.Equal(t, all.Items[0].Status.Undecodable, true)
	must.Equal(t, all.Items[0].Status.WorkingState, s.inbox.Status.WorkingState)
	must.Equal(t, all.Items[0].Status.Schema.TableID, s.inbox.Status.Schema.TableID, "tableID")
}

func TestUnreadableStatus_StopsDeletionUntilAcknowledged(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.step(t)
	for _, patch := range []string{undecodableStatus, undecodableStatus, `{"workingState": "{\"version\":99}"}`, `{"workingState": null}`} {
		s.advance(t, 2*time.Minute)
		s.mustHaveJobs(t, 1)
		s.editStatus(t, patch)
		s.mustRefuse(t)
		id := s.state().Reset.ID
		s.restart(t)
		s.advance(t, 2*time.Minute)
		must.Equal(t, s.mustWarn(t, v1alpha1.ReasonStatusUnreadable).ID, id)
		s.mustHaveJobs(t, 0)

		s.acknowledgeReset(t)
		s.mustBeSafe(t)
	}
}

func TestUnreadableStatus_DoesNotRecreateTable(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {suspend: true}")
	s.editStatus(t, `{"workingState": "invalid"}`)
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost)
	s.acknowledgeReset(t)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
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
