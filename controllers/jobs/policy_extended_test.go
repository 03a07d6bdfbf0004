//go:build integration && extended

package jobs

import (
	"os"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestAdmissionPolicy_AllowsOnlySecretsVolume(t *testing.T) {
	kube := must.Get(apiserver.Client(apiserver.RunWith(t), scheme.AddToScheme)).Or(t)
	var (
		policy  admissionv1.ValidatingAdmissionPolicy
		binding admissionv1.ValidatingAdmissionPolicyBinding
	)
	content := must.Get(os.ReadFile("../../config/components/job-admission/policy.yaml")).Or(t)
	first, second, _ := strings.Cut(string(content), "\n---\n")
	must.Succeed(t, yaml.Unmarshal([]byte(first), &policy))
	must.Succeed(t, yaml.Unmarshal([]byte(second), &binding))
	policy.Spec.MatchConditions = nil // apply it to the test's user
	must.Succeed(t, kube.Create(t.Context(), &policy))
	must.Succeed(t, kube.Create(t.Context(), &binding))

	inbox := testInbox()
	inbox.Namespace, inbox.Spec.Database.SecretRef.Name = "default", "database"
	create := func(change func(*corev1.PodSpec)) error {
		job := Template{Image: "messaging-inbox-operator:dev"}.Migrate(inbox, runconfig.Contract(&inbox.Spec), dbschema.Plan{})
		change(&job.Spec.Template.Spec)
		return kube.Create(t.Context(), job, client.DryRunAll)
	}
	for name, change := range map[string]func(*corev1.PodSpec){
		"whole Secret": func(pod *corev1.PodSpec) { pod.Volumes[0].Projected.Sources[0].Secret.Items = nil },
		"other path":   func(pod *corev1.PodSpec) { pod.Containers[0].VolumeMounts[0].MountPath = "/inbox" },
		"host path": func(pod *corev1.PodSpec) {
			pod.Volumes[0].VolumeSource = corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/"}}
		},
		"token": func(pod *corev1.PodSpec) {
			token := &corev1.ServiceAccountTokenProjection{Path: "token"}
			pod.Volumes[0].Projected.Sources[0] = corev1.VolumeProjection{ServiceAccountToken: token}
		},
	} {
		wait.Until(t, name+" is denied", func() bool { return create(change) != nil })
		must.Fail(t, create(change), "only named keys of Secrets")
	}
	must.Succeed(t, create(func(*corev1.PodSpec) {}))
}
