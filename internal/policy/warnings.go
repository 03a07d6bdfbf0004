package policy

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
)

// warningEvidence is the evidence for warnings, in addition to the resource's status and state.
type warningEvidence struct {
	// History summarizes the table samples. It is nil before the first sample.
	History *lossdetect.History
	// Scan is the scan of the last run, or nil.
	Scan *v1alpha1.ScanResult
	// Now is the time of the evaluation.
	Now time.Time
}

func (e *evaluation) evidence() warningEvidence {
	f := warningEvidence{History: e.History, Scan: e.facts.Scan, Now: e.earliest}
	if pruning := e.Status.Pruning; f.Scan == nil && pruning != nil && pruning.LastRun != nil {
		f.Scan = pruning.LastRun.Scan
	}
	return f
}

// updateWarnings sets status.warnings.
func (e *evaluation) updateWarnings() {
	if e.connected { // requires the database's clock
		e.History = e.endPastEvents(e.evidence())
	}
	e.Status.Warnings = e.warnings(e.evidence())
}

// warnings returns the events and the evidence that put records at risk, critical ones first. There
// is at most one warning per reason.
func (r *Resource) warnings(f warningEvidence) []v1alpha1.Warning {
	var critical, others []v1alpha1.Warning
	for _, w := range []*v1alpha1.Warning{
		r.recordsLost(f),
		r.foreignPurge(f.History),
		r.renewalOverdue(f),
		unreadableMessages(f.Scan),
	} {
		if w == nil {
			continue
		}
		w.Message = displayText(w.Message)
		if w.Critical {
			critical = append(critical, *w)
		} else {
			others = append(others, *w)
		}
	}
	return append(critical, others...)
}

// RecordsProtected summarizes the warnings. It never affects Ready.
func RecordsProtected(warnings []v1alpha1.Warning) metav1.Condition {
	const conditionType = v1alpha1.ConditionRecordsProtected
	if len(warnings) == 0 {
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "No record is known to be at risk.")
	}
	var reasons []string
	for _, w := range warnings {
		reasons = append(reasons, w.Reason)
	}
	message := warnings[0].Message
	if len(warnings) > 1 { // The list comes first, because the message can end with a command.
		message = fmt.Sprintf("status.warnings has %s. %s: %s", joinNames(reasons), reasons[0], message)
	}
	return isFalse(conditionType, warnings[0].Reason, "%s", message)
}

// warningReason returns status.warningReason. A printer column can show only one field, and no other column
// shows a forgotten transport. A gap that the spec declares, such as inbox: false, is omitted.
func warningReason(inbox *v1alpha1.MessagingInbox) string {
	status := &inbox.Status
	switch {
	case len(status.Warnings) > 0:
		return status.Warnings[0].Reason
	case HasUndeclaredRecords(inbox):
		return v1alpha1.ReasonUncoveredRecords
	default:
		return ""
	}
}

// acknowledge ends the warning that the annotation names, and returns the history to use from now
// on. Only a warning in the status can be acknowledged, because the user has seen no other. The
// state may already hold a later event, so its id must match too.
func (r *Resource) acknowledge(history *lossdetect.History) *lossdetect.History {
	id := r.Annotations[v1alpha1.AcknowledgeAnnotation]
	i := slices.IndexFunc(r.Status.Warnings, func(w v1alpha1.Warning) bool { return w.ID == id })
	if id == "" || i < 0 {
		return history
	}
	switch renewal := cmp.Or(r.Status.Renewal, &v1alpha1.RenewalStatus{}); {
	case history != nil && history.Lost != nil && id == history.Lost.ID:
		return r.endLoss(history)
	case renewal.LastLateScan != nil && id == eventID("late", renewal.LastLateScan.Time):
		renewal.LastLateScan = nil
	}
	return history
}

// eventID returns the id of a warning about an event of the given kind.
func eventID(kind string, at time.Time) string { return kind + at.UTC().Format("-20060102-150405") }
