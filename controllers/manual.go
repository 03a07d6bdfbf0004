package controllers

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/job/jobconfig"
)

// Refusal explains why a Job cannot be created. Retrying fails until the cause is resolved.
type Refusal struct{ Message string }

// Error is the text of the refusal.
func (r *Refusal) Error() string { return r.Message }

func refuse(format string, arguments ...any) *Refusal {
	return &Refusal{Message: fmt.Sprintf(format, arguments...)}
}

// PruneNow creates a pruning Job at once, after the same checks as for a scheduled run. When
// a check fails, or a run is active, the error is a *Refusal. The operator looks at the Job
// at once. It stops the Job when a check fails that the caller had no right to make, and
// records the result like that of any run. A dry run deletes nothing.
//
// inbox must be fresh from the API server. The Job has no tick: its creation time counts,
// which is the API server's time. The caller's clock decides nothing.
func PruneNow(ctx context.Context, kube client.Client, inbox *v1alpha1.MessagingInbox, image JobImage, dryRun bool) (*batchv1.Job, error) {
	if why := whyNotPrune(inbox); why != "" {
		return nil, &Refusal{Message: why}
	}
	why, err := whyNotByOperator(ctx, kube, inbox)
	if err != nil {
		return nil, err
	}
	if why != "" {
		return nil, &Refusal{Message: why}
	}
	jobs, err := jobsOf(ctx, kube, inbox, purposePrune)
	if err != nil {
		return nil, err
	}
	if err = requireNoActiveJob(ctx, kube, jobs); err != nil {
		return nil, err
	}
	config := jobconfig.ForPrune(inbox, time.Now())
	config.Prune.DryRun = config.Prune.DryRun || dryRun
	job := pruningJob(inbox, image, time.Time{}, config)
	job.Name = jobName(inbox, purposePrune, manualJobName(inbox, jobs))
	return createManualJob(ctx, kube, job)
}

// DrillNow creates a drill Job at once, after the same checks as for a scheduled drill. When
// a check fails, or a drill is active, the error is a *Refusal. It needs no schedule.
//
// With a schedule the Job has the subject of the last drill: if the table has changed since,
// the operator still runs its own drill of the change. Without a schedule its subject is the
// table as the operator sees it when the drill has ended.
func DrillNow(ctx context.Context, kube client.Client, inbox *v1alpha1.MessagingInbox, image JobImage) (*batchv1.Job, error) {
	if why := whyNotDrill(inbox); why != "" {
		return nil, &Refusal{Message: why}
	}
	jobs, err := jobsOf(ctx, kube, inbox, purposeDrill)
	if err != nil {
		return nil, err
	}
	if err = requireNoActiveJob(ctx, kube, jobs); err != nil {
		return nil, err
	}
	subject := ""
	if inbox.Status.Drill != nil && inbox.Spec.Drill.Schedule != nil {
		subject = inbox.Status.Drill.Subject
	}
	return createManualJob(ctx, kube, drillJob(inbox, image, time.Time{}, subject, manualJobName(inbox, jobs)))
}

// manualJobName is the end of a Job's name. It follows from the resource and its Jobs: when two
// people ask at the same time, one gets a Job and the other a refusal.
func manualJobName(inbox *v1alpha1.MessagingInbox, jobs []batchv1.Job) string {
	digest := sha256.New()
	_, _ = fmt.Fprintln(digest, inbox.UID) // a digest takes every write
	for i := range jobs {
		_, _ = fmt.Fprintln(digest, jobs[i].UID)
	}
	return "now-" + hex.EncodeToString(digest.Sum(nil)[:4])
}

// isManual says that a Job belongs to no tick. A migration belongs to no tick either.
func isManual(job *batchv1.Job) bool {
	_, hasTick := job.Annotations[annotationTick]
	return !hasTick && job.Labels[labelPurpose] != purposeMigrate
}

func createManualJob(ctx context.Context, kube client.Client, job *batchv1.Job) (*batchv1.Job, error) {
	delete(job.Annotations, annotationTick)
	err := kube.Create(ctx, job)
	switch {
	case apierrors.IsAlreadyExists(err):
		return nil, refuse("Job %s was created by somebody else just now.", job.Name)
	case err != nil:
		return nil, fmt.Errorf("creating Job %s in namespace %s: %w", job.Name, job.Namespace, err)
	}
	return job, nil
}

// whyNotPrune says why no pruning Job may be created, for a tick or by hand; empty when one may.
func whyNotPrune(inbox *v1alpha1.MessagingInbox) string {
	spec := &inbox.Spec
	switch {
	case !inbox.DeletionTimestamp.IsZero():
		return inbox.Name + " is being deleted."
	case spec.Suspend:
		return "spec.suspend is true: nothing is pruned. Set it to false to go on."
	case spec.Pruning.Suspend:
		return "spec.pruning.suspend is true: nothing is pruned. Set it to false to go on."
	case assessment.InvalidJob(spec) != "":
		return "The API server would refuse the Job: " + assessment.InvalidJob(spec)
	case len(assessment.CoveredTransports(spec)) == 0:
		return "No transport is declared with an inbox and without batch handlers: there is nothing that may be pruned."
	}
	return shut(assessment.Blocker(inbox.Status.Conditions, inbox.Generation), inbox.Generation)
}

