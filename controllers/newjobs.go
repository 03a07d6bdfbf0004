package controllers

import (
	"context"
	"fmt"
	"slices"
	"sync"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// newJobs tracks created Jobs that are not in the cache yet, so that an unsafe run can be stopped
// without waiting for another reconcile.
type newJobs struct {
	mutex   sync.Mutex
	byInbox map[types.NamespacedName][]batchv1.Job
}

func (n *newJobs) add(inbox types.NamespacedName, job *batchv1.Job) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.byInbox == nil {
		n.byInbox = map[types.NamespacedName][]batchv1.Job{}
	}
	created := batchv1.Job{}
	created.Namespace, created.Name, created.UID, created.Labels = job.Namespace, job.Name, job.UID, job.Labels
	n.byInbox[inbox] = append(n.byInbox[inbox], created)
}

// drop stops tracking the resource's Jobs that match the condition.
func (n *newJobs) drop(inbox types.NamespacedName, condition func(batchv1.Job) bool) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if left := slices.DeleteFunc(n.byInbox[inbox], condition); len(left) > 0 {
		n.byInbox[inbox] = left
	} else {
		delete(n.byInbox, inbox)
	}
}

func (n *newJobs) of(inbox types.NamespacedName, purpose string) []batchv1.Job {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return slices.DeleteFunc(slices.Clone(n.byInbox[inbox]), func(job batchv1.Job) bool {
		return job.Labels[labelPurpose] != purpose
	})
}

// forget stops tracking all Jobs of a resource.
func (n *newJobs) forget(inbox types.NamespacedName) {
	n.drop(inbox, func(batchv1.Job) bool { return true })
}

// jobsOf returns the resource's Jobs with the given purpose, oldest first. It includes new Jobs
// that are not cached yet.
func (r *Reconciler) jobsOf(ctx context.Context, inbox *v1alpha1.MessagingInbox, purpose string) ([]batchv1.Job, error) {
	jobs, err := jobsOf(ctx, r.Client, inbox, purpose)
	if err != nil {
		return nil, err
	}
	key := client.ObjectKeyFromObject(inbox)
	r.created.drop(key, func(created batchv1.Job) bool {
		// A different inbox UID means that the resource was recreated.
		return hasJob(jobs, created.UID) || created.Labels[labelInbox] != string(inbox.UID)
	})
	for _, created := range r.created.of(key, purpose) {
		var job batchv1.Job
		err = r.Live.Get(ctx, client.ObjectKeyFromObject(&created), &job)
		switch {
		case client.IgnoreNotFound(err) != nil:
			return nil, fmt.Errorf("reading Job %s of namespace %s: %w", created.Name, created.Namespace, err)
		case err != nil || job.UID != created.UID: // deleted
			r.created.drop(key, func(other batchv1.Job) bool { return other.UID == created.UID })
		default:
			jobs = append(jobs, job)
		}
	}
	for i := range jobs {
		if err = finishIfMainExited(ctx, r.Live, &jobs[i]); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(jobs, byStart)
	return jobs, nil
}

func hasJob(jobs []batchv1.Job, uid types.UID) bool {
	return slices.ContainsFunc(jobs, func(job batchv1.Job) bool { return job.UID == uid })
}
