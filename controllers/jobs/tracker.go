package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// FinishedKept is how many finished pruning Jobs are kept so that their logs can be read.
const FinishedKept = 3

// Tracker creates, reads and deletes the Jobs of one resource. It keeps no state in memory.
type Tracker struct {
	// Client writes to the API server and lists Jobs from a cache; see Trim.
	Client client.Client
	// Live reads Jobs and pods from the API server.
	Live  client.Reader
	Inbox *v1alpha1.MessagingInbox
}

// List returns the cached Jobs with the given purpose, ordered by their numbers.
func (t Tracker) List(ctx context.Context, purpose Purpose) ([]batchv1.Job, error) {
	return t.listFrom(ctx, t.Client, purpose)
}

func (t Tracker) listFrom(ctx context.Context, reader client.Reader, purpose Purpose) ([]batchv1.Job, error) {
	var list batchv1.JobList
	err := reader.List(ctx, &list, client.InNamespace(t.Inbox.Namespace), client.MatchingLabels(selectorLabels(t.Inbox, purpose)))
	if err != nil {
		return nil, fmt.Errorf("listing the %s Jobs: %w", purpose, err)
	}
	owned := slices.DeleteFunc(list.Items, func(job batchv1.Job) bool { return !metav1.IsControlledBy(&job, t.Inbox) })
	slices.SortFunc(owned, func(a, b batchv1.Job) int { return cmp.Compare(number(a.Name), number(b.Name)) })
	return owned, nil
}

// number returns the sequence number at the end of a Job's name, or 0 if it has none.
func number(name string) int64 {
	n, _ := strconv.ParseInt(name[strings.LastIndex(name, "-")+1:], 10, 32)
	return n
}

// active returns the number of the Job that the stored status shows as unfinished, or 0.
func (t Tracker) active() int64 {
	return number(cmp.Or(t.Inbox.Status.Pruning, &v1alpha1.PruningStatus{}).ActiveJob)
}

// recorded returns the number of the newest Job whose outcome is in the stored status, or 0.
func (t Tracker) recorded() int64 {
	status := &t.Inbox.Status
	newest := max(t.active()-1, 0) // A Job starts only after all earlier ones have ended.
	if pruning := status.Pruning; pruning != nil && pruning.LastRun != nil {
		newest = max(newest, number(pruning.LastRun.Job))
	}
	if request := status.LastRequest; request != nil && request.Result != "" { // A dry run is recorded only here.
		newest = max(newest, number(request.Job))
	}
	return newest
}

// Get reads a Job and its pods from the API server. A missing Job is not an error; see Run.Deleted.
func (t Tracker) Get(ctx context.Context, name string) (*Run, error) {
	runs, err := t.getAll(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	return runs[0], nil
}

// getAll is Get for several Jobs. It lists their pods at once, because the API server may read every pod of
// the namespace for each list.
func (t Tracker) getAll(ctx context.Context, names []string) ([]*Run, error) {
	runs := make([]*Run, len(names))
	byUID := map[string]*Run{}
	for i, name := range names {
		job := &batchv1.Job{}
		switch err := t.Live.Get(ctx, client.ObjectKey{Namespace: t.Inbox.Namespace, Name: name}, job); {
		case apierrors.IsNotFound(err):
			job.Name = name
			runs[i] = &Run{Job: job, Deleted: true}
		case err != nil:
			return nil, fmt.Errorf("reading Job %s: %w", name, err)
		default:
			runs[i] = newRun(job)
			byUID[string(job.UID)] = runs[i]
		}
	}
	if len(byUID) == 0 {
		return runs, nil
	}
	var pods corev1.PodList
	ofJobs, err := labels.NewRequirement(batchv1.ControllerUidLabel, selection.In, slices.Collect(maps.Keys(byUID)))
	if err == nil {
		selector := client.MatchingLabelsSelector{Selector: labels.NewSelector().Add(*ofJobs)}
		err = t.Live.List(ctx, &pods, client.InNamespace(t.Inbox.Namespace), selector)
	}
	if err != nil {
		return nil, fmt.Errorf("listing the pods of Job %s: %w", strings.Join(names, ", "), err)
	}
	for i := range pods.Items {
		byUID[pods.Items[i].Labels[batchv1.ControllerUidLabel]].addPod(&pods.Items[i])
	}
	return runs, nil
}

// Unrecorded returns the pruning runs whose outcome is not in the status, oldest first. It includes Jobs
// that the status does not name, because a write failed or the status was deleted.
func (t Tracker) Unrecorded(ctx context.Context) ([]*Run, error) {
	var reader client.Reader = t.Client
	if t.Inbox.Status.Pruning == nil {
		// Without a status, only the list tells the next number, so a stale one could let runs overlap.
		reader = t.Live
	}
	listed, err := t.listFrom(ctx, reader, Prune)
	if err != nil {
		return nil, err
	}
	numbers := sets.New(t.active()) // The cache may not have the newest Job yet.
	for i := range listed {
		numbers.Insert(number(listed[i].Name))
	}
	var names []string
	for _, n := range sets.List(numbers) {
		if n > t.recorded() {
			names = append(names, jobName(t.Inbox, Prune, n))
		}
	}
	runs, err := t.getAll(ctx, names)
	if err != nil {
		return nil, err
	}
	// Any missing Job but the active one is a stale cache entry, or a copy under another name.
	return slices.DeleteFunc(runs, func(run *Run) bool { return run.Deleted && number(run.Job.Name) != t.active() }), nil
}

// Start names a pruning Job with the next number, and creates it. unrecorded is the result of Unrecorded on
// which the decision rests. If that result lacked a Job, the name is taken, so runs cannot overlap.
func (t Tracker) Start(ctx context.Context, job *batchv1.Job, unrecorded []*Run) error {
	newest := t.recorded()
	for _, run := range unrecorded {
		newest = max(newest, number(run.Job.Name))
	}
	job.Name = jobName(t.Inbox, Prune, newest+1)
	return t.Create(ctx, job)
}

// Create creates a Job.
func (t Tracker) Create(ctx context.Context, job *batchv1.Job) error {
	if err := t.Client.Create(ctx, job); err != nil {
		return fmt.Errorf("creating Job %s: %w", job.Name, err)
	}
	log.FromContext(ctx).Info("Job created", "job", job.Name)
	return nil
}

// Delete deletes a Job and, in the background, its pods.
func (t Tracker) Delete(ctx context.Context, job *batchv1.Job) error {
	err := t.Client.Delete(ctx, job, client.PropagationPolicy(metav1.DeletePropagationBackground))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("deleting Job %s: %w", job.Name, err)
	}
	return nil
}

