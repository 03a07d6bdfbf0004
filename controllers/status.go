package controllers

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
)

// patchStatus writes the status if it changed and emits events for condition transitions.
func (r *Reconciler) patchStatus(ctx context.Context, s *scope) error {
	s.resource.Save()
	if equality.Semantic.DeepEqual(s.before.Status, s.inbox.Status) {
		return nil
	}
	if err := r.writeStatus(ctx, s); err != nil {
		return fmt.Errorf("writing the status of %s: %w", client.ObjectKeyFromObject(s.inbox), err)
	}
	r.recordTransitions(ctx, s)
	return nil
}

// maxStatusAttempts limits status write attempts after conflicts.
const maxStatusAttempts = 5

// writeStatus patches the status with an optimistic lock. Without the lock, a merge patch would
// keep fields that another writer added and so mix two statuses. It retries if only the spec or
// metadata changed, because the status remains valid for its observed generation.
func (r *Reconciler) writeStatus(ctx context.Context, s *scope) error {
	s.inbox.Spec.Database.Schema = s.before.Spec.Database.Schema // A resolved schema is not part of the patch.
	for range maxStatusAttempts {
		patch, err := statusPatch(s)
		if err != nil {
			return err
		}
		err = r.Client.Status().Patch(ctx, s.inbox, patch)
		if err == nil {
			return nil
		}
		if !apierrors.IsConflict(err) {
			return client.IgnoreNotFound(err)
		}
		live := &v1alpha1.MessagingInbox{}
		if err = r.Live.Get(ctx, client.ObjectKeyFromObject(s.inbox), live); err != nil {
			return client.IgnoreNotFound(err)
		}
		if live.UID != s.inbox.UID {
			return nil // the resource was recreated and is reconciled separately
		}
		if !equality.Semantic.DeepEqual(live.Status, s.before.Status) {
			return fmt.Errorf("the status changed since version %s was read", s.before.ResourceVersion)
		}
		status := s.inbox.Status
		s.before, s.inbox = live, live.DeepCopy()
		s.inbox.Status = status
	}
	return fmt.Errorf("the resource changed %d times while its status was written", maxStatusAttempts)
}

// statusPatch returns a merge patch, or replaces the whole status if the stored one is
// undecodable: merging would leave the invalid value in place.
func statusPatch(s *scope) (client.Patch, error) {
	if !s.before.Status.Undecodable {
		return client.MergeFromWithOptions(s.before, client.MergeFromWithOptimisticLock{}), nil
	}
	content, err := json.Marshal([]map[string]any{
		{"op": "replace", "path": "/metadata/resourceVersion", "value": s.before.ResourceVersion}, // optimistic lock
		{"op": "add", "path": "/status", "value": s.inbox.Status},
	})
	return client.RawPatch(types.JSONPatchType, content), err
}

// maxNote is the API's size limit for an event note, in bytes.
const maxNote = 1024

// recordTransitions emits an event and a log line for each notable condition change and each new
// warning.
func (r *Reconciler) recordTransitions(ctx context.Context, s *scope) {
	for _, conditionType := range policy.EventTypes() {
		before := meta.FindStatusCondition(s.before.Status.Conditions, conditionType)
		after := meta.FindStatusCondition(s.inbox.Status.Conditions, conditionType)
		if !shouldReport(before, after) {
			continue
		}
		severity := corev1.EventTypeNormal
		if after.Status == metav1.ConditionFalse {
			severity = corev1.EventTypeWarning
		}
		r.emitEvent(s.inbox, severity, after)
		log.FromContext(ctx).Info("condition changed",
			"condition", after.Type, "status", after.Status, "reason", after.Reason, "message", after.Message)
	}
	for _, w := range s.inbox.Status.Warnings {
		same := func(old v1alpha1.Warning) bool {
			return old.Reason == w.Reason && old.ID == w.ID && old.Critical == w.Critical
		}
		if !slices.ContainsFunc(s.before.Status.Warnings, same) {
			r.emitEvent(s.inbox, corev1.EventTypeWarning, new(policy.RecordsProtected([]v1alpha1.Warning{w})))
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
