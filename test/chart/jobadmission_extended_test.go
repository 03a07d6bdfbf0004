//go:build integration && extended

package chart

import (
	"path/filepath"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestJobAdmission_FollowsNamespaceAndImage(t *testing.T) {
	dir := must.Get(filepath.EvalSymlinks(t.TempDir())).Or(t)
	writeKustomization(t, filepath.Join(dir, "platform"), `
resources: [CONFIG/default]
namespace: platform
images:
- {name: messaging-inbox-operator, newName: your.registry/inbox, newTag: v0.1.0}
`)
	writeKustomization(t, filepath.Join(dir, "guarded"), `
resources: [../platform]
components: [CONFIG/components/job-admission, CONFIG/components/high-availability]
namespace: platform
`)
	guarded := objects(t, kustomizeBuild(t, filepath.Join(dir, "guarded")))
	must.Contain(t, guarded["PodDisruptionBudget messaging-inbox-manager"], "namespace: platform")

	config := apiserver.RunWith(t)
	kube := must.Get(apiserver.Client(config, clientgoscheme.AddToScheme)).Or(t)
	for name, object := range guarded {
		if strings.HasPrefix(name, "ValidatingAdmissionPolicy") {
			must.Succeed(t, kube.Create(t.Context(), &unstructured.Unstructured{Object: parseYAML(t, object)}))
		}
	}

	manager := impersonate(t, config, "system:serviceaccount:platform:messaging-inbox-manager")
	var err error
	wait.Until(t, "the policy takes effect", func() bool {
		err = manager.Create(t.Context(), job("busybox"), client.DryRunAll)
		return err != nil
	})
	must.Contain(t, err.Error(), "with the image your.registry/inbox:v0.1.0 and no command")
	prefixed := impersonate(t, config, "system:serviceaccount:platform:acme-messaging-inbox-manager")
	must.Fail(t, prefixed.Create(t.Context(), job("busybox"), client.DryRunAll), "with the image your.registry/inbox:v0.1.0")
	if err := manager.Create(t.Context(), job("your.registry/inbox:v0.1.0"), client.DryRunAll); err != nil {
		t.Errorf("the operator's own Job was denied: %v", err)
	}
	other := impersonate(t, config, "system:serviceaccount:platform:other")
	if err := other.Create(t.Context(), job("busybox"), client.DryRunAll); err != nil {
		t.Errorf("another user's Job was denied: %v", err)
	}
}

// impersonate returns a client with the given user name and full privileges.
func impersonate(t *testing.T, config *rest.Config, name string) client.Client {
	t.Helper()
	copied := rest.CopyConfig(config)
	copied.Impersonate = rest.ImpersonationConfig{UserName: name, Groups: []string{"system:masters"}}
	return must.Get(apiserver.Client(copied, clientgoscheme.AddToScheme)).Or(t)
}

// job returns a Job that the policy admits if the image matches.
func job(image string) *batch.Job {
	yes, no := true, false
	return &batch.Job{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "default", Name: "orders",
			Labels: map[string]string{
				"app.kubernetes.io/managed-by": "messaging-inbox-operator", "messaginginbox.dev/inbox-uid": "1",
			},
			OwnerReferences: []metav1.OwnerReference{
				{APIVersion: "messaginginbox.dev/v1alpha1", Kind: "MessagingInbox", Name: "orders", UID: "1"},
			},
		},
		Spec: batch.JobSpec{Template: core.PodTemplateSpec{Spec: core.PodSpec{
			RestartPolicy: core.RestartPolicyNever, AutomountServiceAccountToken: &no,
			SecurityContext: &core.PodSecurityContext{
				RunAsNonRoot: &yes, SeccompProfile: &core.SeccompProfile{Type: core.SeccompProfileTypeRuntimeDefault},
			},
			Containers: []core.Container{{Name: "inbox", Image: image, SecurityContext: &core.SecurityContext{
				AllowPrivilegeEscalation: &no, ReadOnlyRootFilesystem: &yes,
				Capabilities: &core.Capabilities{Drop: []core.Capability{"ALL"}},
			}}},
		}}},
	}
}
