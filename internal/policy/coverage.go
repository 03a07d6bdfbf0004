package policy

import (
	"regexp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// CoveredTransports returns the names of the transports that are declared with inbox: true.
func CoveredTransports(spec *v1alpha1.MessagingInboxSpec) []string {
	var names []string
	for i := range spec.Transports {
		if spec.Transports[i].HasInbox() {
			names = append(names, string(spec.Transports[i].Name))
		}
	}
	return names
}

// FailureTransports maps each covered transport to the failure transports that can hold and
// redeliver its messages. The failure transports of its outbox come first, followed by its own.
func FailureTransports(spec *v1alpha1.MessagingInboxSpec) map[string][]string {
	chains := map[string][]string{}
	for _, window := range routes(spec) {
		if window.Counts() {
			chains[window.Transport] = window.FailureTransports
		}
	}
	return chains
}

// coverageEvidence describes the transports found in the table so far.
type coverageEvidence struct {
	// Uncovered lists the transports that have recent records but are not declared with an inbox.
	Uncovered []v1alpha1.UncoveredTransport
	// LastRecords maps each transport to the time of its newest record. It is nil if the table was
	// not queried.
	LastRecords map[string]time.Time
}

// coverage returns what the samples have shown about the transports so far.
func coverage(in *inputs, table *v1alpha1.TableStatus, transports []v1alpha1.TransportStatus) coverageEvidence {
	if table == nil {
		return coverageEvidence{}
	}
	seen := coverageEvidence{Uncovered: table.UncoveredTransports, LastRecords: LastRecords(transports)}
	// An unusable table is not queried, so the absence of records says nothing about the transports.
	unusable := in.facts.Database.Connected() && !in.facts.Database.Schema.Usable()
	if unusable && len(seen.LastRecords) == 0 {
		seen.LastRecords = nil
	}
	return seen
}

// coverageComplete reports gaps in the inbox's protection, and transports that have recent records but are
// not declared with an inbox. A work transport without an inbox is the user's choice, not a gap. The
// condition is True only after a record of each transport with an inbox was found.
func coverageComplete(spec *v1alpha1.MessagingInboxSpec, seen coverageEvidence) metav1.Condition {
	const conditionType = v1alpha1.ConditionCoverageComplete
	uncovered := neverPruned(spec, seen.Uncovered)
	unprotected := unprotectedTransports(spec)
	optedOut, _ := transportsWithoutInbox(spec)
	var unrecorded string
	if seen.LastRecords != nil {
		unrecorded = neverRecorded(spec, seen.LastRecords)
	}
	// List every problem, so that one that the user tolerates cannot hide a new one.
	gaps := joinSentences(uncovered, unprotected, unrecorded)
	switch {
	case len(CoveredTransports(spec)) == 0:
		return isFalse(conditionType, v1alpha1.ReasonNothingProtected,
			"No transport has an inbox. Set inbox: true on a transport, in the application and here.")
	case uncovered != "":
		return isFalse(conditionType, v1alpha1.ReasonUncoveredRecords, "%s", gaps)
	case unprotected != "":
		return isFalse(conditionType, v1alpha1.ReasonUnprotectedTransports, "%s", gaps)
	case unrecorded != "":
		return isUnknown(conditionType, v1alpha1.ReasonNoRecords, "%s", gaps)
	case seen.LastRecords == nil:
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected, "The table was not checked for records.")
	case len(optedOut) > 0:
		return isTrue(conditionType, v1alpha1.ReasonSucceeded,
			"No inbox is declared for %s. The inbox records every other declared transport that can redeliver messages.",
			joinNames(optedOut))
	default:
		return isTrue(conditionType, v1alpha1.ReasonSucceeded,
			"The inbox records every declared transport that can redeliver messages.")
	}
}

