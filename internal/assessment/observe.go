package assessment

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Observations are the newest looks at the transports that declare observe, by name, and
// what earlier looks left in the status.
type Observations struct {
	Results  map[string]probe.Result
	Settings map[string]*v1alpha1.ObservedSettings
	// Oldest is when the oldest message that is due entered the transport.
	Oldest map[string]time.Time
	// Unconfirmed are the transports whose oldest message an earlier look saw, and the newest one neither saw nor missed.
	Unconfirmed map[string]bool
	// LastRecords are when the messages of the transports were last handled, also of those that are not observed.
	LastRecords map[string]time.Time
	// Now is when the observations are judged.
	Now time.Time
}

// Observe joins the newest looks with the status of earlier ones: the settings of a broker and
// the wait of its oldest message count until a later look sees other values.
func Observe(results []probe.Result, earlier []v1alpha1.TransportStatus, now time.Time) Observations {
	observations := Observations{Results: map[string]probe.Result{}, Settings: map[string]*v1alpha1.ObservedSettings{}, Oldest: map[string]time.Time{}, Unconfirmed: map[string]bool{}, LastRecords: LastRecords(earlier), Now: now}
	for _, result := range results {
		observations.Results[result.Transport] = result
		if result.Seen == nil {
			observations.Settings[result.Transport] = withFailed(nil, result)
			continue
		}
		observations.Settings[result.Transport] = settingsOf(result)
		if oldest := result.Seen.Oldest; oldest != nil {
			observations.Oldest[result.Transport] = *oldest
		}
	}
	for i := range earlier {
		name := earlier[i].Name
		result, observed := observations.Results[name]
		if !observed {
			continue
		}
		if result.Seen == nil {
			observations.Settings[name] = withFailed(earlier[i].Observed, result)
		}
		if since := earlier[i].OldestSince; since != nil && (result.Seen == nil || result.Seen.AgeUnknown) {
			observations.remember(result, since.Time)
		}
	}
	return observations
}

// remember counts the message of an earlier look, unless the newest one saw it again, or an older one. The status has whole seconds.
func (o Observations) remember(newest probe.Result, entered time.Time) {
	if known, found := o.Oldest[newest.Transport]; found && known.Before(entered.Add(time.Second)) {
		return
	}
	o.Oldest[newest.Transport] = entered
	o.Unconfirmed[newest.Transport] = newest.Seen != nil || newest.Failure != nil // else there was no look since the operator started
}

// whoSaw follows a sentence about the oldest message of a transport; empty when the newest look saw it.
func (o Observations) whoSaw(name string) string {
	if !o.Unconfirmed[name] {
		return ""
	}
	return " (seen by an earlier probe; the latest probe was inconclusive)"
}

// wait of the oldest message that is due in the transport; 0 when there is none.
func (o Observations) wait(name string) time.Duration {
	entered, found := o.Oldest[name]
	if !found {
		return 0
	}
	return o.Now.Sub(entered)
}

// LastSeen is what the status holds of the transports that declare observe.
func LastSeen(inbox *v1alpha1.MessagingInbox, now time.Time) Observations {
	var unseen []probe.Result
	for i := range inbox.Spec.Transports {
		if transport := &inbox.Spec.Transports[i]; transport.Observe != nil {
			unseen = append(unseen, probe.Result{Transport: string(transport.Name)})
		}
	}
	return Observe(unseen, inbox.Status.Transports, now)
}

// Complete says that every transport that declares observe was looked at since the
// operator started, with success or not.
func (o Observations) Complete() bool {
	for _, result := range o.Results {
		if result.Failure == nil && result.At.IsZero() {
			return false
		}
	}
	return true
}

func settingsOf(result probe.Result) *v1alpha1.ObservedSettings {
	seen := result.Seen.Settings
	settings := &v1alpha1.ObservedSettings{
		MessageTTL: shown(seen.MessageTTL), QueueExpiry: shown(seen.QueueExpiry), Retention: shown(seen.Retention), DeliveryLimit: seen.DeliveryLimit, KeepsHandled: seen.KeepsHandled,
	}
	for _, known := range apiSettings {
		*known.observed(settings) = known.found(&seen, result.Declared)
	}
	// A smaller number changes all the time and decides nothing.
	if seen.PendingEntries != nil && *seen.PendingEntries > redelivery.DefaultMaxPending {
		settings.PendingEntries = seen.PendingEntries
	}
	if *settings == (v1alpha1.ObservedSettings{}) {
		return nil
	}
	return settings
}

func shown(d *time.Duration) *metav1.Duration {
	if d == nil {
		return nil
	}
	return &metav1.Duration{Duration: *d}
}

// ObservedRetentionSafe is RetentionSafe with what was observed. A failure transport whose
// oldest message is older than its maxAge shows that the declared window is wrong.
func ObservedRetentionSafe(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement, observations Observations, overruled []string) metav1.Condition {
	safe := RetentionSafe(spec, requirement)
	if safe.Status == metav1.ConditionTrue {
		if broken := exceeded(spec, observations); len(broken) > 0 {
			return isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonMaxAgeExceeded,
				"%s, so nothing is pruned. Remove such messages, or check whether the work of each was done before you retry it. Or raise the field.", strings.Join(broken, "; "))
		}
	}
	if len(overruled) > 0 {
		safe = condition(safe.Type, safe.Status, safe.Reason, "%s Observed values that count instead of the declared ones: %s.", safe.Message, named(overruled))
	}
	return safe
}

