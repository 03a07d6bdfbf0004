package controllers

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
)

// sampleTransports checks which covered transports have records, and finds records of transports
// that no resource declares with an inbox. Such records are never pruned. On error it keeps the
// previous results.
func (r *Reconciler) sampleTransports(ctx context.Context, s *scope) {
	if s.pool == nil {
		return
	}
	spec := &s.inbox.Spec
	others := make([]*v1alpha1.MessagingInboxSpec, 0, len(s.peers))
	for _, other := range s.peers {
		others = append(others, &other.Spec)
	}
	known := policy.KnownTransports(spec, others...)
	statuses := s.status().Transports
	if s.changedTable() {
		for i := range statuses {
			statuses[i].LastRecord = nil
		}
	}
	found, failure := observe.Transports(ctx, s.pool, spec, s.database.Schema,
		policy.TransportsToSample(spec, known, policy.LastRecords(statuses)))
	if failure != nil {
		log.FromContext(ctx).Info("cannot list the table's transports", "reason", failure.Message)
		return
	}
	policy.SaveLastRecords(spec, statuses, found.LastRecords, s.observations)
	if s.tableUsable() {
		s.resource.RecordUnusedTransports(s.clock)
	}
	if s.leases != nil { // without the leases, transports of other clusters would appear uncovered
		table := s.tableStatus()
		table.UncoveredTransports = policy.UncoveredTransports(table.UncoveredTransports, found, known,
			s.leases.Evaluate(lease.Deletion{ID: s.leaseID}), s.resource.EffectiveRetention(), s.now)
	}
	s.set(s.coverageComplete())
}

// coverageComplete evaluates CoverageComplete from the spec and the table samples.
func (s *scope) coverageComplete() metav1.Condition {
	facts := policy.CoverageFacts{LastRecords: policy.LastRecords(s.status().Transports)}
	if table := s.status().Table; table != nil {
		facts.Uncovered = table.UncoveredTransports
	}
	unusable := meta.IsStatusConditionFalse(s.status().Conditions, v1alpha1.ConditionSchemaReady)
	if s.status().Table == nil || unusable && len(facts.LastRecords) == 0 {
		facts.LastRecords = nil // the table has not been sampled yet
	}
	return policy.CoverageComplete(&s.inbox.Spec, facts)
}

// changedTable reports whether the table ID changed in this reconcile.
func (s *scope) changedTable() bool {
	before, now := s.before.Status.Schema, s.status().Schema
	return before != nil && now != nil && before.TableID != now.TableID
}
