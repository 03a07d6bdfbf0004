package controllers

import (
	"reflect"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/job/jobconfig"
	"github.com/messaginginbox/operator/test/support/must"
)

// everySetting has a value for each field of spec.pruning.job.
const everySetting = `{"resources": {"limits": {"memory": "256Mi"}}, "nodeSelector": {"pool": "batch"}, ` +
	`"tolerations": [{"key": "batch", "operator": "Exists"}],
	"serviceAccountName": "jobs", "priorityClassName": "low", "imagePullSecrets": [{"name": "registry"}], ` +
	`"podLabels": {"sidecar.istio.io/inject": "false"}, "podAnnotations": {"owner": "platform"}}`

func TestJobDefaults_ApplyWhenUnset(t *testing.T) {
	defaults := must.Get(ParseJobDefaults(everySetting)).Or(t)
	for i, value := 0, reflect.ValueOf(defaults); i < value.NumField(); i++ {
		if value.Field(i).IsZero() {
			t.Errorf("this test says nothing about %s", value.Type().Field(i).Name)
		}
	}
	image := JobImage{Name: "inbox:1", Defaults: everySetting}
	must.Equal(t, reflect.DeepEqual(image.jobSettings(v1alpha1.JobSpec{}), defaults), true, "all defaults are taken")

	inbox := &v1alpha1.MessagingInbox{}
	for purpose, job := range map[string]*batchv1.Job{
		"prune":   pruningJob(inbox, image, time.Unix(0, 0), jobconfig.ForPrune(inbox, time.Now())),
		"migrate": migrationJob(inbox, image, dbschema.Plan{}),
		"drill":   drillJob(inbox, image, time.Unix(0, 0), "subject", "1"),
	} {
		pod := job.Spec.Template
		if pod.Spec.Tolerations[0].Key != "batch" || pod.Spec.ImagePullSecrets[0].Name != "registry" ||
			pod.Labels["sidecar.istio.io/inject"] != "false" || pod.Labels[LabelManagedBy] != ManagedBy {
			t.Errorf("the pod of %s is %+v", purpose, pod)
		}
	}
}

func TestJobDefaults_SpecTakesPrecedence(t *testing.T) {
	own := must.Get(ParseJobDefaults(`{"resources": {"limits": {"memory": "1Gi"}}, ` +
		`"nodeSelector": {"disk": "ssd"}, "tolerations": [], "serviceAccountName": "own", "priorityClassName": "high",
		"imagePullSecrets": [{"name": "own"}], "podLabels": {"team": "shop"}, "podAnnotations": {"owner": "shop"}}`)).Or(t)
	want := own
	want.PodLabels = map[string]string{"team": "shop", "sidecar.istio.io/inject": "false"}
	if got := (JobImage{Defaults: everySetting}).jobSettings(own); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestJobDefaults_ReportsInvalidValues(t *testing.T) {
	for text, says := range map[string]string{
		`{"toleration": []}`:                   `unknown field "toleration"`,
		`[]`:                                   "must be a JSON object",
		`{} {}`:                                "something follows",
		`{"podLabels": {"team": "a b"}}`:       `podLabels: Invalid value: "a b"`,
		`{"tolerations": [{"value": "shop"}]}`: "tolerations[0]",
	} {
		_, err := ParseJobDefaults(text)
		must.Fail(t, err, says)
	}
}

// Otherwise an unschedulable pod would block the next Job until its deadline, even after a
// toleration was added to the defaults.
func TestJobDefaults_ChangeOutdatesJob(t *testing.T) {
	r := &Reconciler{Image: JobImage{Name: "inbox:1"}}
	sample := newScope(&v1alpha1.MessagingInbox{}, time.Unix(0, 0))
	job := keep(t, drillJob(sample.inbox, r.Image, sample.now, "subject", "1"))
	must.Equal(t, r.isOutdated(sample, job), false, "outdated with the same defaults")
	r.Image.Defaults = everySetting
	must.Equal(t, r.isOutdated(sample, job), true, "outdated with new defaults")
	job = keep(t, drillJob(sample.inbox, r.Image, sample.now, "subject", "1"))
	must.Equal(t, r.isOutdated(sample, job), false, "outdated once it has them")
}
