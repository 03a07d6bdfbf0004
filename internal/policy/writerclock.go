package policy

import (
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// updateWriterClock checks the timestamps of new records against the declared time zone. Records are kept
// longer, by the zone margin, until the zone is verified.
func (e *evaluation) updateWriterClock() {
	state := e.State.WriterClock
	if clock := e.facts.Records.Clock; clock != nil {
		retention := e.EffectiveRetention()
		if subject := (writerclock.Subject{Table: e.Status.Schema.TableID, Zone: clock.Zone}); state == nil || state.Subject != subject {
			if state != nil && state.Table == subject.Table {
				e.History = e.History.AfterZoneChange()
			}
			state = writerclock.Begin(state, subject, e.clock, retention)
		}
		if clock.After != nil {
			state = state.Advance(*clock.Before, *clock.After, redelivery.UntilCommit(maxHandlerTime(&e.Spec)), retention)
		}
		e.State.WriterClock, e.tableStatus().WriterClock = state, string(state.Verdict)
	}
	if state != nil {
		e.ZoneMargin = new(state.ZoneMargin(e.earliest))
	}
}

// maxHandlerTime returns the longest maxHandlerTime in the spec.
func maxHandlerTime(spec *v1alpha1.MessagingInboxSpec) time.Duration {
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
		return r.wrongTimestamps("between "+offsetText(least)+" and "+offsetText(most), nil)
	}
	var zones []string
	offset, isZoneOffset := state.Deviation.Offset()
	if isZoneOffset {
		zones = writerclock.MatchingZones(state.Zone, offset, state.LastDeviation)
	}
	return r.wrongTimestamps(offsetText(offset), zones)
}

// wrongTimestamps reports wrong timestamps. zones are the time zones that would explain them.
func (r *Resource) wrongTimestamps(offset string, zones []string) *v1alpha1.Warning {
	next := "Correct the clock or time zone of the workers"
	if len(zones) > 0 {
		next = "Set spec.table.timeZone to the application's time zone, such as " + strings.Join(zones, ", ")
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonClockMismatch, Critical: true, HoldsDeletion: true,
		Message: fmt.Sprintf("New records of %s are dated %s than they were written. Nothing is pruned until they are correct. %s.",
			r.tableName(), offset, next),
	}
}

// offsetText formats an offset, such as "2h earlier".
func offsetText(offset time.Duration) string {
	if offset < 0 {
		return display.Duration(-offset) + " earlier"
	}
	return display.Duration(offset) + " later"
}

// zoneMarginNote explains why timestamps are not trusted yet, or returns "".
func (d *Decision) zoneMarginNote() string {
	if d.ZoneMargin == nil {
		return ""
	}
	extra := d.pruneAfter(*d.ZoneMargin) - d.pruneAfter(0)
	if extra == 0 {
		return ""
	}
	until := "the time zone is verified"
	if state := d.State.WriterClock; state.Verdict == writerclock.Verified {
		until = instantText(state.HoldUntil) + ", because older timestamps may be wrong"
	}
	return fmt.Sprintf("Pruning keeps records %s longer until %s.", display.Duration(extra), until)
}
