package assessment

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// ObservedRequirement is Requirement with what was observed where that is larger. It
// returns one sentence for each declared value that an observed one has overruled.
func ObservedRequirement(spec *v1alpha1.MessagingInboxSpec, observations Observations) (redelivery.Requirement, []string) {
	transports, overruled := observedTransports(spec, observations)
	return require(spec, transports), overruled
}

func observedTransports(spec *v1alpha1.MessagingInboxSpec, observations Observations) ([]redelivery.Transport, []string) {
	transports, delivering := declaredTransports(spec), delivering(spec)
	var overruled []string
	for i := range transports {
		transport := &transports[i]
		r := raising{transport: transport}
		if settings := observations.Settings[transport.Name]; settings != nil {
			r.apply(settings)
		}
		if delivering[spec.Transports[i].Name] {
			r.applyWait(observations.waitForWorkers(transport.Name, transport.Type), observations.whoSaw(transport.Name))
		}
		r.applyToWindow()
		overruled = append(overruled, r.overruled...)
	}
	return transports, overruled
}

// delivering are the covered transports and their outboxes: what waits there is a message
// that their workers have yet to deliver, maybe for the second time.
func delivering(spec *v1alpha1.MessagingInboxSpec) map[v1alpha1.TransportName]bool {
	found, chains := map[v1alpha1.TransportName]bool{}, FailureTransports(spec)
	for i := range spec.Transports {
		if transport := &spec.Transports[i]; isCovered(transport) || len(chains[string(transport.Name)]) > 0 {
			found[transport.Name], found[transport.Outbox] = true, true
		}
	}
	return found
}

// raising puts observed values into one transport.
type raising struct {
	transport *redelivery.Transport
	overruled []string
}

func (r *raising) apply(settings *v1alpha1.ObservedSettings) {
	for _, known := range apiSettings {
		r.raise(known, *known.observed(settings))
	}
	t := r.transport
	t.KeepsHandled = settings.KeepsHandled
	if pending := settings.PendingEntries; pending != nil {
		declared := redelivery.DefaultMaxPending
		if t.MaxPending.IsSet() {
			declared = t.MaxPending.Value
		}
		if *pending > declared {
			t.MaxPending = redelivery.Count{Value: *pending, Origin: redelivery.OriginObserved}
			r.overrule("maxPending", fmt.Sprint(*pending), fmt.Sprint(declared))
		}
	}
}

// applyWait counts the longest wait as a downtime: the message that waits can be the second copy
// of one that was handled, which then comes back that late. The number of messages does not
// matter. Whole hours keep the window from changing with every look. The sentence ends with who saw the message.
func (r *raising) applyWait(wait time.Duration, whoSaw string) {
	field, declared, counting := "maxDowntime", r.transport.MaxDowntime, &r.transport.LongestWait
	if r.transport.Window.IsSet() {
		field, declared, counting = "window", r.transport.Window, &r.transport.Window
	}
	if wait <= declared.Value {
		return
	}
	counted := (wait + time.Hour - 1).Truncate(time.Hour)
	r.overruled = append(r.overruled, fmt.Sprintf("%s has a message that has waited for up to %s, longer than its %s of %s%s",
		r.transport.Name, redelivery.Human(counted), field, redelivery.Human(declared.Value), whoSaw))
	*counting = redelivery.Setting{Value: counted, Origin: redelivery.OriginObserved}
}

// applyToWindow raises a window that is declared outright, when the broker was seen to need
// more than that for the transport's own redelivery and retries.
func (r *raising) applyToWindow() {
	window := &r.transport.Window
	if !window.IsSet() {
		return
	}
	own := *r.transport
	own.Window, own.Outbox, own.FailureTransport, own.FailureTransportUndeclared = redelivery.Setting{}, "", "", false
	own.MaxDowntime, own.ReplayWindow = redelivery.Declared(0), redelivery.Declared(0)
	own.LongestWait = redelivery.Setting{}
	least := redelivery.Require([]redelivery.Transport{own}).Windows[0]
	observed := slices.ContainsFunc(least.Terms, func(term redelivery.Term) bool { return term.Origin == redelivery.OriginObserved })
	if !observed || !least.Bounded || least.Duration <= window.Value {
		return
	}
	r.overrule("window", redelivery.Human(least.Duration), redelivery.Human(window.Value))
	*window = redelivery.Setting{Value: least.Duration, Origin: redelivery.OriginObserved}
}

// raise takes the observed value when a message comes back later with it than with the
// declared one, or when nothing is declared and it is at least the least that counts.
func (r *raising) raise(setting apiSetting, observed *metav1.Duration) {
	declared := setting.In(r.transport)
	switch {
	case observed == nil:
	case setting.ZeroIsLongest && observed.Duration == 0 && declared.Value > 0:
		r.overrule(setting.Field, "0s", "a "+setting.Field)
		*declared = redelivery.Setting{Origin: setting.Observed}
	case setting.ZeroIsLongest && declared.IsSet() && declared.Value == 0:
		// Nothing is longer.
	case !declared.IsSet() && observed.Duration >= setting.least():
		*declared = redelivery.Setting{Value: observed.Duration, Origin: setting.Observed}
	case declared.IsSet() && observed.Duration > declared.Value:
		r.overrule(setting.Field, redelivery.Human(observed.Duration), redelivery.Human(declared.Value))
		*declared = redelivery.Setting{Value: observed.Duration, Origin: setting.Observed}
	}
}

func (r *raising) overrule(field, observed, declared string) {
	r.overruled = append(r.overruled, fmt.Sprintf("%s has a %s of %s, not %s", r.transport.Name, field, observed, declared))
}
