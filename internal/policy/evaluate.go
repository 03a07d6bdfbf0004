package policy

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
)

// Decision is the result of Evaluate.
type Decision struct {
	// Resource is a copy of the resource with its next status, conditions and state.
	*Resource

	// MayRenew, MayDelete and MayMigrate are the permissions; see permissions.go.
	MayRenew, MayDelete, MayMigrate bool
	// Refusal is the condition that explains why MayDelete is false. It is nil if Facts.Cluster is nil.
	Refusal *metav1.Condition

	// StopRun is true if the active pruning Job must be deleted.
	StopRun bool
	// StartRun is the pruning run to start now, or nil. It deletes only if MayDelete is true.
	StartRun *Run
	// CheckQueue is a transport whose table should be checked for Facts.Records.QueuesEmpty, or nil.
	CheckQueue *v1alpha1.Transport
	// Events are for the caller to emit. Changes of conditions and warnings are not among them.
	Events []Event
	// EndedRuns are the runs that this decision adds to the status, for the caller to log.
	EndedRuns []EndedRun

	// Renewal configures the renewal step of a run.
	Renewal RenewalPlan
	// History is the Facts.Records.History of the next reconcile. It may be nil.
	History *lossdetect.History

	// clock is the database's time, or the caller's if the database is unreachable. earliest is the earlier
	// of both. Expiry checks use it, so that one fast clock cannot end a retention early.
	clock, earliest time.Time
}

// Event describes a Kubernetes event. Its type is Normal unless Warning is set.
type Event struct {
	Reason, Action, Message string
	Warning                 bool
}

// evaluation holds the inputs and the intermediate results of Evaluate.
type evaluation struct {
	Decision
	facts *Facts
	now   time.Time

	// connected is true if the database is reachable.
	connected bool
	// recreateRefusal explains why a missing table must not be recreated, or is empty.
	recreateRefusal string
	pruning         pruningState
	// storedJobs is the number of the newest Job that the stored status knows.
	storedJobs int64
}

// Evaluate decides what may be done for a resource, and computes its next status. It changes neither
// argument, and starts from the stored status each time. A caller can therefore evaluate the facts that
// it has, act, add the outcome to the facts, and evaluate again. Only the last status is stored.
func Evaluate(inbox *v1alpha1.MessagingInbox, facts *Facts, now time.Time) *Decision {
	e := newEvaluation(inbox, facts, now)

	// Apply the facts to the status and the state. Each phase uses the results of the phases above it.
	e.determineRetention()
	e.trackRecords()
	e.assessRisks()

	e.set(
		e.retentionSafe(),
		databaseReachable(facts.Database),
		e.schemaReady(),
		transactionShared(&e.Spec, facts.Handlers),
		businessKeysEnforced(&e.Spec, facts.BusinessKeys),
		e.recordsProtected(),
		coverageComplete(&e.Spec, e.coverage()),
	)
	e.MayRenew = e.mayRenew()
	e.MayDelete = e.mayDelete()
	e.MayMigrate = e.mayMigrate()
	e.planRuns()

	// These conditions describe the outcome of the permissions and the plans.
	if facts.Cluster != nil {
		e.set(pruningHealthy(&e.Spec, e.pruning))
	}
	e.set(e.recordsRenewed())
	e.set(e.summary()...)
	sortConditions(e.Status.Conditions)
	e.explainRefusals()
	e.Status.WarningReason = warningReason(e.MessagingInbox)

	e.Status.ObservedGeneration = e.Generation
	e.save()
	return &e.Decision
}

// determineRetention finds out how long the records of which table must be kept.
func (e *evaluation) determineRetention() {
	e.updateQueueTables() // which queue tables the schema has
	// updateRequirement compares the spec with the transports of the stored status, so no step above it
	// may change Status.Transports.
	e.updateRequirement() // what the spec requires
	e.updateSchema()      // which table it is, and whether it was dropped
}

// trackRecords finds out which records exist, and which client has deleted the others.
func (e *evaluation) trackRecords() {
	e.updateTable() // the table's size
	// If the table was replaced, updateSchema has cleared the last records. updateTransports must follow
	// it, or the records of the new table would be cleared too.
	e.updateTransports() // which transports have records
	e.updateUndeclared() // since when the spec has lacked one of them
	e.recordRuns()       // what our runs have deleted
	// updateHistory must follow recordRuns, or it would take the deletions of our own run for a loss.
	e.updateHistory() // what other clients have deleted
}

// assessRisks finds out whether renewal and pruning keep up, and what the user must be told.
func (e *evaluation) assessRisks() {
	e.updateRenewal()   // whether the scans are in time
	e.updateBehind()    // whether expired records remain
	e.updateWarnings()  // which records are at risk
	e.updateFirstScan() // when renewal began
}

// clockTolerance is the apparent clock difference that query latency can explain.
const clockTolerance = time.Minute

func newEvaluation(inbox *v1alpha1.MessagingInbox, facts *Facts, now time.Time) *evaluation {
	e := &evaluation{facts: facts, now: now}
	e.Resource = Load(inbox)
	e.clock = now
	e.earliest = now
	e.standalone = facts.Standalone
	e.pruning.Standalone = facts.Standalone
	e.storedJobs = e.State.PruneJobs.Created
	e.SchemaName = cmp.Or(facts.Database.SchemaName, e.SchemaName)
	e.connected = facts.Database.Connected()
	if ahead := facts.Database.ClockAhead; ahead.Abs() >= clockTolerance {
		e.clock = now.Add(ahead)
		e.earliest = now.Add(min(ahead, 0))
	}
	e.History = e.acknowledge(facts.Records.History)
	return e
}

// set records conditions for the current generation. A condition's transition time changes only when
// its status changes.
func (e *evaluation) set(conditions ...metav1.Condition) {
	for _, c := range conditions {
		if isOmitted(c) {
			meta.RemoveStatusCondition(&e.Status.Conditions, c.Type)
			continue
		}
		c.ObservedGeneration = e.Generation
		c.LastTransitionTime = metav1.NewTime(e.now)
		meta.SetStatusCondition(&e.Status.Conditions, c)
	}
}

// condition returns a condition that has been set.
func (e *evaluation) condition(conditionType string) *metav1.Condition {
	return new(*meta.FindStatusCondition(e.Status.Conditions, conditionType))
}
