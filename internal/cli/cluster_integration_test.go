//go:build integration

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
)

// apiServer is the API server that all tests share. It starts on first use.
var apiServer struct {
	once        sync.Once
	environment *envtest.Environment
	kubeconfig  string
	kube        client.Client
	err         error
}

func startAPIServer() {
	s := &apiServer
	environment, config, err := apiserver.Start()
	if err != nil {
		s.err = err
		return
	}
	s.environment = environment
	directory, err := os.MkdirTemp("", "inbox-cli")
	if err != nil {
		s.err = err
		return
	}
	s.kubeconfig = filepath.Join(directory, "kubeconfig")
	if s.err = os.WriteFile(s.kubeconfig, s.environment.KubeConfig, 0o600); s.err != nil {
		return
	}
	s.kube, s.err = apiserver.Client(config, clientgoscheme.AddToScheme, v1alpha1.AddToScheme)
}

func stopAPIServer() {
	if apiServer.environment == nil {
		return
	}
	if err := apiServer.environment.Stop(); err != nil {
		fmt.Fprintln(os.Stderr, "stopping the API server:", err)
	}
	if apiServer.kubeconfig != "" {
		_ = os.RemoveAll(filepath.Dir(apiServer.kubeconfig)) // Best effort; the directory is temporary.
	}
}

// kubeClient returns a client for the shared API server.
func kubeClient(t *testing.T) client.Client {
	t.Helper()
	apiServer.once.Do(startAPIServer)
	if apiServer.err != nil {
		t.Fatal(apiServer.err)
	}
	return apiServer.kube
}

var namespaceNumber atomic.Int64

func newNamespace(t *testing.T) string {
	t.Helper()
	name := fmt.Sprintf("plugin-%d", namespaceNumber.Add(1))
	put(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	return name
}

func put(t *testing.T, object client.Object) {
	t.Helper()
	must.Succeed(t, kubeClient(t).Create(t.Context(), object))
}

// createInbox creates a MessagingInbox.
func createInbox(t *testing.T, namespace, name string) *v1alpha1.MessagingInbox {
	t.Helper()
	document := "apiVersion: messaginginbox.dev/v1alpha1\nkind: MessagingInbox\nmetadata: {name: " + name +
		", namespace: " + namespace + "}\nspec:\n  retention: {applicationPeriod: 7d}\n" +
		"  database: {secretRef: {name: database}}\n  discardsFailedMessages: true\n  transports: [{name: " +
		"orders, type: amqp}]\n"
	inboxes := must.Get(manifest.Parse("test", []byte(document))).Or(t)
	put(t, inboxes[0])
	return inboxes[0]
}

// setStatus writes the status of a healthy resource, overridden by the changed conditions.
func setStatus(t *testing.T, inbox *v1alpha1.MessagingInbox, changed ...metav1.Condition) {
	t.Helper()
	good := []metav1.Condition{
		{
			Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSucceeded,
			Message: "The inbox is ready.",
		},
		{
			Type: v1alpha1.ConditionRetentionSafe, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSucceeded,
			Message: "The retention covers the window.",
		},
		{
			Type: v1alpha1.ConditionDatabaseReachable, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSucceeded,
			Message: "Connected.",
		},
		{
			Type: v1alpha1.ConditionSchemaReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSucceeded,
			Message: "The table is up to date.",
		},
	}
	for _, other := range changed {
		for i := range good {
			if good[i].Type == other.Type {
				good[i] = other
			}
		}
	}
	for i := range good {
		good[i].ObservedGeneration, good[i].LastTransitionTime = inbox.Generation, metav1.Now()
	}
	inbox.Status.ObservedGeneration, inbox.Status.Conditions = inbox.Generation, good
	inbox.Status.Retention = &v1alpha1.RetentionStatus{
		ApplicationPeriod: v1alpha1.NewCompactDuration(7 * 24 * time.Hour),
		Required:          &v1alpha1.CompactDuration{Duration: 29 * time.Hour},
	}
	must.Succeed(t, kubeClient(t).Status().Update(t.Context(), inbox))
}

func reread(t *testing.T, inbox *v1alpha1.MessagingInbox) *v1alpha1.MessagingInbox {
	t.Helper()
	newest := &v1alpha1.MessagingInbox{}
	must.Succeed(t, kubeClient(t).Get(t.Context(), client.ObjectKeyFromObject(inbox), newest))
	return newest
}

// plugin returns a command that runs the test binary under the plugin's name.
func plugin(t *testing.T, arguments ...string) *exec.Cmd {
	t.Helper()
	kubeClient(t)
	c := exec.Command(os.Args[0], arguments...) // #nosec G204 -- this test binary
	c.Args[0] = pluginBinary
	c.Env = append(os.Environ(), runAsCommand+"=1", "KUBECONFIG="+apiServer.kubeconfig)
	return c
}

func runPlugin(t *testing.T, arguments ...string) outcome {
	t.Helper()
	return finish(t, plugin(t, arguments...), nil)
}

// must asserts the exit code and that the output contains the given strings.
func (o outcome) must(t *testing.T, code int, wantText ...string) outcome {
	t.Helper()
	if o.code != code {
		t.Fatalf("exit code %d, want %d\n%s%s", o.code, code, o.stdout, o.stderr)
	}
	must.Contain(t, o.stdout+o.stderr, wantText...)
	return o
}
