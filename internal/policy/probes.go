package policy

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Observations combines the latest probe results with earlier results saved in the status. All maps
// are keyed by transport name.
type Observations struct {
	Results  map[string]queuestate.Result
	Settings map[string]*ObservedSettings
	// Oldest is when the oldest due message entered the transport.
	Oldest map[string]time.Time
	// Unconfirmed marks transports whose Oldest comes from an earlier probe because the latest
	// probe failed or was inconclusive.
	Unconfirmed map[string]bool
	// LastRecords is the time of each transport's newest record, including transports that are not
	// probed.
	LastRecords map[string]time.Time
	// QueueTables is State.QueueTables.
	QueueTables int
	// Now is the time of the evaluation.
	Now time.Time
}

// mergeProbes merges the latest probe results with the earlier status. Broker settings and the time of
// the oldest message remain in effect until a later probe replaces them.
func mergeProbes(
	results []queuestate.Result, earlier []v1alpha1.TransportStatus, settings map[string]*ObservedSettings, now time.Time,
) Observations {
	observations := Observations{
		Results: map[string]queuestate.Result{}, Settings: map[string]*ObservedSettings{},
		Oldest: map[string]time.Time{}, Unconfirmed: map[string]bool{}, LastRecords: LastRecords(earlier), Now: now,
	}
	for _, result := range results {
		observations.Results[result.Transport] = result
		if result.Seen == nil {
			observations.Settings[result.Transport] = withFailed(settings[result.Transport], result)
			continue
		}
		observations.Settings[result.Transport] = settingsOf(result)
		if oldest := result.Seen.Oldest; oldest != nil {
			observations.Oldest[result.Transport] = *oldest
			observations.Unconfirmed[result.Transport] = result.Failure != nil
		}
	}
	for i := range earlier {
		name := earlier[i].Name
		result, observed := observations.Results[name]
		if !observed {
			continue
		}
		if since := earlier[i].OldestMessage; since != nil && (result.Seen == nil || result.Seen.AgeUnknown) {
			observations.remember(result, since.Time)
		}
	}
	return observations
}

// remember carries over the oldest message of an earlier probe, unless the latest probe found the
// same or an older message. It allows for the status truncating times to seconds.
func (o *Observations) remember(newest queuestate.Result, entered time.Time) {
	if known, found := o.Oldest[newest.Transport]; found && known.Before(entered.Add(time.Second)) {
		return
	}
	o.Oldest[newest.Transport] = entered
	// Seen and Failure are both nil until the first probe after the operator starts.
	o.Unconfirmed[newest.Transport] = newest.Seen != nil || newest.Failure != nil
}

// unconfirmedNote returns a caveat if the latest probe did not confirm the oldest message, or "".
func (o Observations) unconfirmedNote(name string) string {
	if !o.Unconfirmed[name] {
		return ""
	}
	return " (as of an earlier probe)"
}

// waitedUntil returns the time up to which the transport's oldest message counts as waiting. If the
// latest probe saw the message, that is the time of the probe, because a worker may have handled the
// message since. Otherwise it is o.Now.
func (o Observations) waitedUntil(name string) time.Time {
	probed := o.Results[name].At
	if probed.IsZero() || probed.After(o.Now) || o.Unconfirmed[name] {
		return o.Now
	}
	return probed
}

// wait returns the age of the transport's oldest due message at waitedUntil, or 0 if there is none.
func (o Observations) wait(name string) time.Duration {
	entered, found := o.Oldest[name]
	if !found {
		return 0
	}
	return o.waitedUntil(name).Sub(entered)
}

// LastSeen reconstructs the observations from the status, without new probe results.
func LastSeen(inbox *Resource, now time.Time) Observations {
	var unseen []queuestate.Result
	for i := range inbox.Spec.Transports {
		if transport := &inbox.Spec.Transports[i]; IsProbed(&inbox.Spec, transport) {
			unseen = append(unseen, queuestate.Result{Transport: string(transport.Name)})
		}
	}
	return mergeProbes(unseen, inbox.Status.Transports, inbox.State.Brokers, now)
}

// IsProbed reports whether the transport has observe, and does not merely exclude a table from scans. The
// role may be unable to read such a table.
func IsProbed(spec *v1alpha1.MessagingInboxSpec, t *v1alpha1.Transport) bool {
	return t.Observe != nil && !OnlyExcludesTable(spec, t)
}

// Complete reports whether every observed transport has been probed, successfully or not, since the
// operator started.
func (o Observations) Complete() bool {
	for _, result := range o.Results {
		if result.Failure == nil && result.At.IsZero() {
			return false
		}
	}
	return true
}

