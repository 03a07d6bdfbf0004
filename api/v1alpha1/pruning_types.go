package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
)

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
	// job configures the pods of the operator's Jobs. The operator's --job-defaults flag sets
	// defaults for all resources.
	// +optional
	Job JobSpec `json:"job,omitzero"`
}

// JobSpec configures the pods of the operator's Jobs. They always use a restricted security
// context.
type JobSpec struct {
	// resources of the pod's container. They are merged key by key with the defaults: requests of
	// 10m CPU and 32Mi memory, and limits of 1 CPU and 128Mi memory.
	// +optional
	Resources *ContainerResources `json:"resources,omitempty"`
	// nodeSelector of the pod.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// tolerations of the pod.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`
	// serviceAccountName of the pod. Its token is never mounted. Default: default.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$`
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
	// imagePullSecrets of the pod.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`
	// podLabels are added to the Job and its pod. Of the operator's own labels, they can replace only
	// app.kubernetes.io/name.
	// +optional
	PodLabels map[string]string `json:"podLabels,omitempty"`
	// podAnnotations are added to the pod.
	// +optional
	PodAnnotations map[string]string `json:"podAnnotations,omitempty"`
}
