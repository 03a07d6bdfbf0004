package controllers

import (
	"slices"
	"sync"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// jobUIDOf returns the UID of the Job that created the pod.
func jobUIDOf(pod *corev1.Pod) types.UID {
	if controller := metav1.GetControllerOf(pod); controller != nil {
		return controller.UID
	}
	return types.UID(pod.Labels[batchv1.ControllerUidLabel])
}

// endedPods keeps the reports of pruning pods, which may be deleted before their Job is
// reconciled. Entries are keyed by resource name and reset when the resource is recreated.
type endedPods struct {
	mutex   sync.Mutex
	byInbox map[types.NamespacedName]*endedPodsEntry
}

// endedPodsEntry holds the finished pods of one resource.
type endedPodsEntry struct {
	uid   types.UID
	byJob map[types.UID][]corev1.Pod
	// inProgress maps each Job that was last seen active to the run to record if it disappears.
	inProgress map[types.UID]*v1alpha1.PruningRun
	// settled lists the Jobs whose runs are recorded in the status, oldest first.
	settled []types.UID
}

// maxSettledJobs limits the settled Jobs remembered per resource. It exceeds the number of Jobs
// that exist at one time.
const maxSettledJobs = 32

// entry returns the resource's entry, resetting it if the resource was recreated. No report is
// lost, because a resource has no pods before its first reconcile.
func (e *endedPods) entry(inbox *v1alpha1.MessagingInbox) *endedPodsEntry {
	key := client.ObjectKeyFromObject(inbox)
	if known := e.byInbox[key]; known != nil && known.uid == inbox.UID {
		return known
	}
	if e.byInbox == nil {
		e.byInbox = map[types.NamespacedName]*endedPodsEntry{}
	}
	e.byInbox[key] = &endedPodsEntry{uid: inbox.UID, byJob: map[types.UID][]corev1.Pod{}}
	return e.byInbox[key]
}

// remember stores a pod and reports whether it did. It ignores pods that have not finished, belong
// to another resource or belong to a settled Job.
func (e *endedPods) remember(inbox *v1alpha1.MessagingInbox, pod *corev1.Pod) bool {
	job := jobUIDOf(pod)
	if job == "" || types.UID(pod.Labels[labelInbox]) != inbox.UID || terminationOf(pod) == nil {
		return false
	}
	e.mutex.Lock()
	defer e.mutex.Unlock()
	entry := e.entry(inbox)
	if slices.Contains(entry.settled, job) {
		return false
	}
	others := slices.DeleteFunc(entry.byJob[job], func(known corev1.Pod) bool { return known.UID == pod.UID })
	entry.byJob[job] = append(others, *pod)
	return true
}

// of returns the stored pods of a Job.
func (e *endedPods) of(inbox *v1alpha1.MessagingInbox, job types.UID) []corev1.Pod {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return slices.Clone(e.entry(inbox).byJob[job])
}

// orphans returns the stored pods of deleted Jobs, grouped by Job, oldest first.
func (e *endedPods) orphans(inbox *v1alpha1.MessagingInbox, jobs []batchv1.Job) [][]corev1.Pod {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	var all [][]corev1.Pod
	for uid, pods := range e.entry(inbox).byJob {
		if !hasJob(jobs, uid) {
			all = append(all, slices.Clone(pods))
		}
	}
	slices.SortFunc(all, func(a, b []corev1.Pod) int { return a[0].CreationTimestamp.Compare(b[0].CreationTimestamp.Time) })
	return all
}

// settle drops the pods of a Job whose run is recorded, and ignores their later events.
func (e *endedPods) settle(inbox *v1alpha1.MessagingInbox, job types.UID) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	entry := e.entry(inbox)
	delete(entry.byJob, job)
	delete(entry.inProgress, job)
	if !slices.Contains(entry.settled, job) {
		entry.settled = append(entry.settled, job)
		entry.settled = entry.settled[max(0, len(entry.settled)-maxSettledJobs):]
	}
}

// forget drops the entry of a resource.
func (e *endedPods) forget(name types.NamespacedName) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	delete(e.byInbox, name)
}
