//go:build integration

package controllers

import (
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
)

// overwriteStatus replaces the stored status. An earlier status simulates a failed write.
func (s *harness) overwriteStatus(t *testing.T, status v1alpha1.MessagingInboxStatus) {
	t.Helper()
	s.inbox.Status = status
	must.Succeed(t, kube.Status().Update(t.Context(), s.inbox))
}

func TestUnrecorded_RequestStartsNoSecondJob(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{v1alpha1.RequestPrune, v1alpha1.RequestDryRun} {
		t.Run(kind, func(t *testing.T) {
			s := newReconciled(t, noTickSpec)
			before := *s.inbox.Status.DeepCopy()
			job := s.request(t, kind)
			s.overwriteStatus(t, before)
			s.step(t)
			s.mustHaveOutcome(t, "")

			s.finishJob(t, job, 0, &pruner.Report{Result: pruner.ResultDone, Message: "7 records"})
			s.deleteStatus(t)
			s.step(t)
			s.mustHaveOutcome(t, "Done", "7 records")
			s.step(t)
			s.mustHaveJobs(t, 1)
		})
	}
}

func TestUnrecorded_DeletedDryRunIsNoLastRun(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	job := s.request(t, v1alpha1.RequestDryRun)
	must.Succeed(t, kube.Delete(t.Context(), job, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	s.step(t)
	s.mustHaveOutcome(t, "Stopped")
	must.Equal(t, s.inbox.Status.Pruning.LastRun, nil)
}

func TestUnrecorded_UncachedJobIsFoundWithoutStatus(t *testing.T) {
	t.Parallel()
	s, first := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	s.finishJob(t, first, 0, &pruner.Report{Result: pruner.ResultDone})
	s.advance(t, time.Hour)
	second := activeJob(t, s.jobs(t))
	must.Succeed(t, kube.Delete(t.Context(), first, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	s.deleteStatus(t)
	s.Client = staleJobCache{Client: kube}
	s.step(t)
	s.mustHaveJobs(t, 1)
	must.Equal(t, s.inbox.Status.Pruning.ActiveJob, second.Name)
}

func TestUnrecorded_UncachedDryRunDoesNotReplaceTick(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	before := *s.inbox.Status.DeepCopy()
	job := s.request(t, v1alpha1.RequestDryRun)
	s.overwriteStatus(t, before)
	annotateRequest(t, s.inbox, v1alpha1.RequestPrune)
	s.Client = staleJobCache{Client: kube}
	_, err := s.reconcile(t)
	must.Equal(t, apierrors.IsAlreadyExists(err), true, err)
	pruning := get(t, s.inbox).Status.Pruning
	must.Equal(t, pruning.ActiveJob, job.Name)
	must.Equal(t, pruning.LastStart, nil)
}
