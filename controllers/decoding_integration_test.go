//go:build integration

package controllers

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
