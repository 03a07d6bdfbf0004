package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Quantity forbids exponents. The pattern of resource.Quantity accepts values that Go cannot decode
// (1e1.5), which would fail every list of resources, and values that take seconds to decode
// (1e-3000000). String rules must be patterns: Kubernetes 1.31 and 1.32 ignore the maxLength of an
// int-or-string when they estimate the cost of a CEL rule.

// Quantity is a non-negative number with an optional suffix, such as 20Gi, 100m or 1.5.
//
// +kubebuilder:validation:Type=""
// +kubebuilder:validation:XIntOrString
// +kubebuilder:validation:MaxLength=32
// +kubebuilder:validation:Pattern=`^[0-9]+([.][0-9]+)?([numkMGTPE]|[KMGTPE]i)?$`
// +kubebuilder:validation:XValidation:rule="type(self) != int || self >= 0",message="must not be negative"
type Quantity struct {
	resource.Quantity `json:",inline"`
}

// ContainerResources are the resources of a container.
type ContainerResources struct {
	// limits are the maximum resources that the container may use.
	// +optional
	// +kubebuilder:validation:MaxProperties=16
	Limits map[corev1.ResourceName]Quantity `json:"limits,omitempty"`
	// requests are the resources reserved for the container.
	// +optional
	// +kubebuilder:validation:MaxProperties=16
	Requests map[corev1.ResourceName]Quantity `json:"requests,omitempty"`
}
