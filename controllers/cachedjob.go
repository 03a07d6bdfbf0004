package controllers

import (
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// maxCachedString limits cached Job strings, in bytes. Any user who can create Jobs can apply the
// operator's labels and fill every field.
const maxCachedString = 1 << 10

// trimJob keeps only the Job fields that the reconciler reads.
func trimJob(job *batchv1.Job) *batchv1.Job {
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: job.Namespace, Name: job.Name, UID: job.UID, ResourceVersion: job.ResourceVersion,
			CreationTimestamp: job.CreationTimestamp, DeletionTimestamp: job.DeletionTimestamp,
			Labels: selectKeys(job.Labels, LabelManagedBy, labelInbox, labelPurpose),
			Annotations: selectKeys(job.Annotations, annotationTick, annotationGeneration, annotationImage,
				annotationSubject),
			OwnerReferences: controllerOf(job),
		},
		Spec: batchv1.JobSpec{
			Suspend: job.Spec.Suspend, Template: corev1.PodTemplateSpec{Spec: trimPodSpec(&job.Spec.Template.Spec)},
		},
		Status: batchv1.JobStatus{
			Conditions: terminalConditions(job), StartTime: job.Status.StartTime, CompletionTime: job.Status.CompletionTime,
			Active: job.Status.Active, Succeeded: job.Status.Succeeded, Failed: job.Status.Failed, Ready: job.Status.Ready,
		},
	}
}

func selectKeys(values map[string]string, keys ...string) map[string]string {
	kept := map[string]string{}
	for _, key := range keys {
		if value, found := values[key]; found && len(value) <= maxCachedString {
			kept[key] = value
		}
	}
	return kept
}

// controllerOf returns the controller owner reference, which maps Job events to the resource. An
// oversized reference is dropped.
func controllerOf(job *batchv1.Job) []metav1.OwnerReference {
	owner := metav1.GetControllerOf(job)
	if owner == nil || len(owner.APIVersion)+len(owner.Kind)+len(owner.Name)+len(owner.UID) > maxCachedString {
		return nil
	}
	return []metav1.OwnerReference{*owner}
}

// terminalConditions returns the Job's Failed and Complete conditions, with long strings truncated.
func terminalConditions(job *batchv1.Job) []batchv1.JobCondition {
	var ends []batchv1.JobCondition
	for _, conditionType := range []batchv1.JobConditionType{batchv1.JobFailed, batchv1.JobComplete} {
		if condition := hasCondition(job, conditionType); condition != nil {
			end := *condition
			end.Reason, end.Message = truncateForCache(end.Reason), truncateForCache(end.Message)
			ends = append(ends, end)
		}
	}
	return ends
}

func truncateForCache(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxCachedString)], "")
}
