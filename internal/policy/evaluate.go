package policy

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Decision is the result of Evaluate.
type Decision struct {
	// MessagingInbox is the resource with its next status. It shares memory with the arguments of Evaluate.
	*v1alpha1.MessagingInbox
	Permissions
	// Refusal is the condition that explains why MayDelete is false. It is nil if Facts.Cluster is nil.
	Refusal *metav1.Condition

	// StopRun is true if the active pruning Job must be deleted.
	StopRun bool
	// StartRun is the pruning run to start now, or nil. It deletes only if MayDelete is true.
	StartRun *Run

	// Ages, SchemaName and Renewal configure a run. SchemaName is "" while the schema is unresolved.
	Ages
	SchemaName string
	Renewal    RenewalPlan

	// Events are for the caller to emit. Changes of conditions and warnings are not among them.
	Events []Event
	// EndedRuns are the runs that this decision adds to the status, for the caller to log.
	EndedRuns []EndedRun
}

// Event describes a Kubernetes event. Its type is Normal unless Warning is set.
type Event struct {
	Reason, Action, Message string
	Warning                 bool
}

// Evaluate decides what may be done for a resource, and computes its next status. It changes neither
// argument. A caller that has started or stopped a Job adds the outcome to the facts, and evaluates the
// same resource again.
func Evaluate(inbox *v1alpha1.MessagingInbox, facts *Facts, now time.Time) *Decision {
	in := newInputs(inbox, facts, now)

	// Find out what has happened since the status was stored.
	recorded := recordRuns(in.stored, facts.Cluster)
	scan := cmp.Or(facts.Scan, scanOf(recorded.LastRun))
	purges := detectPurges(in)
	plan := planRenewal(in.spec, in.renews, purges)
	renewal := renewalStatus(in, plan, scan)
	foundLoss := detectLoss(in, purges)
	loss := remainingLoss(in, foundLoss, renewal, scan)
	schema := schemaStatus(in, loss)
	transports := transportStatuses(in, schema, purges, loss)
	table := tableStatus(in, transports)
	warnings := criticalFirst(
		recordsLost(in, loss, scan), foreignPurge(in, purges), renewalOverdue(in, renewal), unreadableMessages(scan))

	// Decide what may be done.
	gates := deletionGates{database: databaseReachable(facts.Database), schema: schemaReady(in, loss), retention: retentionSafe(in)}
	may := permissions(in, gates, loss)
	stop := mustStop(in, gates)
	pruning := describePruning(in, gates, may, stop, recorded.LastRun)

	// Report both.
	checks := []metav1.Condition{
		gates.retention,
		gates.database,
		gates.schema,
		transactionShared(in.spec, facts.Handlers),
		businessKeysEnforced(in.spec, facts.BusinessKeys),
		recordsProtected(in, warnings, schema, scan),
		pruningCondition(in, pruning),
		recordsRenewed(in, gates, renewal, pruning),
		coverageComplete(in.spec, coverage(in, table, transports)),
	}
	status := v1alpha1.MessagingInboxStatus{
		ObservedGeneration: inbox.Generation,
		Conditions:         stampConditions(in, slices.Concat(summary(facts, checks), checks)),
		Warnings:           warnings,
		WarningReason:      warningReason(in.spec, warnings, table),
		Retention:          retentionStatus(in),
		Transports:         transports,
		Schema:             schema,
		Table:              table,
		Pruning:            pruningStatus(in, recorded, may),
		Renewal:            renewal,
		LastRequest:        lastRequest(in, gates, may, pruning),
		Loss:               loss,
	}
	return &Decision{
		MessagingInbox: withStatus(inbox, status),
		Permissions:    may,
		Refusal:        refusal(in, gates, may, pruning),
		StopRun:        stop,
		StartRun:       dueRun(in, may, recorded, renewal),
		Ages:           in.ages,
		SchemaName:     in.schemaName,
		Renewal:        plan,
		Events:         slices.Concat(stopEvents(in.jobs), harmlessLossEvents(in, foundLoss), firstScanEvents(in, renewal, scan)),
		EndedRuns:      in.jobs.Ended,
	}
}

// inputs are the arguments of Evaluate, and the values that follow from them alone. No function changes them.
type inputs struct {
	inbox  *v1alpha1.MessagingInbox
	spec   *v1alpha1.MessagingInboxSpec
	stored *v1alpha1.MessagingInboxStatus
	facts  *Facts
	// jobs is zero if the Jobs were not read.
	jobs PruningJobs

	// now is the caller's time. clock is the database's, or now if the database is unreachable. earliest is
	// the earlier of both. Expiry checks use it, so that one fast clock cannot end a warning early.
	now, clock, earliest time.Time

	requirement redelivery.Requirement
	ages        Ages
	// schemaName is the schema of the table, or "" while it is unresolved.
	schemaName string
	// renews is true if runs scan queues.
	renews bool
}

// clockTolerance is the apparent clock difference that query latency can explain.
const clockTolerance = time.Minute

func newInputs(inbox *v1alpha1.MessagingInbox, facts *Facts, now time.Time) *inputs {
	ahead := facts.Database.ClockAhead
	if ahead.Abs() < clockTolerance {
		ahead = 0
	}
	requirement := Requirement(&inbox.Spec)
	schemaName := cmp.Or(facts.Database.SchemaName, string(inbox.Spec.Database.Schema))
	return &inputs{
		inbox:       inbox,
		spec:        &inbox.Spec,
		stored:      &inbox.Status,
		facts:       facts,
		jobs:        cmp.Or(facts.Cluster, &ClusterFacts{}).Pruning,
		now:         now,
		clock:       now.Add(ahead),
		earliest:    now.Add(min(ahead, 0)),
		requirement: requirement,
		ages:        agesOf(&inbox.Spec, requirement),
		schemaName:  schemaName,
		renews:      scansQueues(inbox, schemaName, facts.Database.Schema.QueueTables),
	}
}

func withStatus(inbox *v1alpha1.MessagingInbox, status v1alpha1.MessagingInboxStatus) *v1alpha1.MessagingInbox {
	next := *inbox
	next.Status = status
	return &next
}

// wholeSeconds truncates a time to the API's precision, so that it survives a round trip unchanged.
func wholeSeconds(instant time.Time) *metav1.Time {
	return &metav1.Time{Time: instant.Truncate(time.Second)}
}

func instantText(instant time.Time) string { return instant.UTC().Format(time.RFC3339) }
