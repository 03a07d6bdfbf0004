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
	must.Contain(t, string(must.Get(stored.MarshalJSON()).Or(t)), `"period":"30d"`, `"pruneAfter":"30d"`)
}

// undecodableStatus has a timestamp that the API server accepts and Go rejects.
const undecodableStatus = `{"renewal": {"lastScan": "2026-01-01t00:00:00z"}}`

func (s *harness) editStatus(t *testing.T, patch string) {
	t.Helper()
	must.Succeed(t, kube.Status().Patch(t.Context(), s.inbox.DeepCopy(),
		client.RawPatch(types.MergePatchType, []byte(`{"status": `+patch+`}`))))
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

func TestUnreadableStatus_IsRebuilt(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.runNow(t)
	for _, patch := range []string{undecodableStatus, `{"workingState": "{\"version\":99}"}`, `{"workingState": null}`} {
		before := s.inbox.Status.Pruning.LastRun.Job
		s.editStatus(t, patch)
		s.restart(t)
		s.advance(t, 2*time.Minute)
		must.Equal(t, s.inbox.Status.Undecodable, false, "undecodable after", patch)
		s.mustBeSafe(t)
		must.Equal(t, s.runJob(t).Job != before, true, "a new run after", patch)
		s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	}
}