// operatorOnlyReasons lists the PruningHealthy reasons that also block manual runs. The caller
// may lack the permissions to repeat these checks.
var operatorOnlyReasons = []string{
	v1alpha1.ReasonTooShortForOthers, v1alpha1.ReasonLeaseUnreadable, v1alpha1.ReasonPruningElsewhere, v1alpha1.ReasonPermissionDenied, v1alpha1.ReasonRowLevelSecurity,
}

// whyNotByOperator refuses for what the operator knows about the pruning role and the other
// resources of the same table. A caller who may not list resources in all namespaces relies on
// the operator's condition, and on the resources of the own namespace.
func whyNotByOperator(ctx context.Context, kube client.Reader, inbox *v1alpha1.MessagingInbox) (string, error) {
	healthy := meta.FindStatusCondition(inbox.Status.Conditions, v1alpha1.ConditionPruningHealthy)
	if healthy != nil && healthy.ObservedGeneration == inbox.Generation && slices.Contains(operatorOnlyReasons, healthy.Reason) {
		return healthy.Message, nil
	}
	why, err := tooShortForOthers(ctx, kube, inbox)
	if apierrors.IsForbidden(err) {
		return tooShortForOthers(ctx, kube, inbox, client.InNamespace(inbox.Namespace))
	}
	return why, err
}

// whyNotDrill says why no drill may be created, for a tick or by hand; empty when one may.
func whyNotDrill(inbox *v1alpha1.MessagingInbox) string {
	switch {
	case !inbox.DeletionTimestamp.IsZero():
		return inbox.Name + " is being deleted."
	case inbox.Spec.Suspend:
		return "spec.suspend is true: no drill is made."
	case assessment.InvalidJob(&inbox.Spec) != "":
		return "The API server would refuse the Job: " + assessment.InvalidJob(&inbox.Spec)
	}
	return shut(assessment.DrillBlocker(inbox.Status.Conditions, inbox.Generation), inbox.Generation)
}

func shut(blocker *metav1.Condition, generation int64) string {
	switch {
	case blocker == nil:
		return ""
	case blocker.ObservedGeneration != 0 && blocker.ObservedGeneration != generation:
		return fmt.Sprintf("%s is known for generation %d, and the spec is at generation %d: the operator has yet to look at it.",
			blocker.Type, blocker.ObservedGeneration, generation)
	default:
		return fmt.Sprintf("%s is %s (%s). %s", blocker.Type, blocker.Status, blocker.Reason, blocker.Message)
	}
}

func inProgress(job batchv1.Job) bool { return !finished(&job) }

// PruningResult is the result of a pruning Job's run, or nil while it is active.
func PruningResult(ctx context.Context, kube client.Reader, job *batchv1.Job) (*v1alpha1.PruningRun, error) {
	if err := endWithRun(ctx, kube, job); err != nil || !finished(job) {
		return nil, err
	}
	pods, err := podsOf(ctx, kube, job)
	if err != nil {
		return nil, err
	}
	return runOf(job, pods), nil
}

// DrillResult is the result of a drill Job, or nil while it is active.
func DrillResult(ctx context.Context, kube client.Reader, job *batchv1.Job) (*v1alpha1.DrillStatus, error) {
	if err := endWithRun(ctx, kube, job); err != nil || !finished(job) {
		return nil, err
	}
	pods, err := podsOf(ctx, kube, job)
	if err != nil {
		return nil, err
	}
	return drillOf(job, pods), nil
}

// WhyNotStarted tells why the pod of an active Job has not started, such as an image that
// cannot be pulled; empty when it has, or may still take its time.
func WhyNotStarted(ctx context.Context, kube client.Reader, job *batchv1.Job) (string, error) {
	why, _, err := scheduleStartCheck(ctx, kube, job, time.Now())
	return why, err
}

// NewestJobImage returns the image and the inherited settings of the resource's newest Job, and
// whether there is such a Job.
func NewestJobImage(ctx context.Context, kube client.Reader, inbox *v1alpha1.MessagingInbox) (JobImage, bool, error) {
	for _, purpose := range []string{purposePrune, purposeDrill, purposeMigrate} {
		jobs, err := jobsOf(ctx, kube, inbox, purpose)
		if err != nil {
			return JobImage{}, false, err
		}
		if len(jobs) == 0 {
			continue
		}
		newest := &jobs[len(jobs)-1]
		container := newest.Spec.Template.Spec.Containers[0]
		config, err := jobconfig.FromArgs(container.Args)
		if err != nil {
			return JobImage{}, false, fmt.Errorf("cannot read Job %s (is the plugin of the operator's version?): %w", newest.Name, err)
		}
		return JobImage{
			Name: container.Image, PullPolicy: container.ImagePullPolicy,
			Network: config.Network, Defaults: newest.Annotations[annotationDefaults],
		}, true, nil
	}
	return JobImage{}, false, nil
}
