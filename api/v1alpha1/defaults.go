package v1alpha1

import "time"

// A field with a default is a pointer if its zero value is valid and differs from that default. These
// methods read such fields. For nil, they return the default that the API server would store.

// HasInbox reports whether the application records the transport's handled messages.
func (t *Transport) HasInbox() bool { return t.Inbox == nil || *t.Inbox }

// GetApplicationPeriod returns applicationPeriod, or 0 if it is unset, which the CRD rejects.
func (r *RetentionSpec) GetApplicationPeriod() time.Duration {
	return durationOr(r.ApplicationPeriod, 0)
}

// GetMarginPercent returns marginPercent, or its default.
func (r *RetentionSpec) GetMarginPercent() int64 {
	if r.MarginPercent == nil {
		return 10
	}
	return int64(*r.MarginPercent)
}

// GetMaxDowntime returns maxDowntime, or its default.
func (r *RedeliverySpec) GetMaxDowntime() time.Duration {
	return durationOr(r.MaxDowntime, 24*time.Hour)
}

// GetMaxHandlerTime returns maxHandlerTime, or its default.
func (r *RedeliverySpec) GetMaxHandlerTime() time.Duration {
	return durationOr(r.MaxHandlerTime, time.Minute)
}

// GetMaxWorkerHang returns maxWorkerHang, or its default.
func (r *RedeliverySpec) GetMaxWorkerHang() time.Duration {
	return durationOr(r.MaxWorkerHang, 2*time.Hour)
}

func durationOr(d *Duration, fallback time.Duration) time.Duration {
	if d == nil {
		return fallback
	}
	return d.Duration.Duration
}
