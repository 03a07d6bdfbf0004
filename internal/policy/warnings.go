package policy

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// criticalFirst returns the warnings that are not nil, with printable messages and the critical ones first.
func criticalFirst(warnings ...*v1alpha1.Warning) []v1alpha1.Warning {
	var critical, others []v1alpha1.Warning
	for _, w := range warnings {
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
// shows a forgotten transport. A gap that the spec declares, such as batch handlers, is omitted.
func warningReason(spec *v1alpha1.MessagingInboxSpec, warnings []v1alpha1.Warning, table *v1alpha1.TableStatus) string {
	switch {
	case len(warnings) > 0:
		return warnings[0].Reason
	case UndeclaredSince(spec, table) != nil:
		return v1alpha1.ReasonUncoveredRecords
	default:
		return ""
	}
}

// acknowledged reports whether the user has ended the warning with this id.
func acknowledged(inbox *v1alpha1.MessagingInbox, id string) bool {
	return inbox.Annotations[v1alpha1.AcknowledgeAnnotation] == id
}

// acknowledgeCommand returns the command that ends a warning early. Nothing may follow it in a message, not
// even a full stop, so that it can be pasted.
func acknowledgeCommand(inbox *v1alpha1.MessagingInbox, id string) string {
	return fmt.Sprintf("kubectl annotate --overwrite -n %s messaginginbox/%s %s=%s",
		inbox.Namespace, inbox.Name, v1alpha1.AcknowledgeAnnotation, id)
}

// eventID returns the id of a warning about an event of the given kind. It includes the time, so that an
// annotation that stays in place covers no later event.
func eventID(kind string, at time.Time) string { return kind + at.UTC().Format("-20060102-150405") }
