package controllers

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/jobconfig"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/schedule"
)

// finishedJobsKept is how many ended pruning Jobs stay, for their logs.
const finishedJobsKept = 3

// reconcilePruning takes up what the ended Jobs report, and creates the Job of a tick
// that is due when every gate is open.
func (r *Reconciler) reconcilePruning(ctx context.Context, s *scope) error {
	jobs, err := r.pruningJobs(ctx, s.inbox)
	if err != nil {
		return err
	}
	if err = r.findOthers(ctx, s); err != nil {
		return err
	}
	r.lookAtTransports(ctx, s)
	runs, reportErr := r.takeUpReports(ctx, s, jobs)
	compareErr := r.compareTable(ctx, s, runs)
	scheduleErr := r.followSchedule(ctx, s, jobs)
	s.pruning.LastRun = s.pruningStatus().LastRun
	s.set(assessment.WarnOfSize(assessment.PruningHealthy(&s.inbox.Spec, s.pruning), &s.inbox.Spec, s.status().Table))
	return errors.Join(reportErr, compareErr, scheduleErr, r.removeOldJobs(ctx, jobs, s.pruning.JobRejected, func(job *batchv1.Job) bool { return takenUp(s.before, job) }))
}

func (s *scope) pruningStatus() *v1alpha1.PruningStatus {
	if s.status().Pruning == nil {
		s.status().Pruning = &v1alpha1.PruningStatus{}
	}
	return s.status().Pruning
}

// pruningJobs are the resource's pruning Jobs in the order of their starts.
func (r *Reconciler) pruningJobs(ctx context.Context, inbox *v1alpha1.MessagingInbox) ([]batchv1.Job, error) {
	return r.jobsOf(ctx, inbox, purposePrune)
}

// jobsOf are the resource's Jobs of one purpose in the order of their starts.
func jobsOf(ctx context.Context, kube client.Reader, inbox *v1alpha1.MessagingInbox, purpose string) ([]batchv1.Job, error) {
	var list batchv1.JobList
	err := kube.List(ctx, &list, client.InNamespace(inbox.Namespace), client.MatchingLabels(jobLabels(inbox, purpose)))
	if err != nil {
		return nil, fmt.Errorf("listing the %s Jobs of %s: %w", purpose, client.ObjectKeyFromObject(inbox), err)
	}
	jobs := slices.DeleteFunc(list.Items, func(job batchv1.Job) bool { return !metav1.IsControlledBy(&job, inbox) })
	slices.SortFunc(jobs, byStart)
	return jobs, nil
}

// byStart puts Jobs in the order in which the API server created them. Their ticks order those of one second.
func byStart(a, b batchv1.Job) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), tickOf(&a).Compare(tickOf(&b)), cmp.Compare(a.Name, b.Name))
}

// followSchedule creates the Job of the newest tick that is due. A tick that passed
// while a gate was shut, or while a run was active, is made up for by one run.
func (r *Reconciler) followSchedule(ctx context.Context, s *scope, jobs []batchv1.Job) error {
	spec, status := &s.inbox.Spec, s.pruningStatus()
	status.NextRun = nil
	var err error
	// Before the schedule is read: a run that is no longer wanted must end also when a
	// typing error crept into it.
	if jobs, err = r.stopOutdatedRuns(ctx, s, jobs); err != nil {
		return err
	}
	s.set(s.retentionSafe()) // a run that was stopped may have deleted what a larger window needs
	ticks, err := schedule.Parse(string(spec.Pruning.Schedule), spec.Pruning.TimeZone, ownMinute(s.inbox))
	if err != nil {
		if !errors.As(err, &s.pruning.ScheduleError) {
			return err
		}
		return nil
	}
	s.pruning.Blocker = assessment.Blocker(s.status().Conditions, s.inbox.Generation)
	stopped := func(job *batchv1.Job) { r.rememberStopped(s, job) }
	if s.pruning.NotStarted, jobs, err = r.jobsThatStart(ctx, s, jobs, stopped); err != nil {
		return err
	}
	s.pruning.Overdue = overdueRun(s, jobs)
	if !s.mayDelete() && !s.mayRenew() || s.pruning.Elsewhere != "" || s.pruning.Denied != nil {
		return nil
	}
	if s.pruning.NextRun = ticks.Next(s.now); !s.pruning.NextRun.IsZero() {
		status.NextRun = &metav1.Time{Time: s.pruning.NextRun}
	}

	tick, due := ticks.Latest(s.lastTick(jobs), s.now)
	if !due && status.LastRun == nil && len(jobs) == 0 && s.mayRenew() {
		// Symfony may delete the record of a waiting message at any moment, so do not wait for a tick.
		tick, due = s.inbox.CreationTimestamp.Time, true
	}
	if !due || slices.ContainsFunc(jobs, atWork) {
		return nil
	}
	if !s.observations.Complete() {
		return nil // the first look is under way; it reconciles again when it ends
	}
	return r.createPruningJob(ctx, s, tick)
}

