package policy

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// ObservedRequirement is like Requirement, but uses observed broker settings that exceed the declared ones.
// It also returns a description of each override.
func ObservedRequirement(spec *v1alpha1.MessagingInboxSpec, observations Observations) (redelivery.Requirement, []string) {
	transports, overrides := observedTransports(spec, observations)
	return require(spec, transports), overrides
}

func observedTransports(spec *v1alpha1.MessagingInboxSpec, observations Observations) ([]redelivery.Transport, []string) {
	transports := declaredTransports(spec)
	var overrides []string
	for i := range transports {
		transport := &transports[i]
		r := overrider{transport: transport}
		if settings := observations.Settings[transport.Name]; settings != nil {
			r.apply(settings)
		}
		r.applyToWindow()
		overrides = append(overrides, r.overrides...)
	}
	return transports, overrides
}

// overrider applies observed values to one transport and records the overrides.
type overrider struct {
	transport *redelivery.Transport
	overrides []string
}

func (r *overrider) apply(settings *ObservedSettings) {
	for _, known := range probedSettings {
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
			r.record("maxPending", fmt.Sprint(*pending), fmt.Sprint(declared))
		}
	}
}

// applyToWindow raises an explicitly declared window if the observed broker settings and the
// transport's retries alone exceed it.
func (r *overrider) applyToWindow() {
	window := &r.transport.Window
	if !window.IsSet() {
		return
	}
	own := *r.transport
	own.Window = redelivery.Setting{}
	own.Outbox = ""
	own.FailureTransport = ""
	own.FailureTransportUndeclared = false
	own.MaxDowntime = redelivery.Declared(0)
	own.ReplayWindow = redelivery.Declared(0)
	least := redelivery.Require([]redelivery.Transport{own}).Windows[0]
	observed := slices.ContainsFunc(least.Terms,
		func(term redelivery.Term) bool { return term.Origin == redelivery.OriginObserved })
	if !observed || !least.Bounded || least.Duration <= window.Value {
		return
	}
	r.record("window", display.Duration(least.Duration), display.Duration(window.Value))
	*window = redelivery.Setting{Value: least.Duration, Origin: redelivery.OriginObserved}
}

// raise applies an observed value if it allows later redelivery than the declared value. If the
// setting is undeclared, the observed value must be at least setting.least().
func (r *overrider) raise(setting apiSetting, observed *metav1.Duration) {
	if observed == nil {
		return
	}
	declared := setting.In(r.transport)
	if setting.ZeroIsLongest && declared.IsSet() && declared.Value == 0 {
		return // The declared zero is already the longest value.
	}
	switch {
	case setting.ZeroIsLongest && observed.Duration == 0 && declared.Value > 0:
		r.record(setting.Field, "0s (disabled)", display.Duration(declared.Value))
		*declared = redelivery.Setting{Origin: setting.Observed}
	case !declared.IsSet() && observed.Duration >= setting.least():
		*declared = redelivery.Setting{Value: observed.Duration, Origin: setting.Observed}
	case declared.IsSet() && observed.Duration > declared.Value:
		r.record(setting.Field, display.Duration(observed.Duration), display.Duration(declared.Value))
		*declared = redelivery.Setting{Value: observed.Duration, Origin: setting.Observed}
	}
}

func (r *overrider) record(field, observed, declared string) {
	r.overrides = append(r.overrides, fmt.Sprintf("%s has a %s of %s, not %s", r.transport.Name, field, observed, declared))
}
