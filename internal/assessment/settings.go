package assessment

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// apiSetting joins a setting with its fields in the API and with the value that a look at the
// broker finds. The windows, what raises them and the status all use this table.
type apiSetting struct {
	*redelivery.Definition
	// declared is the field of the spec.
	declared func(*v1alpha1.TransportRedelivery) *v1alpha1.Duration
	// observed is the field of the status.
	observed func(*v1alpha1.ObservedSettings) **metav1.Duration
	// seen is what the broker tells; nil where only the option in the DSN counts.
	seen func(*probe.Settings) *time.Duration
}

var apiSettings = []apiSetting{
	{
		Definition: redelivery.RedeliverTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.RedeliverTimeout },
		observed:   func(status *v1alpha1.ObservedSettings) **metav1.Duration { return &status.RedeliverTimeout },
	},
	{
		Definition: redelivery.CheckDelayedInterval,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.CheckDelayedInterval },
		observed:   func(status *v1alpha1.ObservedSettings) **metav1.Duration { return &status.CheckDelayedInterval },
	},
	{
		Definition: redelivery.ClaimInterval,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.ClaimInterval },
		observed:   func(status *v1alpha1.ObservedSettings) **metav1.Duration { return &status.ClaimInterval },
	},
	{
		Definition: redelivery.Heartbeat,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.Heartbeat },
		observed:   func(status *v1alpha1.ObservedSettings) **metav1.Duration { return &status.Heartbeat },
	},
	{
		Definition: redelivery.VisibilityTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.VisibilityTimeout },
		observed:   func(status *v1alpha1.ObservedSettings) **metav1.Duration { return &status.VisibilityTimeout },
		seen:       func(seen *probe.Settings) *time.Duration { return seen.VisibilityTimeout },
	},
	{
		Definition: redelivery.ConsumerTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.ConsumerTimeout },
		observed:   func(status *v1alpha1.ObservedSettings) **metav1.Duration { return &status.ConsumerTimeout },
		seen:       func(seen *probe.Settings) *time.Duration { return seen.ConsumerTimeout },
	},
	{
		Definition: redelivery.TTR,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.TTR },
		observed:   func(status *v1alpha1.ObservedSettings) **metav1.Duration { return &status.TTR },
		seen:       func(seen *probe.Settings) *time.Duration { return seen.TTR },
	},
}

// found is the value that a look found; nil when there is none. With visibility_timeout and ttr in the DSN, Symfony asks the broker for another
// time than the queue's, or than that of the jobs in it (receiveMessage and put in the Transport/Connection.php of both): the longer one counts.
func (s apiSetting) found(seen *probe.Settings, dsn probe.Declared) *metav1.Duration {
	var longest *time.Duration
	if s.seen != nil {
		longest = s.seen(seen)
	}
	if declared, found := dsn[s.Definition]; found && (longest == nil || declared > *longest) {
		longest = &declared
	}
	return shown(longest)
}

// withFailed adds to what earlier looks saw, nil for nothing, what is known of a transport although the newest look failed: at least its DSN.
func withFailed(last *v1alpha1.ObservedSettings, result probe.Result) *v1alpha1.ObservedSettings {
	settings := &v1alpha1.ObservedSettings{}
	if last != nil {
		settings = last.DeepCopy()
	}
	settings.KeepsHandled = settings.KeepsHandled || result.Settings.KeepsHandled
	for _, known := range apiSettings {
		value, field := known.found(&result.Settings, result.Declared), known.observed(settings)
		if value != nil && (*field == nil || known.seen == nil || value.Duration > (*field).Duration) {
			*field = value
		}
	}
	if *settings == (v1alpha1.ObservedSettings{}) {
		return nil
	}
	return settings
}

// least is the smallest observed value that replaces the default when nothing is declared: the
// default itself. Any value replaces a default that is only the service's maximum, and any value
// of the application's own DSN counts.
func (s apiSetting) least() time.Duration {
	if s.DefaultIsLimit || s.Observed == redelivery.OriginDSN {
		return 0
	}
	return s.Default
}
