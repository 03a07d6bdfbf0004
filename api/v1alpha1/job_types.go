package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
)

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
	// nodeAffinity of the pod.
	// +optional
	NodeAffinity *NodeAffinity `json:"nodeAffinity,omitempty"`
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

// corev1.NodeAffinity does not bound its weights. The API server would accept one that Go cannot
// decode, which would prevent the operator from listing any resource.

// NodeAffinity has the format of a pod's affinity.nodeAffinity.
type NodeAffinity struct {
	// requiredDuringSchedulingIgnoredDuringExecution selects the nodes on which the pod may run.
	// +optional
	Required *corev1.NodeSelector `json:"requiredDuringSchedulingIgnoredDuringExecution,omitempty"`
	// preferredDuringSchedulingIgnoredDuringExecution ranks those nodes by the sum of their weights.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Preferred []NodePreference `json:"preferredDuringSchedulingIgnoredDuringExecution,omitempty"`
}

// NodePreference gives a weight to some nodes.
type NodePreference struct {
	// weight of the nodes that match.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Weight int32 `json:"weight"`
	// preference selects the nodes.
	// +required
	Preference corev1.NodeSelectorTerm `json:"preference"`
}