// CleanUp deletes all but the newest FinishedKept finished pruning Jobs. Jobs whose results are in the
// stored status are also deleted if a sidecar keeps them running, or if rejection,
// the API server's response to the next Job, reports an exceeded quota.
func (t Tracker) CleanUp(ctx context.Context, rejection string) error {
	cached, err := t.List(ctx, Prune)
	if err != nil {
		return err
	}
	quotaExceeded := strings.Contains(rejection, "exceeded quota")
	finished := 0
	for _, job := range slices.Backward(cached) {
		if Finished(&job) {
			finished++
		}
		isRecorded := number(job.Name) <= t.recorded()
		tooOld := finished > FinishedKept
		occupiesQuota := isRecorded && quotaExceeded
		keptAliveBySidecar := isRecorded && !Finished(&job)
		if tooOld || occupiesQuota || keptAliveBySidecar {
			err = errors.Join(err, t.Delete(ctx, &job))
		}
	}
	return err
}

// Rejection returns the API server's message if validation, a quota or admission rejected a request.
// It returns "" for errors that a prompt retry may resolve.
func Rejection(err error) string {
	var response apierrors.APIStatus
	if !errors.As(err, &response) {
		return ""
	}
	status := response.Status()
	transient := status.Code >= http.StatusInternalServerError ||
		status.Code == http.StatusConflict || status.Code == http.StatusTooManyRequests
	// A webhook may use any status code, and rejects everything while it is unreachable.
	if transient && !strings.Contains(status.Message, `webhook "`) {
		return ""
	}
	return sanitize(status.Message)
}

// maxOwnerBytes limits the size of a cached owner reference.
const maxOwnerBytes = 1 << 10

// Trim returns the part of a Job that the cache must hold for Tracker and Events. Its size is
// bounded, because any user who can create Jobs can apply the operator's labels.
func Trim(job *batchv1.Job) *batchv1.Job {
	trimmed := &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: job.Namespace, Name: job.Name, UID: job.UID, ResourceVersion: job.ResourceVersion,
			Labels: map[string]string{
				LabelManagedBy: ManagedBy, labelInbox: job.Labels[labelInbox], labelPurpose: job.Labels[labelPurpose],
			},
		},
		Status: batchv1.JobStatus{Ready: job.Status.Ready},
	}
	if owner := metav1.GetControllerOf(job); owner != nil && owner.Size() <= maxOwnerBytes {
		trimmed.OwnerReferences = []metav1.OwnerReference{*owner}
	}
	if end := terminalCondition(job); end != nil {
		trimmed.Status.Conditions = []batchv1.JobCondition{{Type: end.Type, Status: end.Status}}
	}
	return trimmed
}

// Events selects the Job events that can end a run. If a sidecar outlives the main container, the
// only event is that the pod stops being ready.
func Events() predicate.Predicate {
	return predicate.Funcs{
		CreateFunc: func(event.CreateEvent) bool { return false },
		UpdateFunc: func(update event.UpdateEvent) bool {
			before, wasJob := update.ObjectOld.(*batchv1.Job)
			after, isJob := update.ObjectNew.(*batchv1.Job)
			if !wasJob || !isJob || Finished(before) {
				return false
			}
			stoppedBeingReady := Ready(before) && !Ready(after)
			return Finished(after) || stoppedBeingReady
		},
		DeleteFunc: func(deletion event.DeleteEvent) bool {
			job, isJob := deletion.Object.(*batchv1.Job)
			return isJob && !Finished(job)
		},
	}
}
