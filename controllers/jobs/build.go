// Package jobs builds and tracks the pruning and migration Jobs of a MessagingInbox.
//
// Pruning Jobs are numbered consecutively, and a Job's name contains its number. So the API server
// prevents overlapping runs, and the names in the status tell which results are recorded, without
// comparing clocks.
package jobs

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// Purpose is the kind of a Job.
type Purpose string

// The purposes appear in the names and labels of Jobs.
const (
	Prune   Purpose = "prune"
	Migrate Purpose = "migrate"
)

// Labels and annotations of the Jobs.
const (
	// LabelManagedBy marks the objects that the operator created.
	LabelManagedBy = "app.kubernetes.io/managed-by"
	// ManagedBy is the value of LabelManagedBy.
	ManagedBy = "messaging-inbox-operator"
	// labelInbox holds the resource's UID, because its name can be too long for a label value.
	labelInbox   = "messaginginbox.dev/inbox-uid"
	labelPurpose = "messaginginbox.dev/purpose"
	// labelInboxName is for kubectl logs -l. It holds the resource's name, which may be truncated.
	labelInboxName = "messaginginbox.dev/inbox"
	// labelAppName is required by many admission policies. podLabels can replace it.
	labelAppName = "app.kubernetes.io/name"
	// annotationGeneration holds the resource's generation at the time the Job was created.
	annotationGeneration = "messaginginbox.dev/generation"
	// annotationTemplate holds a digest of the Template. Pod specs cannot be compared instead,
	// because webhooks may rewrite them.
	annotationTemplate = "messaginginbox.dev/template"
	// annotationRequest holds the id of the request that started the Job. It prevents a second Job if
	// the status lacks the request.
	annotationRequest = "messaginginbox.dev/request-id"
)

const (
	// ContainerName is the name of the main container of every Job.
	ContainerName = "inbox"
	// MigrationTTL is how long a finished migration Job is kept.
	MigrationTTL = 10 * time.Minute
	// maxLabelLength is the limit of a label value, in bytes.
	maxLabelLength = 63
	// backoffLimit is the number of pod retries after an error, such as a database restart.
	backoffLimit = 2
	// connectWait is how long a pod retries its first connection, for example while a mesh proxy starts.
	connectWait = 30 * time.Second
	// deadlineSlack extends a Job's deadline for scheduling, image pulls and retry delays.
	deadlineSlack = 10 * time.Minute
	// imageGroup is the image's group ID, repeated for admission policies. It is set on the container,
	// because a runtime may refuse a pod that has a group but no user, and OpenShift assigns the user.
	imageGroup = 65532
)

// Template holds the settings that Jobs inherit from the manager.
type Template struct {
	Image      string
	PullPolicy corev1.PullPolicy
	// Network is the manager's egress policy.
	Network runconfig.Network
	// Defaults applies to the fields that spec.job does not set.
	Defaults v1alpha1.JobSpec
	// PriorityClassName is not in spec.job, because a tenant could use it to evict other pods.
	PriorityClassName string
	// Locked ignores spec.job, except for its resources and pull Secrets. The other fields let
	// a tenant borrow a ServiceAccount, use reserved nodes, join a Service or configure a sidecar.
	Locked bool
}

// Prune builds a pruning Job. Tracker.Start names it.
func (t Template) Prune(inbox *v1alpha1.MessagingInbox, config runconfig.Config) *batchv1.Job {
	return t.newJob(inbox, Prune, config, config.Prune.MaxDuration.Duration*(backoffLimit+1)+deadlineSlack)
}

// SetRequestID records on a Job which request started it.
func SetRequestID(job *batchv1.Job, id string) { job.Annotations[annotationRequest] = id }

// HasRequestID reports whether the request with this id started the Job.
func HasRequestID(job *batchv1.Job, id string) bool {
	return id != "" && job.Annotations[annotationRequest] == id
}

// Migrate builds the Job that applies a plan. Its name derives from the plan's digest.
func (t Template) Migrate(inbox *v1alpha1.MessagingInbox, table dbschema.Contract, plan dbschema.Plan) *batchv1.Job {
	config := runconfig.ForMigrate(table, plan)
	job := t.newJob(inbox, Migrate, config, config.Migrate.BuildTimeout.Duration)
	job.Name = jobName(inbox, Migrate, strings.TrimPrefix(plan.Digest(), "sha256:")[:10])
	job.Spec.TTLSecondsAfterFinished = new(int32(MigrationTTL / time.Second))
	return job
}

// Outdated reports whether the spec or the template changed since the Job was built.
func (t Template) Outdated(inbox *v1alpha1.MessagingInbox, job *batchv1.Job) bool {
	return SpecChanged(inbox, job) || job.Annotations[annotationTemplate] != t.digest()
}

// SpecChanged reports whether the spec changed since the Job was built.
func SpecChanged(inbox *v1alpha1.MessagingInbox, job *batchv1.Job) bool {
	return job.Annotations[annotationGeneration] != strconv.FormatInt(inbox.Generation, 10)
}

