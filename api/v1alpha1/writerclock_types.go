package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// WriterClockState says whether the times in new records fit spec.table.timeZone.
//
// +kubebuilder:validation:Enum=Unverified;Verified;Contradicted
type WriterClockState string

const (
	// WriterClockUnverified means that too few new records were seen.
	WriterClockUnverified WriterClockState = "Unverified"
	// WriterClockVerified means that the times in new records fit.
	WriterClockVerified WriterClockState = "Verified"
	// WriterClockContradicted means that the times in new records do not fit.
	WriterClockContradicted WriterClockState = "Contradicted"
)

// WriterClockStatus says whether the application writes the time of its records in the
// declared time zone and by a correct clock: a record that appears between two samples must
// have a time between them.
type WriterClockStatus struct {
	// state of the evidence.
	State WriterClockState `json:"state"`
	// tableID of the table to which the evidence belongs.
	TableID string `json:"tableID"`
	// timeZone in which the column is read; omitted for a column with time zone.
	// +optional
	TimeZone string `json:"timeZone,omitempty"`
	// fittingLooks is the number of samples, since the last deviating one, in which the times of
	// all new records fit. Three such samples verify the time zone.
	// +optional
	FittingLooks int32 `json:"fittingLooks,omitempty"`
	// deviatingLooks is the number of samples that saw new records whose times do not fit.
	// Three such samples contradict the time zone; more are not counted. About an hour without such a record ends the contradiction.
	// +optional
	DeviatingLooks int32 `json:"deviatingLooks,omitempty"`
	// offset is the time in those records minus the moment at which they were written. With a
	// negative offset they would expire too early.
	// +optional
	Offset *metav1.Duration `json:"offset,omitempty"`
	// leastDeviation is the lower bound of the offset.
	// +optional
	LeastDeviation *metav1.Duration `json:"leastDeviation,omitempty"`
	// mostDeviation is the upper bound of the offset.
	// +optional
	MostDeviation *metav1.Duration `json:"mostDeviation,omitempty"`
	// scattered says that no single offset explains all of those records.
	// +optional
	Scattered bool `json:"scattered,omitempty"`
	// lastDeviation is when such a record last appeared.
	// +optional
	LastDeviation *metav1.Time `json:"lastDeviation,omitempty"`
	// fittingTimeZones are values for spec.table.timeZone with which the times would fit.
	// +optional
	// +listType=atomic
	FittingTimeZones []string `json:"fittingTimeZones,omitempty"`
	// misdatedUntil is the time until which the table may have records whose time is too
	// early, because they were written before the zone was corrected. Until then all records are kept longer.
	// +optional
	MisdatedUntil *metav1.Time `json:"misdatedUntil,omitempty"`
	// misdatedBy is how much too early their time can be, at most.
	// +optional
	MisdatedBy *metav1.Duration `json:"misdatedBy,omitempty"`
}
