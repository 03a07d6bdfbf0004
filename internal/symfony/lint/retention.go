package lint

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

var windowUnbounded = &Rule{
	ID:       "window-unbounded",
	Severity: Warning,
	Summary:  "Nothing bounds how late a message can be redelivered, so no retention is known to be safe.",
	Fix:      "Declare these fields in the manifest, and pass it with -f.",
	Causes:   []*Rule{failureTransportCycle},
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			requirement := policy.Requirement(spec.MessagingInboxSpec)
			for _, field := range requirement.Undeclared {
				report(s.at(requirement.Deciding), "the window needs %s", field)
			}
		}
	},
}

var retentionTooShort = &Rule{
	ID:       "inbox-retention-too-short",
	Severity: Error,
	Summary:  "Records expire while their messages can still be redelivered.",
	Fix:      "Raise inbox.retention or spec.retention.period, as described. inbox window shows what the required time consists of.",
	Causes:   []*Rule{failureTransportCycle},
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			requirement := policy.Requirement(spec.MessagingInboxSpec)
			for _, t := range s.covered {
				if t.Inbox == spec.inbox {
					checkRetention(t, spec.MessagingInboxSpec, requirement, report)
				}
			}
			s.checkPeriod(spec, requirement, report)
		}
	},
}

// checkPeriod reports a manifest's period below a bounded requirement. Every run refuses such a period.
func (s *subject) checkPeriod(spec inboxSpec, requirement redelivery.Requirement, report reporter) {
	if spec.imported || spec.Retention.Period == nil {
		return
	}
	period := policy.Period(spec.MessagingInboxSpec)
	if needed, bounded := requirement.Recommended(spec.Retention.GetMarginPercent(), period); bounded && needed > period {
		report(s.at(requirement.Deciding), "spec.retention.period is %s in the manifest, but %q needs %s or more",
			display.Duration(period), requirement.Deciding, display.Duration(needed))
	}
}

// checkRetention reports an inbox.retention of t that is too short. requirement covers all transports
// of the table and not only t, because the operator compares it with the shortest retention among
// them. If the requirement is unbounded, no value is recommended.
func checkRetention(t *messenger.Transport, spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement, report reporter) {
	configured, known := importer.RetentionOf(t)
	if !known {
		return
	}
	retention := configured.Duration
	switch needed, bounded := requirement.Recommended(spec.Retention.GetMarginPercent(), retention); {
	case bounded && needed > retention:
		advised := policy.AdvisedApplicationPeriod(spec, needed)
		report(configured.Value.At, "%q keeps records for %s, but needs retention: %d (%s) or more",
			t.Name, display.Duration(retention), advised/time.Second, display.Duration(advised))
	case !bounded && knownPart(requirement) > retention:
		report(configured.Value.At, "%q keeps records for %s, which is less than even the known part of the window",
			t.Name, display.Duration(retention))
	}
}

// knownPart returns a lower bound for an unbounded requirement.
func knownPart(requirement redelivery.Requirement) time.Duration {
	var longest time.Duration
	for _, window := range requirement.Windows {
		var sum time.Duration
		for _, term := range window.Terms {
			sum += term.Value
		}
		if window.Counts() {
			longest = max(longest, sum)
		}
	}
	return longest
}

// retentionsDiffer is reported before manifestDiffers, which would suggest lowering applicationPeriod.
var retentionsDiffer = &Rule{
	ID:       "inbox-retentions-differ",
	Severity: Error,
	Summary:  "The retentions differ and the manifest has no period, so every transport would be pruned at the shortest.",
	Fix:      "Give each inbox the same retention. If they must differ, set spec.retention.period to the longest.",
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			retentions, known := importer.RetentionsOf(s.Configuration, spec.inbox)
			if !known || spec.Retention.Period != nil {
				continue
			}
			for _, shorter := range retentions.Shorter {
				report(shorter.Value.At, "%s", retentions.Advice(shorter))
			}
		}
	},
}

