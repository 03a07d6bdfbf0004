//go:build e2e

// Package e2e tests the operator as it runs in production: installed from config/default on a real
// node, with Job pods, cluster DNS and PostgreSQL. A missing RBAC permission fails these tests.
package e2e

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// timeout bounds every wait. It allows for one schedule tick and a slow pod start.
const timeout = 4 * time.Minute

var (
	env  *environment.Environment
	kube client.Client
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	os.Exit(environment.Main(m, "e2e", func(_ context.Context, e *environment.Environment) error {
		env = e
		config, err := clientcmd.BuildConfigFromFlags("", env.Kubeconfig)
		if err != nil {
			return fmt.Errorf("reading the kubeconfig: %w", err)
		}
		kube, err = apiserver.Client(config, clientgoscheme.AddToScheme, v1alpha1.AddToScheme)
		return err
	}))
}

var number atomic.Int64

// team is an application namespace with its own database.
type team struct {
	namespace  string
	url        string // for the test process
	serviceURL string // for pods, with a short Service name; stored in the Secret "database"
}

func newTeam(t *testing.T) team {
	t.Helper()
	name := fmt.Sprintf("team-%d", number.Add(1))
	must.Succeed(t, env.CreateNamespace(t.Context(), name))
	must.Succeed(t, env.Postgres.CreateDatabase(t.Context(), name))
	app := team{namespace: name, url: env.Postgres.URL(name), serviceURL: viaService(t, env.Postgres.URL(name))}
	app.putSecret(t, "database", app.serviceURL)
	// The Jobs of finished tests would slow down the remaining ones.
	must.Cleanup(t, func() error {
		return kube.DeleteAllOf(context.Background(), &v1alpha1.MessagingInbox{}, client.InNamespace(name))
	})
	return app
}

// viaService returns a database URL as a pod in a team's namespace would write it. It raises the
// connection timeout, because a login can take over five seconds while the parallel tests load the host.
func viaService(t *testing.T, databaseURL string) string {
	t.Helper()
	serviceURL := must.Get(environment.ViaService(databaseURL)).Or(t)
	parsed := must.Get(url.Parse(serviceURL)).Or(t)
	query := parsed.Query()
	query.Set("connect_timeout", "30")
	parsed.RawQuery = query.Encode()
	return parsed.String()
}

func (app team) putSecret(t *testing.T, name, value string) {
	t.Helper()
	must.Succeed(t, env.PutSecret(t.Context(), app.namespace, name, "url", value))
}

const manifestHeader = "apiVersion: messaginginbox.dev/v1alpha1\nkind: MessagingInbox\nmetadata: {name: orders}\nspec:\n"

// apply applies a MessagingInbox named orders; spec is the YAML below spec.
func (app team) apply(t *testing.T, spec string) {
	t.Helper()
	spec += "\ndiscardsFailedMessages: true" // applies only to transports without a failure transport
	if !strings.Contains(spec, "database:") {
		spec += "\ndatabase: {secretRef: {name: database}}"
	}
	indented := "  " + strings.ReplaceAll(strings.TrimSpace(spec), "\n", "\n  ")
	must.Succeed(t, env.Apply(t.Context(), app.namespace, manifests.WithDefaultRetention(manifestHeader+indented+"\n")))
}

func (app team) inbox(t *testing.T) *v1alpha1.MessagingInbox {
	t.Helper()
	inbox := &v1alpha1.MessagingInbox{}
	must.Succeed(t, kube.Get(t.Context(), client.ObjectKey{Namespace: app.namespace, Name: "orders"}, inbox))
	return inbox
}

// await polls the resource until wanted returns true.
func (app team) await(t *testing.T, what string, wanted func(*v1alpha1.MessagingInbox) bool) *v1alpha1.MessagingInbox {
	t.Helper()
	var inbox *v1alpha1.MessagingInbox
	if wait.Within(timeout, 200*time.Millisecond, func() bool { inbox = app.inbox(t); return wanted(inbox) }) {
		return inbox
	}
	described, _ := env.Kubectl(context.Background(), "-n", app.namespace, "describe", "messaginginbox,job,pod")
	logs, _ := env.Kubectl(context.Background(), "-n", environment.Namespace, "logs", "deployment/messaging-inbox-manager", "--tail=40")
	t.Fatalf("timed out waiting for %s; namespace:\n%s\nmanager log:\n%s", what, described, logs)
	return nil
}

func (app team) awaitCondition(t *testing.T, conditionType string, status metav1.ConditionStatus, reason string) *v1alpha1.MessagingInbox {
	t.Helper()
	return app.await(t, conditionType+"="+string(status)+" ("+reason+")", func(inbox *v1alpha1.MessagingInbox) bool {
		found := meta.FindStatusCondition(inbox.Status.Conditions, conditionType)
		return found != nil && found.Status == status && found.Reason == reason && found.ObservedGeneration == inbox.Generation
	})
}

func (app team) awaitReady(t *testing.T) {
	t.Helper()
	app.awaitCondition(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

// idleSchedule returns an hourly schedule whose next tick is at least 50 minutes away.
func idleSchedule() string {
	return fmt.Sprintf("schedule: '%d * * * *'", time.Now().UTC().Add(-5*time.Minute).Minute())
}

// prune requests a Job, as kubectl inbox prune does, and returns its run.
func (app team) prune(t *testing.T) *v1alpha1.PruningRun {
	t.Helper()
	id := v1alpha1.RequestPrune + "@" + time.Now().Format(time.RFC3339Nano)
	kubectl(t, "-n", app.namespace, "annotate", "--overwrite", "inbox", "orders", v1alpha1.RequestAnnotation+"="+id)
	return app.await(t, "the requested run", func(inbox *v1alpha1.MessagingInbox) bool {
		last := inbox.Status.LastRequest
		return last != nil && last.ID == id && last.Job != "" && last.Result != ""
	}).Status.Pruning.LastRun
}

// applyAndPrune applies spec, which must not set pruning, and requests a run instead of waiting for a tick.
func (app team) applyAndPrune(t *testing.T, spec string) *v1alpha1.PruningRun {
	t.Helper()
	app.apply(t, spec+"\npruning: {"+idleSchedule()+"}")
	app.awaitReady(t)
	return app.prune(t)
}

// awaitRun waits for a finished run.
func (app team) awaitRun(t *testing.T) *v1alpha1.PruningRun {
	t.Helper()
	return app.await(t, "a finished run", func(inbox *v1alpha1.MessagingInbox) bool {
		return inbox.Status.Pruning != nil && inbox.Status.Pruning.LastRun != nil
	}).Status.Pruning.LastRun
}

func (app team) execute(t *testing.T, statement string, arguments ...any) {
	t.Helper()
	must.Succeed(t, env.Postgres.Exec(t.Context(), app.namespace, statement, arguments...))
}

func (app team) count(t *testing.T, query string) int64 {
	t.Helper()
	return pgtest.ValueAt[int64](t, app.url, query)
}

// countRecords counts the inbox records, excluding lease rows.
func (app team) countRecords(t *testing.T) int64 {
	t.Helper()
	return app.count(t, "SELECT count(*) FROM messenger_inbox WHERE consumer <> '"+reserved.Lease+"'")
}

func (app team) text(t *testing.T, query string) string {
	t.Helper()
	return pgtest.ValueAt[string](t, app.url, query)
}

func kubectl(t *testing.T, arguments ...string) string {
	t.Helper()
	return must.Get(env.Kubectl(t.Context(), arguments...)).Or(t)
}
