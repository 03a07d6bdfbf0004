package policy

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// describeLimit names the field that limits the retention, and gives its value.
func describeLimit(spec *v1alpha1.MessagingInboxSpec) string {
	application := spec.Retention.GetApplicationPeriod()
	if spec.Retention.Period != nil && Period(spec) <= application {
		return "spec.retention.period is " + display.Duration(Period(spec))
	}
	return "spec.retention.applicationPeriod is " + display.Duration(application)
}

// RetentionSafe reports whether the retention covers the redelivery window and its margin.
func RetentionSafe(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) metav1.Condition {
	const conditionType = v1alpha1.ConditionRetentionSafe
	effective := effectiveRetention(spec)
	margin := spec.Retention.GetMarginPercent()
	period := describeLimit(spec)
	required, bounded := requirement.Recommended(margin, effective)
	switch {
	case effective <= 0:
		return isFalse(conditionType, v1alpha1.ReasonTooShort, "%s, so records expire immediately. Set a longer period.", period)
	case len(requirement.Undeclared) > 0:
		return isFalse(conditionType, v1alpha1.ReasonUnbounded,
			"Nothing limits how late a message can be redelivered, so no retention is safe. Declare %s.%s",
			joinNames(requirement.Undeclared), scanHint(spec, requirement))
	case !bounded:
		return isFalse(conditionType, v1alpha1.ReasonUnbounded,
			"The window of transport %s exceeds 292 years. Correct its redelivery settings.", requirement.Deciding)
	case requirement.Deciding == "":
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "No transport requires inbox records.")
	case redelivery.Protects(effective, requirement, margin) && scheduleTooRare(spec):
		return isFalse(conditionType, v1alpha1.ReasonTooShort,
			"%s too rare to renew records before Symfony deletes them after %s. %s",
			runsAre(spec), display.Duration(spec.Retention.GetApplicationPeriod()), scheduleAdvice(spec))
	case redelivery.Protects(effective, requirement, margin):
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "%s and covers the %s that transport %s requires.%s%s",
			period, display.Duration(required), requirement.Deciding, unverifiedMaxAges(requirement), shortWindowNote(requirement))
	default:
		return isFalse(conditionType, v1alpha1.ReasonTooShort, "%s, but transport %s requires %s. %s",
			period, requirement.Deciding, display.Duration(required), raiseAdvice(spec, requirement))
	}
}

// retentionSafe extends RetentionSafe with notes.
func retentionSafe(in *inputs) metav1.Condition {
	safe := RetentionSafe(in.spec, in.requirement)
	return withNotes(safe, longDefaultNote(in), in.facts.Records.lossDetectionNote(), symfonyFirstNote(in))
}

// longDefaultNote says that the default period keeps records for longer than a week. It returns "" if
// a shorter period would not make the table smaller.
func longDefaultNote(in *inputs) string {
	retention := in.spec.Retention
	isLongDefault := retention.Period == nil && retention.GetApplicationPeriod() > redelivery.DefaultInboxRetention
	periodDecides := in.ages.PruneAfter == Period(in.spec)
	if !isLongDefault || !periodDecides {
		return ""
	}
	return fmt.Sprintf("Records are kept for %s. To make the table smaller, set spec.retention.period "+
		"once every failure queue is declared and inbox lint -f runs in every deployment.",
		display.Duration(in.ages.PruneAfter))
}

// symfonyFirstNote says that records can reach applicationPeriod before a run deletes them. That is safe,
// but leaves the deletion to a handler's transaction. The operator says so only if the period is longer
// than applicationPeriod, because the status then shows an age that some records never reach.
func symfonyFirstNote(in *inputs) string {
	application := in.spec.Retention.GetApplicationPeriod()
	if period := Period(in.spec); period > application {
		return fmt.Sprintf("Symfony deletes records after %s on at least one transport. To keep them for the period of %s, "+
			"raise its inbox.retention to %d seconds or more, then spec.retention.applicationPeriod.",
			display.Duration(application), display.Duration(period), period/time.Second)
	}
	if !in.facts.Standalone {
		return ""
	}
	const note = "Symfony deletes records first, inside a handler. "
	age := in.ages.PruneAfter
	switch {
	case age <= application-Schedule(in.inbox).LongestInterval():
		return ""
	case age > Period(in.spec):
		return note + "Raise its inbox.retention, then spec.retention.applicationPeriod."
	case in.spec.Retention.Period != nil:
		return note + "Lower or unset spec.retention.period."
	default:
		return note + "Prune more often."
	}
}

// scanHint offers a scan in place of the undeclared maxAge of a failure transport that lacks only a URL.
func scanHint(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) string {
	for i := range spec.Transports {
		t := &spec.Transports[i]
		maxAge := fmt.Sprintf("spec.transports[%s].redelivery.maxAge", t.Name)
		if kind, found := scannedKindOf(t); found && kind.needsURL && slices.Contains(requirement.Undeclared, maxAge) {
			return fmt.Sprintf(" Or add queue to transport %s: its queue is then scanned, and needs no maxAge.", t.Name)
		}
	}
	return ""
}

// raiseAdvice names the periods to raise. The application's configuration must change before
// applicationPeriod, because that field only describes it.
func raiseAdvice(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) string {
	retention := spec.Retention
	margin := retention.GetMarginPercent()
	required, _ := requirement.Recommended(margin, 0)
	if redelivery.Protects(retention.GetApplicationPeriod(), requirement, margin) {
		return fmt.Sprintf("Set spec.retention.period to %s or more.", display.Duration(required))
	}
	fields := "spec.retention.applicationPeriod"
	if retention.Period != nil && !redelivery.Protects(retention.Period.Duration.Duration, requirement, margin) {
		fields += " and spec.retention.period"
	}
	advised := AdvisedApplicationPeriod(spec, required)
	return fmt.Sprintf("Raise Symfony's inbox.retention to %d seconds, then set %s to %s.",
		int64(advised/time.Second), fields, display.Duration(advised))
}

// AdvisedApplicationPeriod returns the inbox.retention to recommend for a required retention. It can be
// longer, because with only the required retention no scheduled scan could be in time.
func AdvisedApplicationPeriod(spec *v1alpha1.MessagingInboxSpec, required time.Duration) time.Duration {
	return max(required, redelivery.RoundUp(leastApplicationPeriod(spec)))
}

// shortWindowNote describes the first declared window that is shorter than the transport's
// default settings require, or returns "".
func shortWindowNote(requirement redelivery.Requirement) string {
	for _, window := range requirement.Windows {
		if window.ShorterThan != nil {
			return fmt.Sprintf(" Check the declared window of %s: its broker and retries alone can take %s.",
				window.Transport, display.Duration(redelivery.RoundUp(*window.ShorterThan)))
		}
	}
	return ""
}
