//go:build integration && extended

package environment

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
)

// Cleanup deletes the CRD, and with it every MessagingInbox of the cluster.
func TestUp_RefusesClusterWithCRD(t *testing.T) {
	server, config, err := apiserver.Start()
	must.Succeed(t, err)
	must.Cleanup(t, server.Stop)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must.Succeed(t, os.WriteFile(kubeconfig, server.KubeConfig, 0o600))
	t.Setenv("KUBECONFIG", kubeconfig)
	t.Setenv(contextVariable, "envtest")
	t.Setenv("PATH", os.Getenv("KUBEBUILDER_ASSETS")+":"+os.Getenv("PATH"))

	must.Get(Up(t.Context(), "in-use", io.Discard)).Fails(t, "already has the operator's CRD")
	kube := must.Get(apiserver.Client(config, v1alpha1.AddToScheme)).Or(t)
	must.Succeed(t, kube.List(t.Context(), &v1alpha1.MessagingInboxList{})) // fails without the CRD
}
