package controllers

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
)

// patchStatus emits the decision's events. If the status differs from the stored one, it writes the status
// and reports the ended runs and the condition transitions.
func (r *Reconciler) patchStatus(ctx context.Context, stored *v1alpha1.MessagingInbox, d *policy.Decision) error {
	for _, event := range d.Events {
		severity := corev1.EventTypeNormal
		if event.Warning {
			severity = corev1.EventTypeWarning
		}
		r.Events.Eventf(stored, nil, severity, event.Reason, event.Action, "%s", event.Message)
	}
	if equality.Semantic.DeepEqual(stored.Status, d.Status) {
		return nil
	}
	if err := r.writeStatus(ctx, stored, &d.Status); err != nil {
		return fmt.Errorf("writing the status of %s: %w", client.ObjectKeyFromObject(stored), err)
	}
	for _, run := range d.EndedRuns {
		logRun(ctx, run)
	}
	r.recordTransitions(ctx, stored, &d.Status)
	return nil
}

// logRun logs the result of a run, because later runs replace its Job and status.pruning.lastRun.
func logRun(ctx context.Context, run policy.EndedRun) {
	result := run.Result
	outcome, message := run.Outcome()
	logger := log.FromContext(ctx).WithValues("job", result.Job, "result", outcome, "dryRun", run.DryRun)
	if scan := result.Scan; scan != nil {
		logger = logger.WithValues("recordsRenewed", scan.RecordsRenewed)
	}
	logger.Info("run finished", "rowsDeleted", result.RowsDeleted, "message", message)
}

// maxStatusAttempts limits status write attempts after conflicts.
const maxStatusAttempts = 5

// writeStatus patches the status with an optimistic lock. Without the lock, a merge patch would
// keep fields that another writer added and so mix two statuses. It retries if only the spec or
// metadata changed, because the status remains valid for its observed generation.
func (r *Reconciler) writeStatus(ctx context.Context, stored *v1alpha1.MessagingInbox, status *v1alpha1.MessagingInboxStatus) error {
	for range maxStatusAttempts {
		next := stored.DeepCopy()
		status.DeepCopyInto(&next.Status)
		err := r.Client.Status().Patch(ctx, next, client.MergeFromWithOptions(stored, client.MergeFromWithOptimisticLock{}))
		if err == nil {
			return nil
		}
		if !apierrors.IsConflict(err) {
			return client.IgnoreNotFound(err)
		}
		live := &v1alpha1.MessagingInbox{}
		if err = r.Live.Get(ctx, client.ObjectKeyFromObject(stored), live); err != nil {
			return client.IgnoreNotFound(err)
		}
		if live.UID != stored.UID {
			return nil // the resource was recreated and is reconciled separately
		}
		if !equality.Semantic.DeepEqual(live.Status, stored.Status) {
			return fmt.Errorf("the status changed since version %s was read", stored.ResourceVersion)
		}
		stored = live
	}
	return fmt.Errorf("the resource changed %d times while its status was written", maxStatusAttempts)
}

// maxNote is the API's size limit for an event note, in bytes.
const maxNote = 1024

// recordTransitions emits an event and a log line for each notable condition change and each new
// warning.
func (r *Reconciler) recordTransitions(ctx context.Context, stored *v1alpha1.MessagingInbox, status *v1alpha1.MessagingInboxStatus) {
	for _, conditionType := range policy.EventTypes() {
		before := meta.FindStatusCondition(stored.Status.Conditions, conditionType)
		after := meta.FindStatusCondition(status.Conditions, conditionType)
		if !shouldReport(before, after) {
			continue
		}
		severity := corev1.EventTypeNormal
		if after.Status == metav1.ConditionFalse {
			severity = corev1.EventTypeWarning
		}
		r.emitEvent(stored, severity, after)
		log.FromContext(ctx).Info("condition changed",
			"condition", after.Type, "status", after.Status, "reason", after.Reason, "message", after.Message)
	}
	for _, w := range status.Warnings {
		same := func(old v1alpha1.Warning) bool {
			return old.Reason == w.Reason && old.ID == w.ID && old.Critical == w.Critical
		}
		if !slices.ContainsFunc(stored.Status.Warnings, same) {
			r.emitEvent(stored, corev1.EventTypeWarning, new(policy.RecordsProtected([]v1alpha1.Warning{w})))
			log.FromContext(ctx).Info("new warning", "reason", w.Reason, "critical", w.Critical, "message", w.Message)
		}
	}
}

// shouldReport reports whether a condition change warrants an event. A healthy new resource emits
// only Ready, because thousands can start at once.
func shouldReport(before, after *metav1.Condition) bool {
	switch {
	case after == nil || after.Status == metav1.ConditionUnknown:
		return false
	case after.Type == v1alpha1.ConditionRecordsProtected && after.Status == metav1.ConditionFalse:
		return false // Each warning has its own event.
	case before == nil:
		return after.Status == metav1.ConditionFalse || after.Type == v1alpha1.ConditionReady
	default:
		return before.Status != after.Status || before.Reason != after.Reason
	}
}

// emitEvent puts the condition's type into the action, because the recorder merges events that differ
// only in their note.
func (r *Reconciler) emitEvent(inbox *v1alpha1.MessagingInbox, severity string, c *metav1.Condition) {
	note := c.Type + ": " + c.Message
	note = strings.ToValidUTF8(note[:min(len(note), maxNote)], "")
	r.Events.Eventf(inbox, nil, severity, c.Reason, "Check"+c.Type, "%s", note)
}
