package controllers

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/inspection"
)

// firstDay is the time in which nobody expects a record of a transport that was just declared:
// its workers may wait until the resource is Ready.
const firstDay = 24 * time.Hour

// sampleTransports checks which covered transports have records, and finds transports without a
// window, whose records are never pruned. On error it keeps the previous results.
func (r *Reconciler) sampleTransports(ctx context.Context, s *scope) {
	if s.pool == nil {
		return
	}
	spec := &s.inbox.Spec
	others := make([]*v1alpha1.MessagingInboxSpec, 0, len(s.others))
	for _, other := range s.others {
		others = append(others, &other.Spec)
	}
	known := assessment.TransportsWithAWindow(spec, others...)
	statuses := s.status().Transports
	if s.changedTable() {
		for i := range statuses {
			statuses[i].LastRecord = nil
		}
	}
	found, failure := inspection.Transports(ctx, s.pool, spec, s.database.Schema, assessment.NamesToLookFor(spec, known, assessment.LastRecords(statuses)))
	if failure != nil {
		log.FromContext(ctx).Info("cannot list the table's transports", "reason", failure.Message)
		return
	}
	assessment.SaveLastRecords(spec, statuses, found.LastRecords, s.observations)
	if s.leases != nil { // without them, the transports of other clusters would look forgotten
		table := s.tableStatus()
		table.UncoveredTransports = assessment.UncoveredTransports(table.UncoveredTransports, found, known, s.elsewhere, assessment.EffectiveRetention(spec), s.now)
	}
	s.set(s.coverageComplete())
}

// coverageComplete evaluates the declaration and what samples found in the table so far.
func (s *scope) coverageComplete() metav1.Condition {
	facts := assessment.CoverageFacts{LastRecords: assessment.LastRecords(s.status().Transports), New: true}
	if before := meta.FindStatusCondition(s.before.Status.Conditions, v1alpha1.ConditionCoverageComplete); before != nil && before.Status == metav1.ConditionUnknown {
		facts.New = s.now.Sub(before.LastTransitionTime.Time) < firstDay
	}
	if table := s.status().Table; table != nil {
		facts.Uncovered = table.UncoveredTransports
	} else {
		facts.LastRecords = nil // nobody has looked at it yet
	}
	return assessment.CoverageComplete(&s.inbox.Spec, facts)
}

// changedTable says that this reconcile found another table than the last one.
func (s *scope) changedTable() bool {
	before, now := s.before.Status.Schema, s.status().Schema
	return before != nil && now != nil && before.TableID != now.TableID
}
