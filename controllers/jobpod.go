package controllers

import (
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// podFailurePolicy ignores disruptions such as evictions and node drains, and fails the Job without
// a retry on exitRefused.
func podFailurePolicy() *batchv1.PodFailurePolicy {
	name := containerName
	return &batchv1.PodFailurePolicy{Rules: []batchv1.PodFailurePolicyRule{
		{
			Action: batchv1.PodFailurePolicyActionIgnore,
			OnPodConditions: []batchv1.PodFailurePolicyOnPodConditionsPattern{
				{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue},
			},
		},
		{
			Action: batchv1.PodFailurePolicyActionFailJob,
			OnExitCodes: &batchv1.PodFailurePolicyOnExitCodesRequirement{
				ContainerName: &name, Operator: batchv1.PodFailurePolicyOnExitCodesOpIn, Values: []int32{exitRefused},
			},
		},
	}}
}

// podSpec builds a pod spec that always satisfies the restricted Pod Security Standard.
func podSpec(spec v1alpha1.JobSpec, image JobImage) corev1.PodSpec {
	yes, no := true, false
	resources := jobResources(spec.Resources)
	return corev1.PodSpec{
		RestartPolicy:                corev1.RestartPolicyNever,
		AutomountServiceAccountToken: &no,
		EnableServiceLinks:           &no,
		ServiceAccountName:           spec.ServiceAccountName,
		NodeSelector:                 spec.NodeSelector,
		Tolerations:                  spec.Tolerations,
		PriorityClassName:            spec.PriorityClassName,
		ImagePullSecrets:             spec.ImagePullSecrets,
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot:   &yes,
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{{
			Name:            containerName,
			Image:           image.Name,
			ImagePullPolicy: image.PullPolicy,
			Resources:       resources,
			Env:             memoryEnv(resources),
			SecurityContext: &corev1.SecurityContext{
				AllowPrivilegeEscalation: &no,
				ReadOnlyRootFilesystem:   &yes,
				Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			},
		}},
	}
}

func jobResources(declared *v1alpha1.ContainerResources) corev1.ResourceRequirements {
	if declared != nil {
		return declared.Requirements()
	}
	return corev1.ResourceRequirements{
		Requests: corev1.ResourceList{
			corev1.ResourceCPU: resource.MustParse("10m"), corev1.ResourceMemory: resource.MustParse("32Mi"),
		},
		Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")},
	}
}

// memoryEnv sets GOMEMLIMIT to 80% of the memory limit, so that an allocation peak triggers garbage
// collection instead of an OOM kill. The rest is for memory that the Go runtime does not track.
func memoryEnv(resources corev1.ResourceRequirements) []corev1.EnvVar {
	limit, limited := resources.Limits[corev1.ResourceMemory]
	if !limited {
		return nil
	}
	return []corev1.EnvVar{{Name: "GOMEMLIMIT", Value: strconv.FormatInt(limit.Value()/5*4, 10)}}
}
