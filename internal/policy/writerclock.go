package policy

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
)

// MaxHandlerTime returns the longest maxHandlerTime in the spec.
func MaxHandlerTime(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	longest := spec.Redelivery.MaxHandlerTime.Duration.Duration
	for i := range spec.Transports {
		if own := spec.Transports[i].Redelivery; own != nil && own.MaxHandlerTime != nil {
			longest = max(longest, own.MaxHandlerTime.Duration.Duration)
		}
	}
	return longest
}

// clockMismatch warns if the timestamps of new records contradict the time zone or the database's
// clock.
func (r *Resource) clockMismatch() *v1alpha1.Warning {
	state := r.State.WriterClock
	if state == nil || state.Verdict != writerclock.Contradicted {
		return nil
	}
	if state.Scattered {
		least, most := state.Deviation.Least.Round(time.Minute), state.Deviation.Most.Round(time.Minute)
		return wrongTimestamps(&r.Spec, "between "+offsetText(least)+" and "+offsetText(most), nil)
	}
	var zones []string
	offset, isZoneOffset := state.Deviation.Offset()
	if isZoneOffset {
		zones = writerclock.MatchingZones(state.Zone, offset, state.LastDeviation)
	}
	return wrongTimestamps(&r.Spec, offsetText(offset), zones)
}

// wrongTimestamps reports wrong timestamps. zones are the time zones that would explain them.
func wrongTimestamps(spec *v1alpha1.MessagingInboxSpec, offset string, zones []string) *v1alpha1.Warning {
	next := "Correct the clock or time zone of the workers"
	if len(zones) > 0 {
		next = "Set spec.table.timeZone to the application's time zone, such as " + strings.Join(zones, ", ")
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonClockMismatch, Critical: true, HoldsDeletion: true,
		Message: fmt.Sprintf("New records of %s are dated %s than they were written. Nothing is pruned until they are correct. %s.",
			tableName(spec), offset, next),
	}
}

// offsetText formats an offset, such as "2h earlier".
func offsetText(offset time.Duration) string {
	if offset < 0 {
		return display.Duration(-offset) + " earlier"
	}
	return display.Duration(offset) + " later"
}

// clockMarginNote explains why timestamps are not trusted yet, or returns "".
func (r *Resource) clockMarginNote(now time.Time) string {
	state := r.State.WriterClock
	if state == nil {
		return ""
	}
	extra := r.pruneAfter(state.Margin(now)) - r.pruneAfter(0)
	if extra == 0 {
		return ""
	}
	until := "the time zone is verified"
	if state.Verdict == writerclock.Verified {
		until = instantText(state.HoldUntil) + ", because older timestamps may be wrong"
	}
	return fmt.Sprintf("Pruning keeps records %s longer until %s.", display.Duration(extra), until)
}

// SetPruneAfter sets status.retention.pruneAfter. It is unknown before the table is sampled.
func (r *Resource) SetPruneAfter(now time.Time) {
	r.Status.Retention.PruneAfter = nil
	if state := r.State.WriterClock; state != nil {
		r.State.ZoneMargin = state.Margin(now)
		r.updatePruneAfter()
	}
}

func (r *Resource) updatePruneAfter() {
	r.Status.Retention.PruneAfter = &metav1.Duration{Duration: r.pruneAfter(r.State.ZoneMargin)}
}

// pruneAfter returns the age at which a run with this time zone margin deletes records.
func (r *Resource) pruneAfter(margin time.Duration) time.Duration {
	period := Period(&r.Spec)
	if r.Spec.Retention.Period != nil || !Contract(&r.Spec).IsSymfony(r.ZoneMarginType()) {
		period += margin
	}
	return max(period, r.RunRetention()+margin)
}

// ZoneMargin returns how much longer than RunRetention a run keeps records, in case their
// timestamps were written in the wrong time zone. It returns false if the margin is unknown, in
// which case the run determines it.
func (r *Resource) ZoneMargin() (time.Duration, bool) {
	retention := r.Status.Retention
	if retention == nil || retention.PruneAfter == nil {
		return 0, false
	}
	return r.State.ZoneMargin, true
}

// ZoneMarginType returns the column type for which ZoneMargin was computed.
func (r *Resource) ZoneMarginType() string {
	if state := r.State.WriterClock; state != nil && state.Zone != "" {
		return dbschema.TimeWithoutZone
	}
	return dbschema.TimeWithZone
}
