package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

// mountSecrets writes a Job's volume to a directory, as the kubelet does. It returns the Job's
// connections and the paths of the files.
func mountSecrets(t *testing.T, job *batchv1.Job, secrets map[string]string) (runconfig.Connections, string) {
	t.Helper()
	dir, pod := t.TempDir(), job.Spec.Template.Spec
	var paths []string
	for _, source := range pod.Volumes[0].Projected.Sources {
		for _, item := range source.Secret.Items {
			if value, found := secrets[source.Secret.Name+"/"+item.Key]; found {
				file := filepath.Join(dir, item.Path)
				must.Succeed(t, os.MkdirAll(filepath.Dir(file), 0o700))
				must.Succeed(t, os.WriteFile(file, []byte(value), 0o600))
				paths = append(paths, item.Path)
			}
		}
	}
	return must.Get(runconfig.FromArgs(pod.Containers[0].Args)).Or(t).Connections(dir, nil), strings.Join(paths, " ")
}

func TestTemplate_MountsOnlySecretsOfRole(t *testing.T) {
	inbox := testInbox()
	must.Succeed(t, yaml.UnmarshalStrict([]byte(`{
		database: {secretRef: {name: app}, host: pg, name: shop, caSecretRef: {name: ca}, pruningSecretRef: {name: pruner},
			migrationSecretRef: {name: owner}, handlerSecretRefs: [{name: app, key: handler}]},
		transports: [{name: outbox, type: doctrine},
			{name: failed, type: redis, queue: {secretRef: {name: redis}, caSecretRef: {name: ca}}}]}`), &inbox.Spec))
	ca := string(certificates.New(t).PEM)
	secrets := map[string]string{
		"app/DATABASE_URL": "postgresql://app@pg/shop", "app/handler": "postgresql://handler@pg/shop", "app/APP_SECRET": "x",
		"pruner/user": "pruner", "owner/user": "owner", "redis/url": "rediss://redis",
		"ca/ca.crt": strings.Repeat(ca, 165<<10/len(ca)+1), "ca/ca.key": "x",
	}
	queues := runconfig.Queues(&inbox.Spec)
	config := runconfig.Config{Version: runconfig.Version, Prune: &runconfig.Prune{Queues: queues}}
	prune, files := mountSecrets(t, Template{}.Prune(inbox, config), secrets)
	must.Equal(t, files, "app/DATABASE_URL ca/ca.crt pruner/user redis/url")
	must.Equal(t, must.Get(prune.Database()).Or(t).String(), "pg:5432/shop as pruner")
	must.Equal(t, must.Get(prune.Target(queues[0], "")).Or(t).Server(), "pg:5432/shop as app")
	must.Equal(t, must.Get(prune.Target(queues[1], "")).Or(t).CA.Pool().Equal(tlscert.ParseCABundle([]byte(ca)).Pool()), true)

	migrate, files := mountSecrets(t, Template{}.Migrate(inbox, runconfig.Contract(&inbox.Spec), dbschema.Plan{}), secrets)
	must.Equal(t, files, "ca/ca.crt owner/user")
	must.Equal(t, must.Get(migrate.Database()).Or(t).User(), "owner")

	empty, _ := mountSecrets(t, Template{}.Prune(inbox, config), nil)
	must.Get(empty.Target(queues[1], "")).Fails(t, `Secret redis: it does not exist, or lacks the key "url"`)
}

var emptyRun = runconfig.Config{Version: runconfig.Version, Prune: &runconfig.Prune{}}

