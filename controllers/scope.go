package controllers

import (
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tablestats"
	"github.com/messaginginbox/operator/internal/writerclock"
)

// scope carries one resource through the phases of one reconcile.
type scope struct {
	before *v1alpha1.MessagingInbox
	inbox  *v1alpha1.MessagingInbox
	// now is the manager's clock.
	now time.Time
	// clock is the database's, by which records are dated and expire; the manager's while there is no answer.
	clock time.Time
	// passed is the earlier of both: a time for which records are needed ends only when both clocks say so.
	passed time.Time

	requirement redelivery.Requirement
	database    assessment.DatabaseFacts
	handlers    []assessment.HandlerFacts
	pruning     assessment.PruningFacts
	drill       assessment.DrillFacts
	config      *database.Config
	pool        *pgxpool.Pool
	// endTurn lets other resources use the database; nil: this one does not.
	endTurn func()
	// declared is RetentionSafe evaluated by what is declared and what was observed of the transports.
	declared metav1.Condition
	// look is this reconcile's measurement of the table; nil: none was possible.
	look *tablestats.Sample
	// unwatched is why nobody would notice that records vanish; empty: the operator would.
	unwatched string
	// others are the other resources of the same table.
	others []*v1alpha1.MessagingInbox
	// harmed are the resources for whose sake this one may not prune.
	harmed  []*v1alpha1.MessagingInbox
	leaseID string
	// leases are the leases in the table, or nil if they were not read.
	leases *lease.Set
	// elsewhere is the verdict on the leases of other resources.
	elsewhere lease.Verdict
	// leaseProblem says why the lease cannot be written, or is empty.
	leaseProblem string
	// history is the result of all looks at the table; nil: there was none yet.
	history *tablestats.History

	// writers is the result of all looks at the times in new records; nil: there was none yet.
	writers *writerclock.State

	observations assessment.Observations

	// startCheckAt is when to look whether a Job's pod has started; zero: none is awaited.
	startCheckAt time.Time
	// takenUp are the Jobs whose runs this reconcile put into the status.
	takenUp []types.UID
	// vanished are the Jobs that were active and are gone, which the status tells now.
	vanished []types.UID
}

func newScope(inbox *v1alpha1.MessagingInbox, now time.Time) *scope {
	return &scope{before: inbox.DeepCopy(), inbox: inbox, now: now, clock: now, passed: now}
}

// oneClock is by how much two clocks can seem to differ, because an answer takes its time.
const oneClock = time.Minute

// compareClocks takes in by how much the database's clock is ahead of this machine's.
func (s *scope) compareClocks(ahead time.Duration) {
	if ahead.Abs() < oneClock {
		return
	}
	s.clock = s.now.Add(ahead)
	s.passed = s.now.Add(min(ahead, 0))
}

func (s *scope) status() *v1alpha1.MessagingInboxStatus { return &s.inbox.Status }

// set records conditions for the generation that was reconciled. The transition time
// moves only when the status does.
func (s *scope) set(conditions ...metav1.Condition) {
	for _, condition := range conditions {
		condition.ObservedGeneration = s.inbox.Generation
		condition.LastTransitionTime = metav1.NewTime(s.now)
		meta.SetStatusCondition(&s.status().Conditions, condition)
	}
}

// retentionSafe evaluates the declared retention, whether records live that long, and whether
// their times fit the mapping.
func (s *scope) retentionSafe() metav1.Condition {
	if id := s.status().ResetID; id != "" {
		return assessment.StatusUnreadable(id)
	}
	window := assessment.WindowWithMargin(&s.inbox.Spec, s.requirement)
	verdict := assessment.WatchApplication(s.declared, &s.inbox.Spec, s.status().Retention)
	verdict = assessment.WatchRetention(verdict, &s.inbox.Spec, s.history, window, s.passed)
	verdict = assessment.WatchWriters(verdict, &s.inbox.Spec, assessment.OwnPeriod(&s.inbox.Spec, s.status().Retention), s.writers, s.passed)
	verdict = assessment.WatchGrowth(verdict, &s.inbox.Spec, s.status().Pruning, window, s.passed)
	return assessment.Remark(verdict, assessment.KeptSinceChange(&s.inbox.Spec, s.status().Retention), assessment.OthersPrune(s.inbox, s.sharers()), assessment.Unwatched(s.unwatched), assessment.LeaseUnpublished(s.leaseProblem))
}

// summarize sets Ready. Reconciling and Stalled are present only while they are True,
// as kstatus expects.
func (s *scope) summarize() {
	s.status().ObservedGeneration = s.inbox.Generation
	summary := assessment.Summarize(s.status().Conditions, s.failures()...)
	for _, conditionType := range assessment.OnlyWhileTrue() {
		if meta.FindStatusCondition(summary, conditionType) == nil {
			meta.RemoveStatusCondition(&s.status().Conditions, conditionType)
		}
	}
	s.set(summary...)
	assessment.Sort(s.status().Conditions)
}

func (s *scope) failures() []*database.Failure {
	return []*database.Failure{s.database.Connection, s.database.Schema.Failure, s.database.Schema.ApplyFailure}
}

// priority of the next reconcile that no change causes. Resources whose server is out of
// reach come back again and again: they go behind all others.
func (s *scope) priority() *int {
	if s.database.Connection != nil {
		return new(priorityLast)
	}
	return new(priorityDue)
}

func (s *scope) needsManualFix() bool {
	return !meta.IsStatusConditionTrue(s.status().Conditions, v1alpha1.ConditionReady) || s.drill.JobRejected != "" ||
		slices.ContainsFunc(s.handlers, func(handler assessment.HandlerFacts) bool { return handler.Failure != nil })
}
