//go:build integration

package controllers

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/testr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/telemetry/metrics"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// The suite shares one real API server and one real PostgreSQL server. Each test either starts a
// manager for its namespaces or calls Reconcile directly with its own clock.
var (
	apiServer *envtest.Environment
	apiConfig *rest.Config
	kube      client.Client
)

const (
	waitTimeout = 3 * time.Minute // long enough for another reconcile on a busy machine
	slowRecheck = time.Second     // one minute in production
)

func TestMain(m *testing.M) { os.Exit(runSuite(m)) }

func runSuite(m *testing.M) int {
	ctrl.SetLogger(logr.Discard())
	environment, restConfig, err := apiserver.Start()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = environment.Stop() }()
	apiServer, apiConfig = environment, restConfig
	if kube, err = apiserver.Client(restConfig, clientgoscheme.AddToScheme, v1alpha1.AddToScheme); err != nil {
		panic(err)
	}
	// An automatic ANALYZE would change the table statistics at unpredictable times.
	return pgtest.Main(m, pgtest.Options{Settings: map[string]string{"autovacuum": "off"}})
}

// startManager runs the operator for the namespaces of one test, as it runs in a cluster.
func startManager(t *testing.T, namespaces ...string) {
	t.Helper()
	startManagerAs(t, apiConfig, func(*Reconciler) {}, namespaces...)
}

// startManagerAs is like startManager, with the given credentials and a function that adjusts the
// reconciler.
func startManagerAs(t *testing.T, restConfig *rest.Config, change func(*Reconciler), namespaces ...string) {
	t.Helper()
	runManager(t, restConfig, func(*ctrl.Options) {}, change, namespaces...)
}

// runManager runs a manager until the returned function is called or the test ends.
func runManager(
	t *testing.T, restConfig *rest.Config, configure func(*ctrl.Options), change func(*Reconciler),
	namespaces ...string,
) (end func()) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	skipNameValidation, noTimeout := true, time.Duration(-1)
	options := ctrl.Options{
		Scheme:  kube.Scheme(),
		Cache:   CacheOptions(nil, namespaces...),
		Metrics: server.Options{BindAddress: "0"},
		Logger:  logr.Discard(),
		// One process runs a manager for each test, each with a controller of the same name.
		Controller:              config.Controller{SkipNameValidation: &skipNameValidation},
		GracefulShutdownTimeout: &noTimeout,
	}
	configure(&options)
	operator, err := ctrl.NewManager(restConfig, options)
	must.Succeed(t, err)
	reconciler := &Reconciler{
		Client: operator.GetClient(), Live: operator.GetAPIReader(), Events: operator.GetEventRecorder(jobs.ManagedBy),
		JobTemplate: jobs.Template{Image: "localhost/inbox:test"}, Clock: time.Now, Recheck: 5 * time.Minute,
		Egress:      connect.Policy(),
		SlowRecheck: slowRecheck, Gate: postgres.NewGate(postgres.Limits{}, time.Now), Metrics: &metrics.Collector{},
	}
	change(reconciler)
	must.Succeed(t, reconciler.SetupWithManager(ctx, operator, DefaultConcurrency))
	done := make(chan error, 1)
	go func() { done <- operator.Start(ctx) }()
	end = sync.OnceFunc(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(end)
	return end
}

var namespaceNumber atomic.Int64

// newNamespace creates a namespace that enforces the restricted Pod Security Standard.
func newNamespace(t *testing.T) string {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		Name:   fmt.Sprintf("test-%d", namespaceNumber.Add(1)),
		Labels: map[string]string{"pod-security.kubernetes.io/enforce": "restricted"},
	}}
	must.Succeed(t, kube.Create(t.Context(), namespace))
	return namespace.Name
}

// newManagedNamespace creates a namespace and starts a manager for it.
func newManagedNamespace(t *testing.T) string {
	t.Helper()
	namespace := newNamespace(t)
	startManager(t, namespace)
	return namespace
}

// putSecret writes the Secret "database".
func putSecret(t *testing.T, namespace, key, value string) {
	t.Helper()
	putSecretValues(t, namespace, "database", map[string]string{key: value})
}

func putSecretValues(t *testing.T, namespace, name string, values map[string]string) {
	t.Helper()
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, StringData: values}
	err := kube.Create(t.Context(), secret)
	if client.IgnoreAlreadyExists(err) == nil && err != nil {
		err = kube.Update(t.Context(), secret)
	}
	must.Succeed(t, err)
}

// newInbox builds a resource whose retention covers its window. spec holds additional spec fields as
// YAML.
func newInbox(t *testing.T, namespace, spec string) *v1alpha1.MessagingInbox {
	t.Helper()
	if !strings.Contains(spec, "transports:") {
		spec += "\n  transports: [{name: orders, type: amqp}]"
	}
	spec += "\n  discardsFailedMessages: true" // applies to transports without a failure transport
	if !strings.Contains(spec, "database:") {
		spec += "\n  database: {secretRef: {name: database}}"
	}
	document := manifests.WithDefaultRetention("apiVersion: messaginginbox.dev/v1alpha1\nkind: MessagingInbox\n" +
		"metadata: {name: orders, namespace: " + namespace + "}\nspec:\n  " + spec)
	return must.Get(manifest.Parse("test", []byte(document))).Or(t)[0]
}

