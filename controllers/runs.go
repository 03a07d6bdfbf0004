package controllers

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/schedule"
)

// podRecheck is the polling interval for a Job without a ready pod. Pods are not watched.
const podRecheck = 30 * time.Second

func (r *Reconciler) tracker(s *scope) jobs.Tracker {
	return jobs.Tracker{Client: r.Client, Live: r.Live, Inbox: s.inbox}
}

// recordRuns passes each run that has ended to record, exactly once. It returns the active run, or
// nil.
func (r *Reconciler) recordRuns(
	ctx context.Context, s *scope, purpose jobs.Purpose, sequence *policy.JobSequence, record func(*jobs.Run),
) (*jobs.Run, error) {
	runs, err := r.tracker(s).Unrecorded(ctx, purpose, sequence)
	for i, run := range runs {
		s.pollPods = s.pollPods || !jobs.Finished(run.Job) && !jobs.Ready(run.Job)
		if i == len(runs)-1 && !run.Deleted && run.End() == nil {
			return run, nil
		}
		record(run)
		sequence.Recorded = jobs.Number(run.Job)
	}
	return nil, err
}

// startRun creates the next Job of a sequence. If the API server rejects the Job, it returns the
// message instead of an error. requested is true if the Job answers the pending request.
func (r *Reconciler) startRun(
	ctx context.Context, s *scope, job *batchv1.Job, sequence *policy.JobSequence, requested bool,
) (rejection string, err error) {
	err = r.tracker(s).Start(ctx, job, sequence)
	if rejection = jobs.Rejection(err); rejection != "" {
		return rejection, nil
	}
	if err != nil {
		return "", err
	}
	s.pollPods = true
	if !requested || s.pendingRequest() != v1alpha1.RequestDryRun { // A scheduled run stays due after a dry run.
		sequence.LastStart = s.now.Unix()
	}
	if requested {
		s.status().LastRequest = &v1alpha1.RequestStatus{ID: requestID(s.inbox), Job: job.Name}
	}
	return "", nil
}

// markStopped records that the operator deleted the active Job. A scheduled run becomes due again.
func (s *scope) markStopped(run *jobs.Run, sequence *policy.JobSequence) {
	sequence.Recorded = sequence.Created
	if last := s.status().LastRequest; last == nil || last.Job != run.Job.Name {
		sequence.LastStart = 0
	}
}

// parseSchedule parses the pruning schedule. With an error, it returns the default schedule, so that a
// typo does not stop renewal.
func (s *scope) parseSchedule() (*schedule.Schedule, error) {
	pruning := &s.inbox.Spec.Pruning
	ticks, err := schedule.Parse(string(pruning.Schedule), pruning.TimeZone, staggerMinute(s.inbox))
	if err != nil {
		ticks, _ = schedule.Parse(policy.DefaultSchedule, "UTC", staggerMinute(s.inbox)) // The constant is valid.
	}
	return ticks, err
}

// staggerMinute hashes the resource's name to a minute of the day. It determines the placeholder H
// in schedules such as "H * * * *", so that resources do not all start their Jobs at once.
func staggerMinute(inbox *v1alpha1.MessagingInbox) int {
	digest := sha256.Sum256([]byte(inbox.Namespace + "/" + inbox.Name))
	return int(binary.BigEndian.Uint32(digest[:]) % (24 * 60))
}

// tickDue reports whether a tick has passed since the last run started, so missed ticks result in
// one run. A start in the future, caused by a wrong clock, is ignored.
func (s *scope) tickDue(ticks *schedule.Schedule, sequence *policy.JobSequence) bool {
	last := time.Unix(sequence.LastStart, 0)
	if sequence.LastStart == 0 || last.After(s.now) {
		last = s.inbox.CreationTimestamp.Time
	}
	return !ticks.Next(last).After(s.now)
}

// requestID returns the first 100 characters of the request annotation.
func requestID(inbox *v1alpha1.MessagingInbox) string {
	return fmt.Sprintf("%.100s", inbox.Annotations[v1alpha1.RequestAnnotation])
}

// pendingRequest returns the kind of run that is requested and not yet started or refused, or "".
func (s *scope) pendingRequest() string {
	id := requestID(s.inbox)
	if last := s.status().LastRequest; last != nil && last.ID == id {
		return ""
	}
	kind, _, _ := strings.Cut(id, "@")
	return kind
}

// refuseInvalidRequest refuses a request that is malformed or contradicts the spec.
func (s *scope) refuseInvalidRequest() {
	switch kind := s.pendingRequest(); {
	case kind == "":
	case kind != v1alpha1.RequestPrune && kind != v1alpha1.RequestDryRun && kind != v1alpha1.RequestDrill:
		s.refuseRequest("The annotation " + v1alpha1.RequestAnnotation + " must start with prune@, dry-run@ or drill@.")
	case s.inbox.Spec.Suspend:
		s.refuseRequest("spec.suspend is true. Resume the resource first.")
	case kind == v1alpha1.RequestPrune && s.inbox.Spec.Pruning.DryRun:
		s.refuseRequest("spec.pruning.dryRun is true. Set it to false to delete records.")
	}
}

func (s *scope) refuseRequest(message string) {
	s.status().LastRequest = &v1alpha1.RequestStatus{
		ID: requestID(s.inbox), Result: string(v1alpha1.RunRefused), Message: message,
	}
}

// refuseRequestFor refuses the pending request because of a condition.
func (s *scope) refuseRequestFor(cause *metav1.Condition) {
	s.refuseRequest(fmt.Sprintf("%s is %s (%s). %s", cause.Type, cause.Status, cause.Reason, cause.Message))
}

// finishRequest records the outcome of a Job if the last request started it.
func (s *scope) finishRequest(job, result, message string) {
	if last := s.status().LastRequest; last != nil && last.Job == job {
		last.Result, last.Message = result, message
	}
}
