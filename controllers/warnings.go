package controllers

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/policy"
)

func (s *scope) warningFacts() policy.WarningFacts {
	facts := policy.WarningFacts{
		History: s.memory.history, Observations: s.observations, Now: s.earliestNow,
		Leases: s.leases, ReleaseFailure: s.releaseFailure,
	}
	if pruning := s.status().Pruning; pruning != nil && pruning.LastRun != nil {
		facts.Scan = pruning.LastRun.Scan
	}
	return facts
}

// evaluateWarnings sets status.warnings and RecordsProtected.
func (s *scope) evaluateWarnings() {
	if s.pool != nil { // requires the database's clock
		s.memory.history = s.resource.EndPastEvents(s.warningFacts())
	}
	s.status().Warnings = s.resource.Warnings(s.warningFacts())
	s.set(policy.RecordsProtected(s.status().Warnings))
}

// endHarmlessLoss ends a loss if no message exists that it could affect, as after a staging reset.
func (r *Reconciler) endHarmlessLoss(ctx context.Context, s *scope) {
	if s.pool == nil || s.memory.history == nil || s.memory.history.Lost == nil {
		return
	}
	transport := s.resource.SoleQueueTable()
	if transport == nil {
		return
	}
	empty := false
	target, err := r.probeTarget(ctx, s, transport)
	if err == nil {
		empty, err = queuescan.TableIsEmpty(ctx, target)
	}
	switch {
	case empty:
		r.Events.Eventf(s.inbox, nil, corev1.EventTypeNormal, v1alpha1.ReasonRecordsLost, "EndWarning",
			"Records were lost (%s), but the queues are empty, so no message is affected.", s.memory.history.Lost.Cause)
		s.memory.history = s.resource.EndLoss(s.memory.history)
	case err != nil:
		log.FromContext(ctx).Info("cannot check whether the queues are empty", "reason", classified(err).Message)
	}
}
