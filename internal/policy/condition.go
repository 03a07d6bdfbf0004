package policy

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/internal/display"
)

// maxMessage is the maximum length of a condition message in bytes. The API's limit of 32768 is too
// long to read, and a message about 300 transports would reach it.
const maxMessage = 2048

// omitted returns a placeholder for the condition of a feature that is not in use. See isOmitted.
func omitted(conditionType string) metav1.Condition { return metav1.Condition{Type: conditionType} }

// isOmitted reports whether c must be left out of the status because its feature is not in use.
func isOmitted(c metav1.Condition) bool { return c.Status == "" }

func isTrue(conditionType, reason, format string, args ...any) metav1.Condition {
	return condition(conditionType, metav1.ConditionTrue, reason, format, args...)
}

func isFalse(conditionType, reason, format string, args ...any) metav1.Condition {
	return condition(conditionType, metav1.ConditionFalse, reason, format, args...)
}

func isUnknown(conditionType, reason, format string, args ...any) metav1.Condition {
	return condition(conditionType, metav1.ConditionUnknown, reason, format, args...)
}

func condition(conditionType string, status metav1.ConditionStatus, reason, format string, args ...any) metav1.Condition {
	return metav1.Condition{Type: conditionType, Status: status, Reason: reason, Message: displayText(fmt.Sprintf(format, args...))}
}

// displayText limits the length of a text, and removes line breaks and terminal escapes, which names
// may contain.
func displayText(text string) string {
	if text = display.OneLine(text); len(text) > maxMessage {
		return strings.ToValidUTF8(text[:maxMessage-len("…")], "") + "…"
	}
	return text
}

// maxNamed is the maximum number of items that a message lists.
const maxNamed = 5

// joinNames joins up to maxNamed names and appends a count of the rest.
func joinNames[S ~string](names []S) string {
	var list []string
	for i, name := range names {
		if i == maxNamed {
			list = append(list, fmt.Sprintf("and %d more", len(names)-maxNamed))
			break
		}
		list = append(list, string(name))
	}
	return strings.Join(list, ", ")
}

// joinSentences joins the sentences that are not empty.
func joinSentences(sentences ...string) string {
	return strings.Join(slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), " ")
}

// firstOf returns the first problem as a sentence, followed by a count of the others.
func firstOf(problems []string) string {
	if len(problems) == 0 {
		return ""
	}
	first := display.EndSentence(problems[0])
	if len(problems) == 1 {
		return first
	}
	return fmt.Sprintf("%s (1 of %d problems)", first, len(problems))
}

// withNotes appends the non-empty notes to the message of a True condition.
func withNotes(c metav1.Condition, notes ...string) metav1.Condition {
	if c.Status != metav1.ConditionTrue {
		return c
	}
	return isTrue(c.Type, c.Reason, "%s", joinSentences(append([]string{c.Message}, notes...)...))
}