func settingsOf(result queuestate.Result) *ObservedSettings {
	seen := result.Seen.Settings
	settings := &ObservedSettings{KeepsHandled: seen.KeepsHandled}
	for _, known := range probedSettings {
		*known.observed(settings) = known.found(&seen, result.Declared)
	}
	// Smaller counts are omitted because they change constantly and the default already covers
	// them.
	if seen.PendingEntries != nil && *seen.PendingEntries > redelivery.DefaultMaxPending {
		settings.PendingEntries = seen.PendingEntries
	}
	if *settings == (ObservedSettings{}) {
		return nil
	}
	return settings
}

func durationOrNil(d *time.Duration) *metav1.Duration {
	if d == nil {
		return nil
	}
	return &metav1.Duration{Duration: *d}
}

// maxAgeExceeded warns if an unscanned failure transport holds a message for longer than its declared
// maxAge or window. RabbitMQ measures age from the first publish, before any retries, which errs on
// the safe side. The text gives the message's entry time rather than its age, so that it is stable
// across reconciles.
func (r *Resource) maxAgeExceeded(observations Observations) *v1alpha1.Warning {
	failureTransports := slices.Concat(slices.Collect(maps.Values(FailureTransports(&r.Spec)))...)
	for i := range r.Spec.Transports {
		failure := &r.Spec.Transports[i]
		name := string(failure.Name)
		if canScan(failure) || !slices.Contains(failureTransports, name) {
			continue
		}
		field, longest := DeclaredMaxAge(failure)
		// No worker empties a failure queue, so the time since the probe counts too.
		entered, waiting := observations.Oldest[name]
		if longest == nil || !waiting || observations.Now.Sub(entered) <= longest.Duration.Duration {
			continue
		}
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonMaxAgeExceeded, Critical: true, HoldsDeletion: true, Subject: "transport " + name,
			Message: fmt.Sprintf("The oldest message of failure transport %[1]s has waited since %[2]s%[3]s, "+
				"but spec.transports[%[1]s].redelivery.%[4]s is %[5]s. Its record may be gone, so a retry can handle it twice. "+
				"Nothing is pruned while it waits. Check in the application's data whether its work was done, "+
				"then retry or remove it.",
				name, instantText(entered), observations.unconfirmedNote(name),
				field, display.WithDays(longest.Duration.Duration)),
		}
	}
	return nil
}

// DeclaredMaxAge returns the name and value of the field that limits how long a message stays in a
// failure transport. The value is nil if no limit is declared.
func DeclaredMaxAge(failure *v1alpha1.Transport) (field string, longest *v1alpha1.Duration) {
	switch {
	case failure.Redelivery == nil:
		return "", nil
	case failure.Redelivery.Window != nil &&
		setting(failure.Redelivery.Window).Value >= setting(failure.Redelivery.MaxAge).Value:
		return "window", failure.Redelivery.Window
	default:
		return "maxAge", failure.Redelivery.MaxAge
	}
}

// minReportedWait is the shortest wait shown in the status. Shorter waits change with every probe.
const minReportedWait = time.Minute

// addObservations adds the observations to the transport statuses.
func addObservations(statuses []v1alpha1.TransportStatus, observations Observations) {
	for i := range statuses {
		status := &statuses[i]
		if wait := observations.wait(status.Name); wait >= minReportedWait {
			status.OldestMessage = &metav1.Time{Time: observations.Oldest[status.Name].Truncate(time.Second)}
		}
		if at, recorded := observations.LastRecords[status.Name]; recorded {
			status.LastRecord = &metav1.Time{Time: at}
		}
	}
}

// transportsObserved reports whether the probes succeeded and which values they could not read.
func transportsObserved(spec *v1alpha1.MessagingInboxSpec, observations Observations) metav1.Condition {
	const conditionType = v1alpha1.ConditionTransportsObserved
	var observed, failed, pending, gaps []string
	for i := range spec.Transports {
		if !IsProbed(spec, &spec.Transports[i]) {
			continue
		}
		name := string(spec.Transports[i].Name)
		observed = append(observed, strconv.Quote(name)) // A usual name is "failed".
		switch result := observations.Results[name]; {
		case result.Failure != nil:
			failed = append(failed, fmt.Sprintf("%s (%s): %s", name, result.Failure.Reason, result.Failure.Message))
		case result.Seen == nil:
			pending = append(pending, strconv.Quote(name))
		case len(result.Seen.Gaps) > 0:
			gaps = append(gaps, name+": "+strings.Join(result.Seen.Gaps, ", "))
		}
	}
	switch {
	case len(observed) == 0:
		return omitted(conditionType)
	case len(failed) > 0:
		return isFalse(conditionType, v1alpha1.ReasonProbeFailed, "Cannot probe transport %s", firstOf(failed))
	case len(pending) > 0:
		return isUnknown(conditionType, v1alpha1.ReasonPending, "Not probed yet: %s.", joinNames(pending))
	case len(gaps) > 0:
		return isTrue(conditionType, v1alpha1.ReasonSucceeded,
			"Probing succeeded for %s. Some values are not visible in transport %s", joinNames(observed), firstOf(gaps))
	default:
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "Probing succeeded for %s.", joinNames(observed))
	}
}
