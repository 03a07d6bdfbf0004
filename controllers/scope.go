package controllers

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/clocksample"

	"github.com/jackc/pgx/v5/pgxpool"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// scope carries one resource through the phases of one reconcile.
type scope struct {
	before *v1alpha1.MessagingInbox
	inbox  *v1alpha1.MessagingInbox
	// resource adds the decoded status.internal to inbox.
	resource *policy.Resource
	memory   *memory
	// now is the manager's clock.
	now time.Time
	// clock is the database's time, or the manager's if the database is unreachable.
	clock time.Time
	// earliestNow is the earlier of now and clock. Expiry checks use it, so that one fast clock cannot
	// end a retention early.
	earliestNow time.Time

	database policy.DatabaseFacts
	handlers []policy.HandlerFacts
	pruning  policy.PruningFacts
	config   *postgres.Config
	pool     *pgxpool.Pool
	// releaseSlot releases the database slot. It is nil if no slot is held.
	releaseSlot func()
	// sample is this reconcile's table sample, or nil if sampling failed.
	sample *lossdetect.Sample
	// emptied is true while nothing may be written to the table; see tableWasEmptied.
	emptied bool
	// hold describes the warning that forbids deletion, or is nil.
	hold *metav1.Condition
	// notes are appended to a True RetentionSafe.
	notes []string
	// peers are the other resources of the same table.
	peers   []*policy.Resource
	leaseID string
	// leases are the leases in the table, or nil if they were not read.
	leases *lease.Set
	// releaseFailure explains why an acknowledged lease could not be released.
	releaseFailure string

	observations policy.Observations

	// pollPods is true if a pod may start or exit without causing a Job event.
	pollPods bool
}

// memory is the state of a resource that changes too often to be saved on every reconcile. It needs
// no lock, because a resource is never reconciled concurrently.
type memory struct {
	uid types.UID
	// history accumulates the table samples. It is nil before the first sample.
	history *lossdetect.History
	// clockSample is the last sample of new records, taken at clockSampledAt by the manager's clock.
	clockSample    clocksample.Sample
	clockSampledAt time.Time
}

func (r *Reconciler) newScope(inbox *v1alpha1.MessagingInbox) *scope {
	now, key := r.Clock(), client.ObjectKeyFromObject(inbox)
	s := &scope{before: inbox.DeepCopy(), inbox: inbox, resource: policy.Load(inbox), now: now, clock: now, earliestNow: now}
	if s.memory = r.memoryOf(key); s.memory == nil || s.memory.uid != inbox.UID {
		s.memory = &memory{uid: inbox.UID, history: s.resource.State.History}
		r.memories.Store(key, s.memory)
	}
	return s
}

func (r *Reconciler) memoryOf(key types.NamespacedName) *memory {
	stored, _ := r.memories.Load(key)
	if m, ok := stored.(*memory); ok {
		return m
	}
	return nil
}

// clockTolerance is the apparent clock difference that query latency can explain.
const clockTolerance = time.Minute

// compareClocks records how far the database's clock is ahead of the manager's.
func (s *scope) compareClocks(ahead time.Duration) {
	if ahead.Abs() < clockTolerance {
		return
	}
	s.clock = s.now.Add(ahead)
	s.earliestNow = s.now.Add(min(ahead, 0))
}

func (s *scope) status() *v1alpha1.MessagingInboxStatus { return &s.inbox.Status }

// set records conditions for the current generation. A condition's transition time changes only
// when its status changes.
func (s *scope) set(updates ...metav1.Condition) {
	for _, condition := range updates {
		if policy.IsOmitted(condition) {
			meta.RemoveStatusCondition(&s.status().Conditions, condition.Type)
			continue
		}
		condition.ObservedGeneration = s.inbox.Generation
		condition.LastTransitionTime = metav1.NewTime(s.now)
		meta.SetStatusCondition(&s.status().Conditions, condition)
	}
}

// summarize sets Ready. Reconciling and Stalled are present only while they are True,
// as kstatus expects.
func (s *scope) summarize() {
	s.status().ObservedGeneration = s.inbox.Generation
	summary := policy.Summarize(s.status().Conditions, s.failures()...)
	for _, conditionType := range []string{v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling} {
		if meta.FindStatusCondition(summary, conditionType) == nil {
			meta.RemoveStatusCondition(&s.status().Conditions, conditionType)
		}
	}
	s.set(summary...)
	policy.Sort(s.status().Conditions)
}

func (s *scope) failures() []*errclass.Failure {
	return []*errclass.Failure{s.database.Connection, s.database.Schema.Failure, s.database.Schema.ApplyFailure}
}

// priority returns the queue priority of the next scheduled reconcile. Resources with an
// unreachable server retry often, so they come last.
func (s *scope) priority() *int {
	if s.database.Connection != nil {
		return new(priorityLast)
	}
	return new(priorityDue)
}

func (s *scope) needsManualFix() bool {
	return !meta.IsStatusConditionTrue(s.status().Conditions, v1alpha1.ConditionReady) ||
		meta.IsStatusConditionFalse(s.status().Conditions, v1alpha1.ConditionPruningHealthy) ||
		slices.ContainsFunc(s.handlers, func(handler policy.HandlerFacts) bool { return handler.Failure != nil })
}
