package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// WriterClockState indicates whether the timestamps of new records match spec.table.timeZone.
//
// +kubebuilder:validation:Enum=Unverified;Verified;Contradicted
type WriterClockState string

const (
	// WriterClockUnverified means that too few new records were seen.
	WriterClockUnverified WriterClockState = "Unverified"
	// WriterClockVerified means that the timestamps of new records match.
	WriterClockVerified WriterClockState = "Verified"
	// WriterClockContradicted means that the timestamps of new records do not match.
	WriterClockContradicted WriterClockState = "Contradicted"
)

// WriterClockStatus reports whether the application's timestamps match the declared time zone and
// the database clock. A record that appears between two samples must have a timestamp between them.
type WriterClockStatus struct {
	// state is the result of the clock check.
	State WriterClockState `json:"state"`
	// tableID identifies the table that was sampled.
	TableID string `json:"tableID"`
	// timeZone in which the column is read; omitted for a column with time zone.
	// +optional
	TimeZone string `json:"timeZone,omitempty"`
	// fittingLooks counts the samples in which all new timestamps matched, since the last mismatch.
	// Three such samples verify the time zone.
	// +optional
	FittingLooks int32 `json:"fittingLooks,omitempty"`
	// deviatingLooks counts the samples with mismatched timestamps, up to three. At three, the
	// state is Contradicted until about an hour passes without a mismatch.
	// +optional
	DeviatingLooks int32 `json:"deviatingLooks,omitempty"`
	// offset is a mismatched record's timestamp minus the time at which it was written. A negative
	// offset makes records expire too early.
	// +optional
	Offset *metav1.Duration `json:"offset,omitempty"`
	// leastDeviation is the lower bound of the offset.
	// +optional
	LeastDeviation *metav1.Duration `json:"leastDeviation,omitempty"`
	// mostDeviation is the upper bound of the offset.
	// +optional
	MostDeviation *metav1.Duration `json:"mostDeviation,omitempty"`
	// scattered is true if no single offset explains all mismatches.
	// +optional
	Scattered bool `json:"scattered,omitempty"`
	// lastDeviation is when a mismatch was last seen.
	// +optional
	LastDeviation *metav1.Time `json:"lastDeviation,omitempty"`
	// fittingTimeZones lists values for spec.table.timeZone that would match the timestamps.
	// +optional
	// +listType=atomic
	FittingTimeZones []string `json:"fittingTimeZones,omitempty"`
	// misdatedUntil is the time until which the table may hold backdated records from before the
	// time zone was corrected. Until then, all records are kept longer.
	// +optional
	MisdatedUntil *metav1.Time `json:"misdatedUntil,omitempty"`
	// misdatedBy is the maximum amount by which records may be backdated.
	// +optional
	MisdatedBy *metav1.Duration `json:"misdatedBy,omitempty"`
}