func (s *scope) mayDelete() bool { return whyNotPrune(s.inbox) == "" && !s.pruning.ForOthers() }

func (s *scope) mayRenew() bool { return assessment.MayRenew(&s.inbox.Spec, s.status().Conditions) }

// ownMinute returns the minute of the day that H stands for in the resource's schedules.
func ownMinute(inbox *v1alpha1.MessagingInbox) int {
	digest := sha256.Sum256([]byte(inbox.Namespace + "/" + inbox.Name))
	return int(binary.BigEndian.Uint32(digest[:]) % (24 * 60))
}

// stopOutdatedRuns removes the Jobs at work that were made from another spec, or before records had to be kept as long as now, or that are
// now suspended or unsafe: a pod that waited for its node would prune by arguments that
// nobody declares any more. What they deleted so far is told by their pods a moment later.
// What is left of their work is taken up by the next Job.
func (r *Reconciler) stopOutdatedRuns(ctx context.Context, s *scope, jobs []batchv1.Job) ([]batchv1.Job, error) {
	forbidden := s.inbox.Spec.Suspend || s.inbox.Spec.Pruning.Suspend || s.pruning.ForOthers() || s.pruning.Elsewhere != "" ||
		!meta.IsStatusConditionTrue(s.status().Conditions, v1alpha1.ConditionRetentionSafe)
	margin, _ := assessment.ZoneMargin(s.inbox)
	return r.stopRuns(ctx, s, jobs, func(job *batchv1.Job) bool {
		if isRenewOnly(job.Spec.Template.Spec) {
			return isOfFormerSpec(s.inbox, job) || s.pruning.Elsewhere != ""
		}
		return forbidden || isOfFormerSpec(s.inbox, job) || zoneMarginOf(job) < margin
	})
}

// stopFormerRuns removes the pruning Jobs at work of a spec that has changed since. It needs no database: who suspends a resource because
// its database is overloaded must not wait until that has time for the resource.
func (r *Reconciler) stopFormerRuns(ctx context.Context, s *scope) error {
	jobs, err := r.pruningJobs(ctx, s.inbox)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(jobs, func(job batchv1.Job) bool { return finished(&job) && !takenUp(s.inbox, &job) }) {
		return nil // its report comes first: the status has room for the last run only
	}
	_, err = r.stopRuns(ctx, s, jobs, func(job *batchv1.Job) bool { return isOfFormerSpec(s.inbox, job) })
	return err
}

func isOfFormerSpec(inbox *v1alpha1.MessagingInbox, job *batchv1.Job) bool {
	return job.Annotations[annotationGeneration] != strconv.FormatInt(inbox.Generation, 10)
}

// stopRuns removes those Jobs at work that may not go on, and returns the others.
func (r *Reconciler) stopRuns(ctx context.Context, s *scope, jobs []batchv1.Job, mayNotGoOn func(*batchv1.Job) bool) ([]batchv1.Job, error) {
	var failures []error
	kept := slices.DeleteFunc(slices.Clone(jobs), func(job batchv1.Job) bool {
		if finished(&job) || !mayNotGoOn(&job) {
			return false
		}
		if err := r.removeJob(ctx, &job); err != nil {
			failures = append(failures, err)
			if isRefusal(err) {
				s.pruning.NotStopped = fmt.Sprintf("Job %[1]s must not go on deleting records, and the operator may not remove it. Run kubectl -n %[2]s delete job %[1]s. The API server says: %[3]s",
					job.Name, job.Namespace, explainRefusal(err))
			}
			return true
		}
		r.rememberStopped(s, &job)
		return true
	})
	return kept, errors.Join(failures...)
}