var periodExceedsRetention = &Rule{
	ID:       "period-exceeds-retention",
	Severity: Warning,
	Summary:  "Symfony deletes the records of every transport before they reach the manifest's period.",
	Fix:      "Raise inbox.retention on each transport with an inbox, and deploy it. Then raise spec.retention.applicationPeriod.",
	Causes:   []*Rule{manifestDiffers},
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			retentions, known := importer.RetentionsOf(s.Configuration, spec.inbox)
			if !known || spec.Retention.Period == nil || s.keepsRemovedTransport(spec) {
				continue
			}
			longest := retentions.Longest
			if period := policy.Period(spec.MessagingInboxSpec); period > longest.Duration {
				report(longest.Value.At, "%q keeps records for %s, but spec.retention.period is %s",
					longest.Transport, display.Duration(longest.Duration), display.Duration(period))
			}
		}
	},
}

// keepsRemovedTransport reports whether the spec covers a transport that the configuration lacks. The period
// may be meant for that transport's records.
func (s *subject) keepsRemovedTransport(spec inboxSpec) bool {
	return slices.ContainsFunc(policy.CoveredTransports(spec.MessagingInboxSpec), func(name string) bool {
		return s.Transport(name) == nil
	})
}

// periodBetweenRetentions finds a period that import wrote before a retention was raised. Import writes no
// period below applicationPeriod, so such a period is the user's choice unless it exceeds a retention.
var periodBetweenRetentions = &Rule{
	ID:       "period-between-retentions",
	Severity: Warning,
	Summary:  "The manifest's period is below the longest retention, and may be out of date.",
	Fix: "Give each inbox the same retention, and set spec.retention.applicationPeriod to it. " +
		"Remove spec.retention.period unless you chose it. If the retentions must differ, set the period to the longest.",
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			retentions, known := importer.RetentionsOf(s.Configuration, spec.inbox)
			if !known || spec.Retention.Period == nil {
				continue
			}
			period := policy.Period(spec.MessagingInboxSpec)
			longest := retentions.Longest
			exceedsShortest := period > retentions.Shortest.Duration
			reachesDeclared := period >= spec.Retention.GetApplicationPeriod()
			if (exceedsShortest || reachesDeclared) && period < longest.Duration {
				report(longest.Value.At, "%q keeps records for %s, but they are pruned after %s",
					longest.Transport, display.Duration(longest.Duration), display.Duration(period))
			}
		}
	},
}

// retentionWithoutRenewal is the inbox.retention that we recommend to an application that renews no records.
const retentionWithoutRenewal = 365 * 24 * time.Hour

var failureQueueNotRenewed = &Rule{
	ID:       "failure-queue-not-renewed",
	Severity: Warning,
	Summary:  "Symfony deletes records even while their messages wait in a failure queue, so a late retry repeats the work.",
	Fix: "Set inbox.retention to 31536000 (a year) on each transport with an inbox. " +
		"Or run the operator or inbox prune, which renew these records, and pass the manifest with -f.",
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			retentions, known := importer.RetentionsOf(s.Configuration, spec.inbox)
			if known && retentions.Shortest.Duration >= retentionWithoutRenewal {
				continue
			}
			for _, scanned := range policy.ScannedFailuresAndOutboxes(spec.MessagingInboxSpec) {
				if t := s.Transport(string(scanned.Name)); spec.imported && s.IsFailureTransport(t) {
					report(t.At, "messages in %q can outlive their records", t.Name)
				}
			}
		}
	},
}

var messageIDsHidden = &Rule{
	ID:       "message-ids-hidden",
	Severity: Warning,
	Summary:  "A scanned queue may hide message ids. The record of such a message is not renewed, and deletion stops.",
	Fix:      "Give this transport one of Symfony's serializers and no claim_check.",
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			for _, scanned := range policy.ScannedFailuresAndOutboxes(spec.MessagingInboxSpec) {
				if t := s.Transport(string(scanned.Name)); t != nil {
					s.checkIDsVisible(t, report)
				}
			}
		}
	},
}

func (s *subject) checkIDsVisible(t *messenger.Transport, report reporter) {
	if serializer := s.CustomSerializer(t); serializer.IsSet() {
		report(serializer.At, "%q uses a custom serializer", t.Name)
	}
	if t.UsesClaimCheck() {
		report(t.Get("claim_check").At, "%q has claim_check, which stores the ids of large messages outside the queue", t.Name)
	}
}

// redeliveryOf returns the settings that the spec declares for a transport.
func (s inboxSpec) redeliveryOf(t *messenger.Transport) v1alpha1.TransportRedelivery {
	for _, declared := range s.Transports {
		if string(declared.Name) == t.Name && declared.Redelivery != nil {
			return *declared.Redelivery
		}
	}
	return v1alpha1.TransportRedelivery{}
}
