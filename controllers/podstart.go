package controllers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/internal/assessment"
)

// mostEvents of a Job are read to find why it has no pod.
const mostEvents = 100

// whyNotStarted tells of the first of the Jobs at work whose pod does not start; empty when
// all have started, or may still take their time. It has the resource looked at again until
// they have.
func (r *Reconciler) whyNotStarted(ctx context.Context, s *scope, jobs []batchv1.Job) (string, error) {
	for i := range jobs {
		job := &jobs[i]
		if finished(job) || isReady(job) {
			continue
		}
		why, next, err := lookAtStart(ctx, r.Live, job, s.now)
		if err != nil {
			return "", err
		}
		s.lookAtStart(next)
		if why != "" {
			return why, nil
		}
	}
	return "", nil
}

// jobsThatStart leaves out the Jobs whose pod does not start and that would be made otherwise
// now, because the spec, the operator's image or its defaults have changed: they wait for what nobody wants
// any more, and would keep the next Job away until their deadline. It removes them, unless
// somebody made them by hand. Each Job is evaluated by its own pod, so one at work stays. The first
// result tells of the first other Job that does not start; empty for none.
func (r *Reconciler) jobsThatStart(ctx context.Context, s *scope, jobs []batchv1.Job, removed func(*batchv1.Job)) (notStarted string, kept []batchv1.Job, err error) {
	var failures []error
	for i := range jobs {
		job := &jobs[i]
		why, err := r.whyNotStarted(ctx, s, jobs[i:i+1])
		if why != "" && !isManual(job) && r.isOutdated(s, job) {
			if err = r.removeJob(ctx, job); err == nil {
				removed(job)
			}
			failures = append(failures, err)
			continue
		}
		notStarted = cmp.Or(notStarted, why)
		kept, failures = append(kept, *job), append(failures, err)
	}
	return notStarted, kept, errors.Join(failures...)
}

// isReady says that a pod is active, by the Job controller's own count: then nothing is asked.
func isReady(job *batchv1.Job) bool { return job.Status.Ready != nil && *job.Status.Ready > 0 }

func lookAtStart(ctx context.Context, kube client.Reader, job *batchv1.Job, now time.Time) (why string, next time.Time, err error) {
	facts := assessment.StartFacts{Job: job}
	if facts.Pods, err = podsOf(ctx, kube, job); err != nil {
		return "", time.Time{}, err
	}
	if assessment.MayHaveNoPod(facts, now) {
		if facts.Refusal, err = podRefusal(ctx, kube, job); err != nil {
			return "", time.Time{}, err
		}
	}
	why, next = assessment.NotStarted(facts, now)
	return why, next, nil
}

// podRefusal reads why a Job has no pod, which only its events tell. Whoever may not list
// them, as the manager may not, is left to look there: it is not worth a right to read the events
// of everybody.
func podRefusal(ctx context.Context, kube client.Reader, job *batchv1.Job) (string, error) {
	var events corev1.EventList
	err := kube.List(ctx, &events, client.InNamespace(job.Namespace), client.Limit(mostEvents),
		client.MatchingFieldsSelector{Selector: fields.OneTermEqualSelector("involvedObject.uid", string(job.UID))})
	switch {
	case apierrors.IsForbidden(err):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("listing the events of Job %s: %w", job.Name, err)
	}
	return assessment.PodRefusal(job, events.Items), nil
}

// isOutdated says that a Job was made from another spec, or with another image or other defaults, than it
// would be now.
func (r *Reconciler) isOutdated(s *scope, job *batchv1.Job) bool {
	return job.Annotations[annotationGeneration] != strconv.FormatInt(s.inbox.Generation, 10) || job.Annotations[annotationImage] != r.Image.mark()
}

// lookAtStart has the resource looked at again at this time or sooner.
func (s *scope) lookAtStart(next time.Time) {
	if !next.IsZero() && (s.startCheckAt.IsZero() || next.Before(s.startCheckAt)) {
		s.startCheckAt = next
	}
}
