package assessment

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// CoveredTransports are the transports whose windows decide how long a record is kept.
func CoveredTransports(spec *v1alpha1.MessagingInboxSpec) []string {
	var names []string
	for i := range spec.Transports {
		if isCovered(&spec.Transports[i]) {
			names = append(names, string(spec.Transports[i].Name))
		}
	}
	return names
}

// isCovered says that records of the transport's messages are written. Symfony 8.2 writes
// none for what a batch handler collects: what lies under the name of such a transport came from the
// messages that completed a batch, from other handlers, or from before, and only ordinaryHandlers says that it may have a window.
func isCovered(transport *v1alpha1.Transport) bool {
	return transport.Inbox && (!transport.BatchHandlers || transport.OrdinaryHandlers)
}

// FailureTransports are those in which a message of a covered transport can stay and from
// which it can be redelivered, by the covered transport's name and in the order in which the
// message goes on: those behind its outbox, then its own.
func FailureTransports(spec *v1alpha1.MessagingInboxSpec) map[string][]string {
	chains := map[string][]string{}
	for _, window := range Requirement(spec).Windows {
		if window.Counts() {
			chains[window.Transport] = window.FailureTransports
		}
	}
	return chains
}

// CoverageFacts is what looks found in the table so far.
type CoverageFacts struct {
	// Uncovered are names that the table has without a window.
	Uncovered []v1alpha1.UncoveredTransport
	// LastRecords are the times of the newest records by transport; nil: nobody looked.
	LastRecords map[string]time.Time
	// New says that a record has been missing for less than a day: the workers of a transport that was just declared may wait until the
	// resource is Ready before they leave one.
	New bool
}

// CoverageComplete says which declared transports the inbox does not protect, and which names the table has without
// a window. It is True only when a record of each transport was found. It is a warning, unless no transport
// is covered or spec.requireFullCoverage is set.
// A transport that handlers dispatch to after the current bus without an outbox cannot be declared: the
// CRD refuses it.
func CoverageComplete(spec *v1alpha1.MessagingInboxSpec, facts CoverageFacts) metav1.Condition {
	const conditionType = v1alpha1.ConditionCoverageComplete
	auxiliary := auxiliaryTransports(spec)
	var without, batch, unpruned []v1alpha1.TransportName
	for i := range spec.Transports {
		transport := &spec.Transports[i]
		switch {
		case transport.BatchHandlers:
			batch = append(batch, transport.Name)
			if transport.Inbox && !transport.OrdinaryHandlers {
				unpruned = append(unpruned, transport.Name)
			}
		case !transport.Inbox && !auxiliary[transport.Name] && comesBack(transport):
			without = append(without, transport.Name)
		}
	}
	var gaps []string
	if len(batch) > 0 {
		gaps = append(gaps, fmt.Sprintf("%s: Symfony does not record messages of batch handlers, so make those handlers idempotent by a business key", named(batch)))
	}
	if len(unpruned) > 0 {
		gaps = append(gaps, fmt.Sprintf("%s: records of a transport with batch handlers are never pruned, also those of the messages that complete a batch; set ordinaryHandlers: true, which gives them a window", named(unpruned)))
	}
	if len(without) > 0 {
		gaps = append(gaps, fmt.Sprintf("%s: inbox is false, so this table does not keep a redelivery from running the handlers again; set inbox: true on the transport in the application and here, unless another table records it", named(without)))
	}
	if blind := chainedFailureWarning(spec); blind != "" {
		gaps = append(gaps, blind)
	}
	reason, message := v1alpha1.ReasonNotAllCovered, neverPruned(spec, facts.Uncovered)
	if message != "" {
		reason = v1alpha1.ReasonUncoveredRecords
	}
	if len(gaps) > 0 {
		message = strings.TrimSpace(fmt.Sprintf("%s Not protected by the inbox: %s.", message, strings.Join(gaps, "; ")))
	}
	unrecorded := ""
	if facts.LastRecords != nil {
		unrecorded = neverRecorded(spec, facts.LastRecords)
	}
	switch {
	case len(CoveredTransports(spec)) == 0:
		return isFalse(conditionType, v1alpha1.ReasonNothingProtected, "The inbox protects no transport. %s",
			cmp.Or(message, "Set inbox: true on a transport, in the application and here."))
	case message != "" && spec.RequireFullCoverage:
		return isFalse(conditionType, v1alpha1.ReasonFullCoverageRequired, "%s spec.requireFullCoverage is true, so Ready is False.", strings.TrimSpace(message+" "+unrecorded))
	case message != "":
		return isFalse(conditionType, reason, "%s", strings.TrimSpace(message+" "+unrecorded))
	case facts.LastRecords == nil:
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected, "Every declared transport that can redeliver messages has an inbox here. The table was not checked for their records.")
	case unrecorded != "" && spec.RequireFullCoverage && !facts.New:
		return isUnknown(conditionType, v1alpha1.ReasonRecordsRequired, "%s spec.requireFullCoverage is true, so Ready is Unknown until then.", unrecorded)
	case unrecorded != "":
		return isUnknown(conditionType, v1alpha1.ReasonNoRecordsYet, "%s", unrecorded)
	}
	return isTrue(conditionType, v1alpha1.ReasonAllCovered, "The inbox records every declared transport that can redeliver messages. Failure transports and outboxes need no records of their own.")
}

// comesBack says whether a transport ever delivers a message again, or sends it to where
// that can happen: one without a broker does so through its outbox, or when it is sync and
// retries or has a failure transport of its own.
func comesBack(transport *v1alpha1.Transport) bool {
	return transport.Outbox != "" || declaredTransport(transport, v1alpha1.RedeliverySpec{}).Returns()
}