func (t Template) digest() string {
	encoded, _ := json.Marshal(t) // Template has no field that can fail to encode.
	return fmt.Sprintf("%.8x", sha256.Sum256(encoded))
}

func (t Template) newJob(
	inbox *v1alpha1.MessagingInbox, purpose Purpose, config runconfig.Config, deadline time.Duration,
) *batchv1.Job {
	owner := metav1.NewControllerRef(inbox, v1alpha1.GroupVersion.WithKind(v1alpha1.Kind))
	owner.BlockOwnerDeletion = nil // would require permission on the resource's finalizers
	settings := t.withDefaults(inbox.Spec.Job)
	config.Database = &inbox.Spec.Database
	config.Network = t.Network
	config.ReportFile = corev1.TerminationMessagePathDefault
	config.ConnectWait.Duration = connectWait
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: inbox.Namespace,
			Labels:    jobLabels(inbox, purpose, settings.PodLabels),
			Annotations: map[string]string{
				annotationGeneration: strconv.FormatInt(inbox.Generation, 10),
				annotationTemplate:   t.digest(),
			},
			OwnerReferences: []metav1.OwnerReference{*owner},
		},
		Spec: batchv1.JobSpec{
			BackoffLimit:          new(int32(backoffLimit)),
			ActiveDeadlineSeconds: new(int64(deadline / time.Second)),
			PodFailurePolicy:      podFailurePolicy(),
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{
					Labels:      jobLabels(inbox, purpose, settings.PodLabels),
					Annotations: settings.PodAnnotations,
				},
				Spec: t.podSpec(settings, config),
			},
		},
	}
}

// jobLabels returns the labels of both a Job and its pod, because admission policies check both.
func jobLabels(inbox *v1alpha1.MessagingInbox, purpose Purpose, podLabels map[string]string) map[string]string {
	all := map[string]string{labelAppName: ManagedBy}
	maps.Copy(all, podLabels)
	maps.Copy(all, selectorLabels(inbox, purpose))
	name := inbox.Name[:min(len(inbox.Name), maxLabelLength)]
	all[labelInboxName] = strings.TrimRight(name, "-.") // a value must end in a letter or digit
	return all
}

// selectorLabels returns the labels by which a resource's Jobs are listed. Do not add a label:
// Jobs that an earlier version created lack it, and would no longer be listed.
func selectorLabels(inbox *v1alpha1.MessagingInbox, purpose Purpose) map[string]string {
	return map[string]string{LabelManagedBy: ManagedBy, labelInbox: string(inbox.UID), labelPurpose: string(purpose)}
}

// jobName returns a name that fits in a label value. The start of the UID distinguishes truncated
// names, and a recreated resource from its predecessor.
func jobName(inbox *v1alpha1.MessagingInbox, purpose Purpose, suffix any) string {
	tail := fmt.Sprintf("-%s-%.6s-%v", purpose, inbox.UID, suffix)
	name := strings.ReplaceAll(inbox.Name, ".", "-")
	return name[:min(len(name), maxLabelLength-len(tail))] + tail
}

// appArmorAnnotation can turn AppArmor off, which the restricted Pod Security Standard forbids.
const appArmorAnnotation = "container.apparmor.security.beta.kubernetes.io/" + ContainerName

// withDefaults fills unset fields from the operator's defaults. Labels and annotations are merged,
// because a policy may require them on every pod.
func (t Template) withDefaults(declared v1alpha1.JobSpec) v1alpha1.JobSpec {
	settings := t.Defaults
	settings.Resources = declared.Resources // podSpec merges them with the defaults
	if declared.ImagePullSecrets != nil {
		settings.ImagePullSecrets = declared.ImagePullSecrets
	}
	if t.Locked {
		return settings
	}
	settings.ServiceAccountName = cmp.Or(declared.ServiceAccountName, settings.ServiceAccountName)
	if declared.NodeSelector != nil {
		settings.NodeSelector = declared.NodeSelector
	}
	if declared.NodeAffinity != nil {
		settings.NodeAffinity = declared.NodeAffinity
	}
	if declared.Tolerations != nil {
		settings.Tolerations = declared.Tolerations
	}
	settings.PodLabels = labels.Merge(settings.PodLabels, declared.PodLabels)
	annotations := maps.Clone(declared.PodAnnotations)
	delete(annotations, appArmorAnnotation)
	settings.PodAnnotations = labels.Merge(settings.PodAnnotations, annotations)
	return settings
}

// podFailurePolicy fails the Job without a retry if a pod exits with runner.ExitRefused, because a
// retry would have the same result. Evictions deliberately count as failures: the Job's status then
// shows that an earlier pod may have deleted records, even after that pod is gone.
func podFailurePolicy() *batchv1.PodFailurePolicy {
	return &batchv1.PodFailurePolicy{Rules: []batchv1.PodFailurePolicyRule{
		{
			Action: batchv1.PodFailurePolicyActionFailJob,
			OnExitCodes: &batchv1.PodFailurePolicyOnExitCodesRequirement{
				ContainerName: new(ContainerName),
				Operator:      batchv1.PodFailurePolicyOnExitCodesOpIn,
				Values:        []int32{runner.ExitRefused},
			},
		},
	}}
}

