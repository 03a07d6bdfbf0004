package policy

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/schedule"
)

// Schedule returns the times of the resource's runs. If spec.pruning is invalid, it returns the default
// schedule, so that a typo does not stop renewal.
func Schedule(inbox *v1alpha1.MessagingInbox) *schedule.Schedule {
	pruning := &inbox.Spec.Pruning
	ticks, err := schedule.Parse(string(pruning.Schedule), pruning.TimeZone, staggerMinute(inbox))
	if err != nil {
		ticks, _ = schedule.Parse(DefaultSchedule, "UTC", staggerMinute(inbox)) // The constant is valid.
	}
	return ticks
}

func scheduleError(spec *v1alpha1.MessagingInboxSpec) error {
	_, err := schedule.Parse(string(spec.Pruning.Schedule), spec.Pruning.TimeZone, 0)
	return err
}

// staggerMinute hashes the resource's name to a minute of the day. It determines the placeholder H
// in schedules such as "H * * * *", so that resources do not all start their Jobs at once.
func staggerMinute(inbox *v1alpha1.MessagingInbox) int {
	digest := sha256.Sum256([]byte(inbox.Namespace + "/" + inbox.Name))
	return int(binary.BigEndian.Uint32(digest[:]) % (24 * 60))
}

// DefaultSchedule is the default of spec.pruning.schedule.
const DefaultSchedule = "H * * * *"

// scheduleTooRare reports whether a scheduled run would miss its renewal deadline. It is false for an
// invalid schedule, which PruningHealthy reports.
func scheduleTooRare(spec *v1alpha1.MessagingInboxSpec) bool {
	return spec.Retention.GetApplicationPeriod() < leastApplicationPeriod(spec)
}

// leastApplicationPeriod returns the shortest applicationPeriod with which the scheduled runs renew records
// in time. It returns 0 if the spec has no scanned transport, or an invalid schedule.
func leastApplicationPeriod(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	ticks, err := schedule.Parse(string(spec.Pruning.Schedule), spec.Pruning.TimeZone, 0)
	if err != nil || len(ScannedTransports(spec)) == 0 {
		return 0
	}
	rule := leaseRule(spec, spec.Retention.GetApplicationPeriod())
	// Runs do not overlap, so a long run delays the next scan.
	longest := max(ticks.LongestInterval(), spec.Pruning.MaxDuration.Duration.Duration)
	// One scan can miss a message, so its record must survive two intervals.
	oldestRecord := rule.Threshold + 2*longest
	return max(rule.Required+longest, oldestRecord)
}

// runsAre starts a sentence about the runs. It names the schedule only if the manifest sets it.
func runsAre(spec *v1alpha1.MessagingInboxSpec) string {
	if spec.Pruning.Schedule == DefaultSchedule {
		return "Hourly runs are"
	}
	return fmt.Sprintf("The schedule %q is", spec.Pruning.Schedule)
}

// scheduleAdvice says how to fix a schedule that is too rare.
func scheduleAdvice(spec *v1alpha1.MessagingInboxSpec) string {
	frequent := *spec
	frequent.Pruning.Schedule = DefaultSchedule
	if scheduleTooRare(&frequent) {
		return "Raise Symfony's inbox.retention, then spec.retention.applicationPeriod."
	}
	return fmt.Sprintf("Set spec.pruning.schedule to %q.", DefaultSchedule)
}