func apply(t *testing.T, object client.Object) {
	t.Helper()
	must.Succeed(t, createDespiteTimeout(t.Context(), kube, object))
}

// createDespiteTimeout creates the object. The API server may store an object although the request
// times out, so a retry that finds the object reads it instead of failing.
func createDespiteTimeout(ctx context.Context, c client.Client, object client.Object) error {
	timedOut := false
	return retryOnTimeout(func() error {
		err := c.Create(ctx, object)
		if timedOut && apierrors.IsAlreadyExists(err) {
			return c.Get(ctx, client.ObjectKeyFromObject(object), object)
		}
		timedOut = apierrors.IsTimeout(err)
		return err
	})
}

// maxAttempts limits the calls of retryOnTimeout. The API server times out after about 30 seconds.
const maxAttempts = 4

// retryOnTimeout retries when the API server times out validating a large resource on a busy machine.
// A request that timed out may have taken effect, so try must be idempotent.
func retryOnTimeout(try func() error) (err error) {
	for range maxAttempts {
		if err = try(); !apierrors.IsTimeout(err) {
			break
		}
	}
	return err
}

// createManaged creates a managed namespace with a Secret for the database URL and the resource "orders".
func createManaged(t *testing.T, url, spec string) *v1alpha1.MessagingInbox {
	t.Helper()
	namespace := newManagedNamespace(t)
	putSecret(t, namespace, "url", url)
	inbox := newInbox(t, namespace, spec)
	apply(t, inbox)
	return inbox
}

// change edits the newest version of the resource.
func change(t *testing.T, inbox *v1alpha1.MessagingInbox, edit func(*v1alpha1.MessagingInboxSpec)) {
	t.Helper()
	newest := get(t, inbox)
	before := newest.DeepCopy()
	edit(&newest.Spec)
	must.Succeed(t, retryOnTimeout(func() error { return kube.Patch(t.Context(), newest, client.MergeFrom(before)) }))
}

func get(t *testing.T, inbox *v1alpha1.MessagingInbox) *v1alpha1.MessagingInbox {
	t.Helper()
	newest := &v1alpha1.MessagingInbox{}
	must.Succeed(t, kube.Get(t.Context(), client.ObjectKeyFromObject(inbox), newest))
	return newest
}

// await waits until a condition of the current generation has the given status, reason and message
// substrings. It returns the resource.
func await(
	t *testing.T, inbox *v1alpha1.MessagingInbox, conditionType string, status metav1.ConditionStatus, reason string,
	wantText ...string,
) *v1alpha1.MessagingInbox {
	t.Helper()
	var newest *v1alpha1.MessagingInbox
	if !wait.Within(waitTimeout, 50*time.Millisecond, func() bool {
		newest = get(t, inbox)
		found := meta.FindStatusCondition(newest.Status.Conditions, conditionType)
		return found != nil && found.Status == status && found.Reason == reason &&
			found.ObservedGeneration == newest.Generation &&
			!slices.ContainsFunc(wantText, func(part string) bool { return !strings.Contains(found.Message, part) })
	}) {
		t.Fatalf("%s did not become %s (%s) %q; the conditions are\n%s", conditionType, status, reason, wantText, describe(newest))
	}
	return newest
}

func awaitReady(t *testing.T, inbox *v1alpha1.MessagingInbox) *v1alpha1.MessagingInbox {
	t.Helper()
	return await(t, inbox, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func describe(inbox *v1alpha1.MessagingInbox) string {
	var text strings.Builder
	for _, condition := range inbox.Status.Conditions {
		fmt.Fprintf(&text, "  %s=%s (%s) %s\n", condition.Type, condition.Status, condition.Reason, condition.Message)
	}
	return text.String()
}

// message returns a condition's message.
func message(t *testing.T, inbox *v1alpha1.MessagingInbox, conditionType string) string {
	t.Helper()
	found := meta.FindStatusCondition(inbox.Status.Conditions, conditionType)
	if found == nil {
		t.Fatalf("no condition %s in\n%s", conditionType, describe(inbox))
	}
	return found.Message
}

// mustMention asserts that a condition's message contains all given substrings.
func mustMention(t *testing.T, inbox *v1alpha1.MessagingInbox, conditionType string, parts ...string) {
	t.Helper()
	text := message(t, inbox, conditionType)
	must.Contain(t, text, parts...)
}

// testLogContext returns a context that sends the reconciler's log to the test log.
func testLogContext(t *testing.T) context.Context { return ctrl.LoggerInto(t.Context(), testr.New(t)) }