func testInbox() *v1alpha1.MessagingInbox {
	return &v1alpha1.MessagingInbox{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders", UID: "0a1b2c3d-4e5f"}}
}

func parseJobSpec(t *testing.T, text string) (spec v1alpha1.JobSpec) {
	t.Helper()
	must.Succeed(t, yaml.UnmarshalStrict([]byte(text), &spec))
	return spec
}

// everySetting has a value for each field of spec.job.
const everySetting = `{resources: {limits: {memory: 256Mi}}, nodeSelector: {pool: batch}, tolerations: [{key: batch}],
  nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: spot}]}]}},
  serviceAccountName: jobs, imagePullSecrets: [{name: registry}],
  podLabels: {mesh: disabled}, podAnnotations: {owner: platform}}`

func TestTemplate_AppliesToAllJobs(t *testing.T) {
	inbox := testInbox()
	template := Template{Network: runconfig.Network{AllowedHosts: []string{"*.svc"}}, Defaults: parseJobSpec(t, everySetting)}
	template.PriorityClassName = "low"
	for _, job := range []*batchv1.Job{
		template.Prune(inbox, emptyRun),
		template.Migrate(inbox, runconfig.Contract(&inbox.Spec), dbschema.Plan{}),
	} {
		pod := job.Spec.Template
		config := must.Get(runconfig.FromArgs(pod.Spec.Containers[0].Args)).Or(t)
		must.EqualList(t, config.Network.AllowedHosts, template.Network.AllowedHosts)
		must.Equal(t, config.ConnectWait.Duration, connectWait)
		must.Equal(t, pod.Spec.Tolerations[0].Key, "batch")
		must.Equal(t, pod.Spec.ImagePullSecrets[0].Name, "registry")
		must.Equal(t, pod.Spec.PriorityClassName, "low")
		must.Equal(t, pod.Labels["mesh"], "disabled")
		must.Equal(t, pod.Labels[LabelManagedBy], ManagedBy)
	}
}

func TestTemplate_EverySettingReachesPod(t *testing.T) {
	plain := Template{}.Prune(testInbox(), emptyRun).Spec.Template
	for field, value := range reflect.ValueOf(parseJobSpec(t, everySetting)).Fields() {
		must.Equal(t, value.IsZero(), false, field.Name, "is missing from everySetting")
		inbox := testInbox()
		reflect.ValueOf(&inbox.Spec.Job).Elem().FieldByIndex(field.Index).Set(value)
		declared := Template{}.Prune(inbox, emptyRun).Spec.Template
		must.Equal(t, reflect.DeepEqual(declared, plain), false, field.Name, "is ignored")
		inherited := Template{Defaults: inbox.Spec.Job}.Prune(testInbox(), emptyRun).Spec.Template
		must.Equal(t, reflect.DeepEqual(inherited, declared), true, field.Name, "has the same effect as a default")
	}
}

func TestTemplate_CopiesNodeAffinity(t *testing.T) {
	const settings = `{nodeAffinity: {
  requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: spot, operator: DoesNotExist}]}]},
  preferredDuringSchedulingIgnoredDuringExecution: [{weight: 7, preference: {matchExpressions: [{key: batch, operator: Exists}]}}]}}`
	want := &corev1.Affinity{}
	must.Succeed(t, yaml.UnmarshalStrict([]byte(settings), want))
	inbox := testInbox()
	inbox.Spec.Job = parseJobSpec(t, settings)
	must.Equal(t, Template{}.Prune(inbox, emptyRun).Spec.Template.Spec.Affinity.String(), want.String())
}

func TestTemplate_LabelsJobAndPod(t *testing.T) {
	defaults := labels.Set{
		"app.kubernetes.io/managed-by": "messaging-inbox-operator",
		"app.kubernetes.io/name":       "messaging-inbox-operator",
		"messaginginbox.dev/inbox":     "orders",
		"messaginginbox.dev/inbox-uid": "0a1b2c3d-4e5f",
		"messaginginbox.dev/purpose":   "prune",
	}
	for podLabels, changed := range map[string]labels.Set{
		"{}":                                   nil,
		"{cost-center: shop}":                  {"cost-center": "shop"},
		"{app.kubernetes.io/name: shop}":       {"app.kubernetes.io/name": "shop"},
		"{app.kubernetes.io/managed-by: Helm}": nil,
		"{messaginginbox.dev/inbox: other}":    nil,
	} {
		inbox := testInbox()
		inbox.Spec.Job = parseJobSpec(t, "podLabels: "+podLabels)
		job := Template{}.Prune(inbox, emptyRun)
		want := labels.Merge(defaults, changed).String()
		must.Equal(t, labels.Set(job.Labels).String(), want, "Job with", podLabels)
		must.Equal(t, labels.Set(job.Spec.Template.Labels).String(), want, "pod with", podLabels)
	}
}

func TestTemplate_ShortensNameLabel(t *testing.T) {
	start := strings.Repeat("a", 61)
	for end, want := range map[string]string{"bc": "bc", "bcd": "bc", "b.c": "b", "--b": ""} {
		inbox := testInbox()
		inbox.Name = start + end
		must.Equal(t, Template{}.Prune(inbox, emptyRun).Labels["messaginginbox.dev/inbox"], start+want)
	}
}

func TestTemplate_SetsGroupButNoUser(t *testing.T) {
	pod := Template{}.Prune(testInbox(), emptyRun).Spec.Template.Spec
	must.Contain(t, string(must.Get(yaml.Marshal(pod.Containers[0])).Or(t)), "runAsGroup: 65532")
	must.Equal(t, strings.Count(string(must.Get(yaml.Marshal(pod)).Or(t)), "runAsUser"), 0, "runAsUser fields")
}

func TestTemplate_SpecOverridesDefaults(t *testing.T) {
	template := Template{Defaults: parseJobSpec(t, everySetting)}
	for field, value := range reflect.ValueOf(template.withDefaults(v1alpha1.JobSpec{})).Fields() {
		must.Equal(t, value.IsZero(), field.Name == "Resources", field.Name, "has no default")
	}
	declared := parseJobSpec(t, `{resources: {limits: {memory: 1Gi}}, nodeSelector: {disk: ssd}, tolerations: [],
  nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1}]},
  serviceAccountName: own, imagePullSecrets: [{name: own}],
  podLabels: {team: shop}, podAnnotations: {owner: shop}}`)
	want := declared
	want.PodLabels = map[string]string{"team": "shop", "mesh": "disabled"}
	if got := template.withDefaults(declared); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTemplate_LockedIgnoresPrivilegedSettings(t *testing.T) {
	got := Template{Locked: true}.withDefaults(parseJobSpec(t, everySetting))
	for field, value := range reflect.ValueOf(got).Fields() {
		must.Equal(t, !value.IsZero(), field.Name == "Resources" || field.Name == "ImagePullSecrets", field.Name, "applies")
	}
}

func TestTemplate_SpecCannotDisableAppArmor(t *testing.T) {
	inbox := testInbox()
	inbox.Spec.Job = parseJobSpec(t, "{podAnnotations: {container.apparmor.security.beta.kubernetes.io/inbox: unconfined}}")
	must.Equal(t, len(Template{}.Prune(inbox, emptyRun).Spec.Template.Annotations), 0)
}

func TestTemplate_MergesResourcesByKey(t *testing.T) {
	template := Template{Defaults: parseJobSpec(t, everySetting)}
	for declared, want := range map[string]string{
		"{}":                                       "cpu 10m to 1, memory 32Mi to 256Mi",
		"{resources: {limits: {cpu: 200m}}}":       "cpu 10m to 200m, memory 32Mi to 256Mi",
		"{resources: {limits: {memory: 30Mi}}}":    "cpu 10m to 1, memory 30Mi to 30Mi",
		"{resources: {requests: {memory: 512Mi}}}": "cpu 10m to 1, memory 512Mi to 512Mi",
	} {
		inbox := testInbox()
		inbox.Spec.Job = parseJobSpec(t, declared)
		got := template.Prune(inbox, emptyRun).Spec.Template.Spec.Containers[0].Resources
		must.Equal(t, fmt.Sprintf("cpu %s to %s, memory %s to %s",
			got.Requests.Cpu(), got.Limits.Cpu(), got.Requests.Memory(), got.Limits.Memory()), want, declared)
	}
}

func TestTemplate_Outdated(t *testing.T) {
	inbox, template := testInbox(), Template{Image: "inbox:1"}
	job := template.Prune(inbox, emptyRun)
	job.Spec.Template.Spec.Containers[0].Image = "mirror.example/inbox:1"
	must.Equal(t, template.Outdated(inbox, job), false, "image rewritten by a webhook")
	must.Equal(t, Template{Image: "inbox:2"}.Outdated(inbox, job), true, "new image")
	must.Equal(t, Template{Image: "inbox:1", Defaults: parseJobSpec(t, everySetting)}.Outdated(inbox, job), true, "new defaults")
	inbox.Generation++
	must.Equal(t, template.Outdated(inbox, job), true, "new spec")
}

func TestTemplate_SetsGoMemoryLimit(t *testing.T) {
	for settings, want := range map[string]string{
		"{}":                                   "107374180",
		"{resources: {limits: {memory: 1Gi}}}": "858993456",
	} {
		job, got := Template{Defaults: parseJobSpec(t, settings)}.Prune(testInbox(), emptyRun), ""
		for _, variable := range job.Spec.Template.Spec.Containers[0].Env {
			if variable.Name == "GOMEMLIMIT" {
				got = variable.Value
			}
		}
		must.Equal(t, got, want, settings)
	}
}

func TestJobName_IsValidLabel(t *testing.T) {
	inbox := testInbox()
	must.Equal(t, jobName(inbox, Prune, 7), "orders-prune-0a1b2c-7")
	inbox.Name = strings.Repeat("a.", 126) + "a"
	must.EqualList(t, validation.IsDNS1123Label(jobName(inbox, Prune, 1234567)), nil)
}

func TestTrim_BoundsForeignJobs(t *testing.T) {
	long := strings.Repeat("a", 200_000)
	job := Template{Image: long}.Prune(testInbox(), emptyRun)
	job.Annotations["note"] = long
	job.OwnerReferences[0].Name, job.Finalizers = long, []string{long}
	job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, Message: long}}
	if trimmed := Trim(job); trimmed.Size() > 1<<10 || !Finished(trimmed) {
		t.Errorf("size = %d, conditions = %v", trimmed.Size(), len(trimmed.Status.Conditions))
	}
}