// affinity returns the pod's affinity, or nil if nodes is nil.
func affinity(nodes *v1alpha1.NodeAffinity) *corev1.Affinity {
	if nodes == nil {
		return nil
	}
	converted := &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: nodes.Required}
	for _, term := range nodes.Preferred {
		converted.PreferredDuringSchedulingIgnoredDuringExecution = append(
			converted.PreferredDuringSchedulingIgnoredDuringExecution, corev1.PreferredSchedulingTerm(term))
	}
	return &corev1.Affinity{NodeAffinity: converted}
}

// podSpec builds a pod spec that always satisfies the restricted Pod Security Standard.
func (t Template) podSpec(spec v1alpha1.JobSpec, config runconfig.Config) corev1.PodSpec {
	resources := jobResources(t.Defaults.Resources, spec.Resources)
	return corev1.PodSpec{
		RestartPolicy:                corev1.RestartPolicyNever,
		AutomountServiceAccountToken: new(false),
		EnableServiceLinks:           new(false),
		ServiceAccountName:           spec.ServiceAccountName,
		NodeSelector:                 spec.NodeSelector,
		Affinity:                     affinity(spec.NodeAffinity),
		Tolerations:                  spec.Tolerations,
		PriorityClassName:            t.PriorityClassName,
		ImagePullSecrets:             spec.ImagePullSecrets,
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot:   new(true),
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Volumes: []corev1.Volume{secretsVolume(config)},
		Containers: []corev1.Container{{
			Name:            ContainerName,
			Image:           t.Image,
			ImagePullPolicy: t.PullPolicy,
			Args:            config.Args(),
			Resources:       resources,
			Env:             memoryEnv(resources),
			VolumeMounts:    []corev1.VolumeMount{{Name: secretsVolumeName, MountPath: runconfig.SecretsDir, ReadOnly: true}},
			SecurityContext: &corev1.SecurityContext{
				RunAsGroup:               new(int64(imageGroup)),
				AllowPrivilegeEscalation: new(false),
				ReadOnlyRootFilesystem:   new(true),
				Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			},
		}},
	}
}

const secretsVolumeName = "secrets"

// secretsVolume mounts the Secret keys that the run may read. They are files because a CA bundle can
// exceed the size limit of an environment variable. They are optional because the list covers every
// supported Secret format, and a given Secret has only some of the keys.
func secretsVolume(config runconfig.Config) corev1.Volume {
	keys := config.SecretKeys()
	projected := &corev1.ProjectedVolumeSource{}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		secret := &corev1.SecretProjection{LocalObjectReference: corev1.LocalObjectReference{Name: name}, Optional: new(true)}
		for _, key := range keys[name] {
			secret.Items = append(secret.Items, corev1.KeyToPath{Key: key, Path: name + "/" + key})
		}
		projected.Sources = append(projected.Sources, corev1.VolumeProjection{Secret: secret})
	}
	return corev1.Volume{Name: secretsVolumeName, VolumeSource: corev1.VolumeSource{Projected: projected}}
}

// jobResources merges the layers key by key into the built-in values. A ResourceQuota rejects a pod
// that lacks a value it counts, so there is a request and a limit for both CPU and memory. An
// inherited value is adjusted if it would put a request above its limit.
func jobResources(layers ...*v1alpha1.ContainerResources) corev1.ResourceRequirements {
	requests := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m"), corev1.ResourceMemory: resource.MustParse("32Mi")}
	limits := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: resource.MustParse("128Mi")}
	for _, layer := range layers {
		if layer == nil {
			continue
		}
		for name, request := range layer.Requests {
			if limit, found := limits[name]; found && limit.Cmp(request.Quantity) < 0 {
				limits[name] = request.Quantity
			}
		}
		for name, limit := range layer.Limits {
			limits[name] = limit.Quantity
			if request := requests[name]; limit.Cmp(request) < 0 {
				requests[name] = limit.Quantity
			}
		}
		for name, request := range layer.Requests {
			requests[name] = request.Quantity
		}
	}
	return corev1.ResourceRequirements{Requests: requests, Limits: limits}
}

// memoryEnv sets GOMEMLIMIT to 80% of the memory limit, so that an allocation peak triggers garbage
// collection instead of an OOM kill. The rest is for memory that the Go runtime does not track.
func memoryEnv(resources corev1.ResourceRequirements) []corev1.EnvVar {
	limit := resources.Limits.Memory()
	return []corev1.EnvVar{{Name: "GOMEMLIMIT", Value: strconv.FormatInt(limit.Value()/5*4, 10)}}
}
