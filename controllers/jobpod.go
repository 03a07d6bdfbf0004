package controllers

import (
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// podFailurePolicy does not count an eviction or a drained node as a failed try, and
// does not try again what was refused.
func podFailurePolicy() *batchv1.PodFailurePolicy {
	name := containerName
	return &batchv1.PodFailurePolicy{Rules: []batchv1.PodFailurePolicyRule{
		{
			Action:          batchv1.PodFailurePolicyActionIgnore,
			OnPodConditions: []batchv1.PodFailurePolicyOnPodConditionsPattern{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}},
		},
		{
			Action: batchv1.PodFailurePolicyActionFailJob,
			OnExitCodes: &batchv1.PodFailurePolicyOnExitCodesRequirement{
				ContainerName: &name, Operator: batchv1.PodFailurePolicyOnExitCodesOpIn, Values: []int32{exitRefused},
			},
		},
	}}
}

// podSpec keeps to the restricted Pod Security Standard whatever the resource says.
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
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m"), corev1.ResourceMemory: resource.MustParse("32Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")},
	}
}

// memoryEnv makes the process collect garbage rather than reach the memory limit, where
// the kernel would end it: a run that holds many records needs much for a while. A fifth is
// left for what the runtime does not count.
func memoryEnv(resources corev1.ResourceRequirements) []corev1.EnvVar {
	limit, limited := resources.Limits[corev1.ResourceMemory]
	if !limited {
		return nil
	}
	return []corev1.EnvVar{{Name: "GOMEMLIMIT", Value: strconv.FormatInt(limit.Value()/5*4, 10)}}
}