// exceeded names the failure transports of covered transports that hold a message longer
// than declared: than maxAge, or than the window that is declared in its place. RabbitMQ
// counts a message's age from its first publish, some retries before it fails, which errs
// on the safe side. The message tells when the oldest one entered: that stays the same as
// long as it waits.
func exceeded(spec *v1alpha1.MessagingInboxSpec, observations Observations) []string {
	var broken []string
	behind := slices.Concat(slices.Collect(maps.Values(FailureTransports(spec)))...)
	for i := range spec.Transports {
		failure := &spec.Transports[i]
		field, longest := LongestStay(failure)
		if longest == nil || canScan(failure) || !slices.Contains(behind, string(failure.Name)) {
			continue
		}
		if observations.wait(string(failure.Name)) <= longest.Duration.Duration {
			continue
		}
		broken = append(broken, fmt.Sprintf("spec.transports[%s].redelivery.%s is %s, but its oldest message has waited since %s%s",
			failure.Name, field, redelivery.Human(longest.Duration.Duration), observations.Oldest[string(failure.Name)].UTC().Format(time.RFC3339), observations.whoSaw(string(failure.Name))))
	}
	return broken
}

// LongestStay is the field that bounds a stay in a failure transport, and its value; nil
// when none is declared.
func LongestStay(failure *v1alpha1.Transport) (field string, longest *v1alpha1.Duration) {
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

// leastWait of a message that the status tells: shorter ones come and go with every look.
const leastWait = time.Minute

// ShowObserved adds to the statuses what was seen of the transports.
func ShowObserved(statuses []v1alpha1.TransportStatus, observations Observations, now time.Time) {
	for i := range statuses {
		status := &statuses[i]
		status.Observed = observations.Settings[status.Name]
		if wait := observations.wait(status.Name); wait >= leastWait {
			status.OldestSince = &metav1.Time{Time: observations.Oldest[status.Name].Truncate(time.Second)}
		}
		if at, recorded := observations.LastRecords[status.Name]; recorded {
			status.LastRecord = &metav1.Time{Time: at}
		}
		result := observations.Results[status.Name]
		if result.Seen == nil {
			continue
		}
		seen := result.Seen
		status.Messages = &v1alpha1.MessageCounts{Pending: seen.Pending, Delayed: seen.Delayed, InFlight: seen.InFlight, Stuck: seen.Stuck}
		if seen.Oldest != nil {
			status.OldestAge = &metav1.Duration{Duration: inSteps(now.Sub(*seen.Oldest))}
		}
	}
}

// inSteps keeps the status from changing with every look at a message that just waits.
func inSteps(age time.Duration) time.Duration {
	switch {
	case age < time.Hour:
		return max(age, 0).Truncate(time.Minute)
	case age < 24*time.Hour:
		return age.Truncate(10 * time.Minute)
	default:
		return age.Truncate(time.Hour)
	}
}

// TransportsObserved says whether the operator could look at the transports that declare
// observe, and what it could not see.
func TransportsObserved(spec *v1alpha1.MessagingInboxSpec, observations Observations) metav1.Condition {
	const conditionType = v1alpha1.ConditionTransportsObserved
	var unseen, gaps []string
	var failures []probeFailure
	failed := 0
	observed := 0
	for i := range spec.Transports {
		if spec.Transports[i].Observe == nil {
			continue
		}
		observed++
		name := string(spec.Transports[i].Name)
		result := observations.Results[name]
		switch {
		case result.Failure != nil:
			failed++
			failures = addFailure(failures, name, fmt.Sprintf("(%s): %s", result.Failure.Reason, result.Failure.Message))
		case result.Seen == nil:
			unseen = append(unseen, name)
		case len(result.Seen.Gaps) > 0:
			gaps = append(gaps, fmt.Sprintf("%s: %s", name, strings.Join(result.Seen.Gaps, ", ")))
		}
	}
	switch {
	case observed == 0:
		return isUnknown(conditionType, v1alpha1.ReasonNotDeclared, "No transport declares observe. The windows are computed from what is declared, not from what the brokers hold.")
	case len(failures) > 0:
		return isFalse(conditionType, v1alpha1.ReasonProbeFailed, "%d of %d transports could not be probed, so their declared or last seen values count: %s.", failed, observed, joinedFew(toldFailures(failures)))
	case len(unseen) > 0:
		return isUnknown(conditionType, v1alpha1.ReasonNotLookedYet, "Not probed yet: %s.", named(unseen))
	case len(gaps) > 0:
		return isTrue(conditionType, v1alpha1.ReasonPartlyObserved, "The %d transports that declare observe were probed. Not visible: %s.", observed, joinedFew(gaps))
	default:
		return isTrue(conditionType, v1alpha1.ReasonObserved, "The %d transports that declare observe were probed.", observed)
	}
}

// probeFailure is what went wrong, and at which transports: those of one database fail together.
type probeFailure struct {
	transports []string
	what       string
}

func addFailure(failures []probeFailure, transport, what string) []probeFailure {
	for i := range failures {
		if failures[i].what == what {
			failures[i].transports = append(failures[i].transports, transport)
			return failures
		}
	}
	return append(failures, probeFailure{[]string{transport}, what})
}

func toldFailures(failures []probeFailure) []string {
	told := make([]string, 0, len(failures))
	for _, failure := range failures {
		told = append(told, named(failure.transports)+" "+failure.what)
	}
	return told
}

// joinedFew is a part of a sentence: the sentences lose their full stops.
func joinedFew(sentences []string) string {
	sentences = slices.Clone(sentences)
	for i := range sentences {
		sentences[i] = strings.TrimSuffix(sentences[i], ".")
	}
	if more := len(sentences) - maxNamed; more > 0 {
		return strings.Join(sentences[:maxNamed], "; ") + fmt.Sprintf("; and %d more", more)
	}
	return strings.Join(sentences, "; ")
}
