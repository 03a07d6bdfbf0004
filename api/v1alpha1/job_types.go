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
	NodeAffinity *corev1.NodeAffinity `json:"nodeAffinity,omitempty"`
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