// lastTick is the newest tick that was acted on; for a new resource its creation.
func (s *scope) lastTick(jobs []batchv1.Job) time.Time {
	acted := []time.Time{s.inbox.CreationTimestamp.Time}
	if run := s.pruningStatus().LastRun; run != nil {
		tick := run.Tick.Time
		if run.Result == v1alpha1.RunStopped {
			tick = tick.Add(-time.Nanosecond) // its work is still to be done
		}
		acted = append(acted, tick)
	}
	for i := range jobs {
		if job := &jobs[i]; !isManual(job) || !isDryRun(job.Spec.Template.Spec) { // a dry run does no tick's work
			acted = append(acted, tickOf(job))
		}
	}
	return newestTick(acted, s.now)
}

// newestTick is the newest of the ticks that were acted on. One that is still to come, from a clock
// that was wrong or a hand that edited, does not count: nothing would happen until then.
func newestTick(acted []time.Time, now time.Time) time.Time {
	passed := slices.DeleteFunc(acted, func(tick time.Time) bool { return tick.After(now) })
	if len(passed) == 0 {
		return now
	}
	return slices.MaxFunc(passed, time.Time.Compare)
}

// overdueSlack is what a run may take beside its time limit before it is called overdue.
const overdueSlack = 5 * time.Minute

// overdueRun tells of an active Job that should have ended.
func overdueRun(s *scope, jobs []batchv1.Job) string {
	limit := s.inbox.Spec.Pruning.MaxDuration.Duration.Duration + overdueSlack
	for i := range jobs {
		job := &jobs[i]
		if !finished(job) && s.now.Sub(job.CreationTimestamp.Time) >= limit {
			return fmt.Sprintf("Job %s has not ended after %s: spec.pruning.maxDuration and %s. kubectl -n %s logs job/%s shows what it does.",
				job.Name, redelivery.Human(limit), redelivery.Human(overdueSlack), job.Namespace, job.Name)
		}
	}
	return ""
}

func (r *Reconciler) createPruningJob(ctx context.Context, s *scope, tick time.Time) (err error) {
	config := jobconfig.ForPrune(s.inbox, s.now)
	config.Prune.Lease, config.Prune.RenewOnly = s.leaseID, !s.mayDelete()
	s.pruning.JobRejected, err = r.createJob(ctx, s, pruningJob(s.inbox, r.Image, tick, config))
	return err
}

// removeOldJobs keeps the newest ended Jobs, for their logs. The status has taken up the others. It keeps none that was in the status as it was
// read where Kubernetes still waits for it, as its pods would stay until the deadline, or where a quota rejected the next one. Whoever made one by
// hand reads its result from it, for which a minute is left.
func (r *Reconciler) removeOldJobs(ctx context.Context, jobs []batchv1.Job, rejected string, isKnown func(*batchv1.Job) bool) error {
	ended := slices.DeleteFunc(slices.Clone(jobs), func(job batchv1.Job) bool { return !finished(&job) })
	full := strings.Contains(rejected, "exceeded quota")
	for i := range ended {
		if job := &ended[i]; i < len(ended)-finishedJobsKept || ((full || isLeftToOthers(job)) && isKnown(job) && r.Clock().Sub(endOf(job).Time) >= time.Minute) {
			if err := r.removeJob(ctx, job); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeJob removes a Job and, in the background, its pods. The cache may still show a Job that is gone, while another has its name: that
// one stays.
func (r *Reconciler) removeJob(ctx context.Context, job *batchv1.Job) error {
	err := r.Client.Delete(ctx, job, client.PropagationPolicy(metav1.DeletePropagationBackground), client.Preconditions{UID: &job.UID})
	if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("removing Job %s: %w", job.Name, err)
	}
	return nil
}
