//go:build integration

package controllers

import (
	"context"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// staleJobCache simulates a lagging cache by serving an earlier list of Jobs.
type staleJobCache struct {
	client.Client
	jobs []batchv1.Job
}

func (b staleJobCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	jobs, ofJobs := list.(*batchv1.JobList)
	if !ofJobs {
		return b.Client.List(ctx, list, options...)
	}
	asked := (&client.ListOptions{}).ApplyOptions(options)
	for i := range b.jobs {
		if asked.LabelSelector.Matches(labels.Set(b.jobs[i].Labels)) {
			jobs.Items = append(jobs.Items, *b.jobs[i].DeepCopy())
		}
	}
	return nil
}

func TestNewJobs_StopsUncachedUnsafeRun(t *testing.T) {
	t.Parallel()
	s := newStepped(t, "pruning: {schedule: '* * * * *'}")
	s.Client = staleJobCache{Client: kube}
	s.later(t, time.Minute)
	must.Equal(t, len(must.Get(jobsOf(t.Context(), kube, s.inbox, purposePrune)).Or(t)), 1, "Jobs at the tick")
	s.later(t, time.Minute)
	must.Equal(t, len(must.Get(jobsOf(t.Context(), kube, s.inbox, purposePrune)).Or(t)), 1,
		"Jobs at the next tick, while the first is at work")

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Retention.Period.Duration.Duration = time.Hour })
	s.step(t)
	must.Equal(t, len(must.Get(jobsOf(t.Context(), kube, s.inbox, purposePrune)).Or(t)), 0,
		"Jobs that delete proofs which are still needed")
}

func TestNewJobs_DeletionKeepsSuccessor(t *testing.T) {
	t.Parallel()
	s := newStepped(t, "pruning: {schedule: '* * * * *'}")
	s.later(t, time.Minute)
	earlier := s.mustHaveJobs(t, 1)
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Retention.Period.Duration.Duration = 1000 * time.Hour })
	s.step(t)
	successor := s.mustHaveJobs(t, 1)[0]
	must.Equal(t, successor.Name, earlier[0].Name, "name of the Job for the same tick")

	s.Client = staleJobCache{Client: kube, jobs: earlier}
	s.step(t)
	left := must.Get(jobsOf(t.Context(), kube, s.inbox, purposePrune)).Or(t)
	if len(left) != 1 || left[0].UID != successor.UID {
		t.Errorf("the Job of the newest spec was removed in place of the one before: %d Jobs", len(left))
	}
}
