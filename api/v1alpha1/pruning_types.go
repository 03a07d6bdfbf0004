package v1alpha1

// Schedule is a five-field cron expression (minute, hour, day of month, month, day of week) or a
// descriptor such as @hourly. H in the minute or hour field is replaced with a number derived from
// the resource's name. The operator reports a schedule that never fires as InvalidSpec.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=100
// +kubebuilder:validation:XValidation:rule="self.matches('^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[0-9A-Za-z*/,?-]+( +[0-9A-Za-z*/,?-]+){4})$')",message="must be a cron expression of five fields, such as H/15 * * * *, or one of @hourly, @daily, @weekly, @monthly, @yearly; the time zone has its own field"
type Schedule string

// PruningSpec configures the deletion of expired records.
type PruningSpec struct {
	// schedule of the pruning Jobs: a five-field cron expression or a descriptor such as @hourly. H
	// in the minute or hour field is replaced with a number derived from the resource's name, which
	// staggers the Jobs of different resources. For example, H/15 * * * * runs every 15 minutes.
	// Default: H * * * *.
	// +optional
	// +default="H * * * *"
	Schedule Schedule `json:"schedule,omitempty"`
	// timeZone of the schedule: an IANA name. Default: UTC.
	// +optional
	// +default="UTC"
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	TimeZone string `json:"timeZone,omitempty"`
	// suspend stops deletion. Jobs still renew the records of waiting messages.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// maxDuration is the time limit of one run. The next run deletes any remaining records.
	// Default: 10m.
	// +optional
	// +default="10m"
	// +kubebuilder:validation:XValidation:rule="self.contains('d') ? self == '1d' : duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="maxDuration must be from 1s to 24h"
	MaxDuration Duration `json:"maxDuration,omitzero"`
	// maxReplicaLag pauses a run while a streaming replica lags by more than this duration. By
	// default, replica lag is not checked.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self.contains('d') ? self != '0d' : duration(self) > duration('0s')",message="maxReplicaLag must be more than 0s: omit it to ignore replication lag"
	MaxReplicaLag *Duration `json:"maxReplicaLag,omitempty"`
}
