//go:build integration

package controllers

import (
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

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
	must.Contain(t, string(must.Get(stored.MarshalJSON()).Or(t)), `"period":"30d"`, `"pruneAfter":"30d"`)
}

func TestCRD_RejectsBadDurationInStatus(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "")
	for _, format := range []string{
		`{"retention": {"required": %q}}`,
		`{"transports": [{"name": "orders", "foreignPurge": {"age": %q, "seenAt": "2026-01-01T00:00:00Z"}}]}`,
	} {
		must.Succeed(t, s.editStatus(t, fmt.Sprintf(format, "3d12h")))
		for _, duration := range []string{"", "soon", "1h1", "1h1d", "106752d", "9999999999h"} {
			patch := fmt.Sprintf(format, duration)
			must.Equal(t, apierrors.IsInvalid(s.editStatus(t, patch)), true, "rejection of", patch)
		}
	}
}

// editStatus applies a JSON merge patch to the status.
func (s *harness) editStatus(t *testing.T, patch string) error {
	t.Helper()
	return kube.Status().Patch(t.Context(), s.inbox.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"status": `+patch+`}`)))
}
