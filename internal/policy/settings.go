package policy

import (
	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// apiSetting maps a redelivery setting to its spec field.
type apiSetting struct {
	*redelivery.Definition
	// declared returns the spec field.
	declared func(*v1alpha1.TransportRedelivery) *v1alpha1.Duration
}

var apiSettings = []apiSetting{
	{
		Definition: redelivery.RedeliverTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.RedeliverTimeout },
	},
	{
		Definition: redelivery.CheckDelayedInterval,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.CheckDelayedInterval },
	},
	{
		Definition: redelivery.ClaimInterval,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.ClaimInterval },
	},
	{
		Definition: redelivery.Heartbeat,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.Heartbeat },
	},
	{
		Definition: redelivery.VisibilityTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.VisibilityTimeout },
	},
	{
		Definition: redelivery.ConsumerTimeout,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.ConsumerTimeout },
	},
	{
		Definition: redelivery.TTR,
		declared:   func(spec *v1alpha1.TransportRedelivery) *v1alpha1.Duration { return spec.TTR },
	},
}