// transportsWithoutInbox returns the transports that can redeliver messages but have no inbox. It omits outboxes,
// excluded tables, and failure transports, including those of UnusedFailureTransports.
//
// optedOut are assumed to be work transports, because the spec says what happens to their failed messages.
// unexplained are the others. Each of them may be a former failure queue with an unusual name, such as dead.
func transportsWithoutInbox(spec *v1alpha1.MessagingInboxSpec) (optedOut, unexplained []string) {
	auxiliary := auxiliaryTransports(spec)
	unused := UnusedFailureTransports(spec)
	for i := range spec.Transports {
		t := &spec.Transports[i]
		name := string(t.Name)
		hasOtherRole := auxiliary[t.Name] || slices.Contains(unused, name) || OnlyExcludesTable(spec, t)
		if hasOtherRole || !redeliversWithoutInbox(t) {
			continue
		}
		if t.FailureTransport != "" || spec.DiscardsFailedMessages {
			optedOut = append(optedOut, name)
		} else {
			unexplained = append(unexplained, name)
		}
	}
	return optedOut, unexplained
}

// unprotectedTransports describes the gaps that the spec itself shows, or returns "".
func unprotectedTransports(spec *v1alpha1.MessagingInboxSpec) string {
	_, unexplained := transportsWithoutInbox(spec)
	unused := UnusedFailureTransports(spec)
	var batch, chained, copies []string
	for i, window := range routes(spec) {
		transport := &spec.Transports[i]
		if transport.BatchHandlers && transport.HasInbox() {
			batch = append(batch, window.Transport)
		}
		isReported := slices.Contains(unexplained, window.Transport) || slices.Contains(unused, window.Transport)
		if isReported && mayBeCopy(transport) {
			copies = append(copies, window.Transport)
		}
		if window.Covered {
			chained = append(chained, window.UnprotectedRetries()...)
		}
	}
	slices.Sort(chained)
	describe := func(names []string, problem string) string {
		if len(names) == 0 {
			return ""
		}
		return "Messages from " + joinNames(names) + " can be handled twice, because " + problem
	}
	var advice, exception string
	if len(unused) > 0 {
		advice = "No transport sends its failed messages to " + joinNames(unused) +
			". Unless you are draining it after a move, set failure_transport in the application, and failureTransport here."
	}
	if len(copies) > 0 {
		exception = "If " + joinNames(copies) + " is only a copy of a queue table, it needs no change."
	}
	return joinSentences(exception, advice,
		describe(unexplained, "inbox is false. If that is intended, nothing needs to be done."),
		describe(batch, "Symfony does not record batch handlers. "+
			"On some versions, the transaction also loses their work, so keep them on a transport without an inbox."),
		describe(slices.Compact(chained), "Symfony finds no record from a second failure transport. Use only one."))
}

// mayBeCopy reports whether a transport without an inbox is declared like a parked copy of a queue table. A
// work queue with a table of its own looks the same.
func mayBeCopy(t *v1alpha1.Transport) bool {
	hasRoute := t.FailureTransport != "" || t.Outbox != ""
	return namesTable(t) && !hasOwnURL(t) && !hasRoute
}

// failureName matches the usual names of a failure transport, such as failed and failed_high.
var failureName = regexp.MustCompile(`(?i)^fail(ed|ures?)([._-]|$)|[._-]fail(ed|ures?)$`)

// UnusedFailureTransports returns the transports that look like failure transports, but to which no
// transport sends its failed messages.
func UnusedFailureTransports(spec *v1alpha1.MessagingInboxSpec) []string {
	auxiliary := auxiliaryTransports(spec)
	var names []string
	for i := range spec.Transports {
		t := &spec.Transports[i]
		if !failureName.MatchString(string(t.Name)) || OnlyExcludesTable(spec, t) {
			continue
		}
		isolated := !auxiliary[t.Name] && t.FailureTransport == "" && t.Outbox == ""
		if isolated && redeliversWithoutInbox(t) {
			names = append(names, string(t.Name))
		}
	}
	return names
}

func redeliversWithoutInbox(transport *v1alpha1.Transport) bool {
	return !transport.HasInbox() && canRedeliver(transport)
}

// canRedeliver reports whether a transport's messages can be redelivered. Without a broker, this
// requires an outbox, or a sync transport with retries or a failure transport.
func canRedeliver(transport *v1alpha1.Transport) bool {
	return transport.Outbox != "" || declaredTransport(transport, v1alpha1.RedeliverySpec{}).Redelivers()
}
