package policy

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// ObservedSettings are the settings of a broker or its DSN that affect the window.
type ObservedSettings struct {
	RedeliverTimeout     *metav1.Duration `json:"redeliverTimeout,omitempty"`
	CheckDelayedInterval *metav1.Duration `json:"checkDelayedInterval,omitempty"`
	ClaimInterval        *metav1.Duration `json:"claimInterval,omitempty"`
	Heartbeat            *metav1.Duration `json:"heartbeat,omitempty"`
	ConsumerTimeout      *metav1.Duration `json:"consumerTimeout,omitempty"`
	// PendingEntries is the size of a Redis group's pending list, if it exceeds the default maxPending.
	PendingEntries *int64 `json:"pendingEntries,omitempty"`
	// KeepsHandled is true if the broker keeps messages that may have been handled, such as dead letters.
	KeepsHandled bool `json:"keepsHandled,omitempty"`
}

// apiSetting maps a redelivery setting to its spec field, ObservedSettings field and probe result.
type apiSetting struct {
	*redelivery.Definition
	// declared returns the spec field.
	declared func(*v1alpha1.TransportRedelivery) *v1alpha1.Duration
	// observed returns a pointer to the ObservedSettings field. It is nil if the type has no probe.
	observed func(*ObservedSettings) **metav1.Duration
	// seen returns the broker's value. It is nil for settings that only exist in the DSN.
	seen func(*queuestate.Settings) *time.Duration
}

var apiSettings = []apiSetting{
	{
		Definition: redelivery.RedeliverTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.RedeliverTimeout },
		observed:   func(status *ObservedSettings) **metav1.Duration { return &status.RedeliverTimeout },
	},
	{
		Definition: redelivery.CheckDelayedInterval,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.CheckDelayedInterval },
		observed:   func(status *ObservedSettings) **metav1.Duration { return &status.CheckDelayedInterval },
	},
	{
		Definition: redelivery.ClaimInterval,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.ClaimInterval },
		observed:   func(status *ObservedSettings) **metav1.Duration { return &status.ClaimInterval },
	},
	{
		Definition: redelivery.Heartbeat,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.Heartbeat },
		observed:   func(status *ObservedSettings) **metav1.Duration { return &status.Heartbeat },
	},
	{
		Definition: redelivery.VisibilityTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.VisibilityTimeout },
	},
	{
		Definition: redelivery.ConsumerTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.ConsumerTimeout },
		observed:   func(status *ObservedSettings) **metav1.Duration { return &status.ConsumerTimeout },
		seen:       func(seen *queuestate.Settings) *time.Duration { return seen.ConsumerTimeout },
	},
	{
		Definition: redelivery.TTR,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.TTR },
	},
}

// probedSettings are the apiSettings that a probe can find.
var probedSettings = slices.DeleteFunc(slices.Clone(apiSettings), func(s apiSetting) bool { return s.observed == nil })

// found returns the broker's or the DSN's value, or nil if it is not set.
func (s apiSetting) found(seen *queuestate.Settings, dsn queuestate.Declared) *metav1.Duration {
	if s.seen != nil {
		return durationOrNil(s.seen(seen))
	}
	if declared, found := dsn[s.Definition]; found {
		return durationOrNil(&declared)
	}
	return nil
}

// withFailed merges the partial result of a failed probe, such as the DSN options, into a copy of
// the last observed settings, which may be nil.
func withFailed(last *ObservedSettings, result queuestate.Result) *ObservedSettings {
	settings := &ObservedSettings{}
	if last != nil {
		*settings = *last
	}
	settings.KeepsHandled = settings.KeepsHandled || result.Settings.KeepsHandled
	for _, known := range probedSettings {
		value := known.found(&result.Settings, result.Declared)
		if value == nil {
			continue
		}
		// The DSN is read in full even if the probe fails. A broker's partial answer may only raise a value.
		fromDSN := known.seen == nil
		field := known.observed(settings)
		if *field == nil || fromDSN || value.Duration > (*field).Duration {
			*field = value
		}
	}
	if *settings == (ObservedSettings{}) {
		return nil
	}
	return settings
}

// least returns the smallest observed value that overrides an undeclared setting, normally the
// default. It returns 0 if the value comes from the DSN.
func (s apiSetting) least() time.Duration {
	if s.Observed == redelivery.OriginDSN {
		return 0
	}
	return s.Default
}
