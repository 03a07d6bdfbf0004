//go:build integration

package controllers

import (
	"context"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/telemetry/metrics"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/promtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// staleReader returns a stale version of one resource once, to simulate a concurrent update.
type staleReader struct {
	client.Client
	inbox *v1alpha1.MessagingInbox
}

func (b *staleReader) Get(ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption) error {
	if inbox, isInbox := into.(*v1alpha1.MessagingInbox); isInbox && b.inbox != nil {
		b.inbox.DeepCopyInto(inbox)
		b.inbox = nil
		return nil
	}
	return b.Client.Get(ctx, key, into, options...)
}

func (s *harness) reconcile(t *testing.T) (ctrl.Result, error) {
	t.Helper()
	return s.Reconcile(testLogContext(t), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(s.inbox)})
}

// The status is written even if the resource is labeled during the reconcile.
func TestStatus_ToleratesMetadataChange(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.Live = &staleReader{Client: kube, inbox: get(t, s.inbox)}
	labeled := get(t, s.inbox)
	labeled.Labels = map[string]string{"team": "shop"}
	must.Succeed(t, kube.Update(t.Context(), labeled))
	must.Get(s.reconcile(t)).Or(t)
	s.inbox = get(t, s.inbox)
	must.Equal(t, s.inbox.Labels["team"], "shop", "labels:", s.inbox.Labels)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

// If another manager wrote the status in the meantime, the write is abandoned to avoid mixing the
// two. The next reconcile records the pending results.
func TestStatus_NeverMergesConcurrentWrites(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	old := get(t, s.inbox)
	s.finishJob(t, s.request(t, v1alpha1.RequestPrune), 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 4321})

	s.Live = &staleReader{Client: kube, inbox: old}
	must.Get(s.reconcile(t)).Fails(t, "status changed")
	must.Equal(t, get(t, s.inbox).Status.Pruning.LastRun, nil)
	s.step(t)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 4321)
}

// Another controller's finalizer can hold a resource for months, during which it is not reconciled.
func TestMetrics_OmitTerminatingResource(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "")
	s.Metrics = &metrics.Collector{}
	s.inbox.Finalizers = []string{"example.com/held"}
	must.Succeed(t, kube.Update(t.Context(), s.inbox))
	s.step(t)
	must.Succeed(t, kube.Delete(t.Context(), s.inbox))
	if len(scrape(t, s.Metrics)) == 0 {
		t.Error("the resource had no metrics before its deletion")
	}
	s.step(t)
	must.Equal(t, len(scrape(t, s.Metrics)), 0, "metrics of the resource")
	s.inbox.Finalizers = nil
	must.Succeed(t, kube.Update(t.Context(), s.inbox))
}

// reconcileAgain reconciles, ignoring errors, and reports whether the resource was written.
func (s *harness) reconcileAgain(t *testing.T) (written bool) {
	t.Helper()
	before := s.inbox.ResourceVersion
	_, _ = s.Reconcile(testLogContext(t), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(s.inbox)})
	s.inbox = get(t, s.inbox)
	return s.inbox.ResourceVersion != before
}

// scrape maps each metric name to the value of its last series.
func scrape(t *testing.T, collector *metrics.Collector) map[string]float64 {
	t.Helper()
	values := map[string]float64{}
	for line := range strings.Lines(promtest.Scrape(t, collector)) {
		if name, _, isSeries := strings.Cut(line, "{"); isSeries && !strings.HasPrefix(line, "#") {
			values[name] = must.Get(strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)).Or(t)
		}
	}
	return values
}

// requiredRetention returns status.retention.required before rounding.
func (s *harness) requiredRetention() time.Duration {
	required, _ := policy.Requirement(&s.inbox.Spec).WithMargin(s.inbox.Spec.Retention.GetMarginPercent())
	return required
}

func TestStatus_OutageIsWrittenOnce(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {suspend: true}")
	s.step(t)
	server, name := pgtest.Shared(t), pgtest.DatabaseOf(t, s.target(t))
	must.Succeed(t, server.DropDatabase(t.Context(), name))
	for i := range 3 {
		s.restart(t)
		s.now = s.now.Add(time.Minute)
		must.Equal(t, s.reconcileAgain(t), i == 0, "written by reconcile", i)
		s.mustBe(t, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonDatabaseNotFound)
	}
	must.Succeed(t, server.CreateDatabase(t.Context(), name))
	s.advance(t, time.Minute)
	s.mustBe(t, v1alpha1.ConditionDatabaseReachable, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

// The header, the spec and the conditions take 100 of the lines.
func TestStatus_OfHealthyResourceIsShortAndCurrent(t *testing.T) {
	t.Parallel()
	page := must.Get(os.ReadFile("../docs/getting-started/prepare.md")).Or(t)
	block := regexp.MustCompile("(?s)```yaml\n(apiVersion: \\S+\nkind: MessagingInbox\n.*?)```").FindSubmatch(page)[1]
	example := must.Get(manifest.Parse("prepare.md", block)).Or(t)[0]
	s := newHarness(t, "")
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { *spec = example.Spec })
	pgtest.ExecuteAt(t, s.target(t), symfony.InboxTable+";"+symfony.InboxIndex+";"+symfony.MessagesTable+`;
		INSERT INTO messenger_inbox SELECT 'async', n::text, now() - n * interval '1 hour' FROM generate_series(1, 100) n;
		INSERT INTO messenger_messages (headers, body, queue_name, created_at)
		VALUES ('{"message_id": "24"}', '{}', 'failed', now() - interval '1 day')`)
	s.now = time.Now()
	s.step(t)
	s.runJob(t)

	text := s.kubectl(t, "describe", "inbox")
	lines := strings.Count(text, "\n")
	t.Logf("%d lines:\n%s", lines, text)
	must.Equal(t, lines <= 145, true, "the output is short")
	_, status, _ := strings.Cut(text, "\nStatus:\n")
	must.Contain(t, status, "Last Scan:", "Window:")
	must.Equal(t, regexp.MustCompile(`(?i)\b(false|unknown|pending|hold|warnings?:).*`).FindString(status), "", "stale or alarming text")
	must.Equal(t, containsText(drain(s.events), "Warning"), false, "warning events")
}

// kubectlUsers serializes envtest's AddUser and Kubectl, which are not safe for concurrent use.
var kubectlUsers sync.Mutex

// kubectl runs kubectl in the resource's namespace, and returns its standard output.
func (s *harness) kubectl(t *testing.T, arguments ...string) string {
	t.Helper()
	kubectlUsers.Lock()
	defer kubectlUsers.Unlock()
	user := must.Get(apiServer.AddUser(envtest.User{Name: "reader", Groups: []string{"system:masters"}}, nil)).Or(t)
	arguments = append(arguments, "--cache-dir", t.TempDir(), "-n", s.inbox.Namespace)
	stdout, _, err := must.Get(user.Kubectl()).Or(t).Run(arguments...)
	must.Succeed(t, err)
	return string(must.Get(io.ReadAll(stdout)).Or(t))
}
