//go:build integration

package controllers

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// harness reconciles one resource on demand, with a clock that the test controls. There is no
// kubelet, so tests finish the Jobs themselves. The end-to-end tests run real pods.
type harness struct {
	*Reconciler
	inbox  *v1alpha1.MessagingInbox
	events *events.FakeRecorder
	now    time.Time
}

// clockLead is how far a new harness's clock is ahead of the servers, counted in whole minutes. Every
// schedule that is at least hourly then has a tick due, whenever the test starts.
const clockLead = time.Hour

// newHarness creates a database, its Secret and a resource. spec holds additional fields as YAML.
func newHarness(t *testing.T, spec string) *harness {
	t.Helper()
	// Start ten seconds into a minute, so that the time to the next tick is the same in every run.
	return newHarnessAt(t, spec, time.Now().Truncate(time.Minute).Add(clockLead+10*time.Second))
}

// newHarnessAt is like newHarness, but its clock starts at now. An hourly schedule ticks in the minute
// of now, so that its next tick depends on neither the time of day nor the namespace's name.
// A yearly schedule ticks half a year later, so that it has no tick even on New Year's Eve.
func newHarnessAt(t *testing.T, spec string, now time.Time) *harness {
	t.Helper()
	namespace := newNamespace(t)
	putSecret(t, namespace, "url", pgtest.Shared(t).NewDatabase(t))
	s := &harness{inbox: newInbox(t, namespace, spec), events: events.NewFakeRecorder(100), now: now}
	switch pruning := &s.inbox.Spec.Pruning; pruning.Schedule {
	case policy.DefaultSchedule, "@hourly":
		pruning.Schedule = v1alpha1.Schedule(fmt.Sprintf("%d * * * *", now.UTC().Minute()))
	case "@yearly", "0 0 1 1 *":
		pruning.Schedule = v1alpha1.Schedule(fmt.Sprintf("0 0 1 %d *", now.AddDate(0, 6, 0).Month()))
	}
	apply(t, s.inbox)
	s.Reconciler = &Reconciler{
		Client: kube, Live: kube, Events: s.events, Egress: connect.Policy(),
		JobTemplate: jobs.Template{Image: "localhost/inbox:test", PullPolicy: corev1.PullNever},
		Clock:       func() time.Time { return s.now }, Recheck: 5 * time.Minute, SlowRecheck: time.Minute,
	}
	s.Gate = postgres.NewGate(postgres.Limits{}, s.Clock)
	return s
}

// newReconciled creates a resource and reconciles it once at its creation time, when no tick is due.
func newReconciled(t *testing.T, spec string) *harness {
	t.Helper()
	s := newHarness(t, spec)
	s.now = s.inbox.CreationTimestamp.Time
	s.step(t)
	return s
}

// newWithFirstJob creates a resource and returns it with the Job of its first tick.
func newWithFirstJob(t *testing.T, spec string) (*harness, *batchv1.Job) {
	t.Helper()
	s := newHarness(t, spec)
	s.step(t)
	return s, &s.mustHaveJobs(t, 1)[0]
}

// step reconciles once and reads the resource again.
func (s *harness) step(t *testing.T) ctrl.Result {
	t.Helper()
	var result ctrl.Result
	must.Succeed(t, retryOnTimeout(func() (err error) {
		result, err = s.Reconcile(testLogContext(t), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(s.inbox)})
		return err
	}))
	s.inbox = get(t, s.inbox)
	return result
}

// advance moves the clock forward and reconciles.
func (s *harness) advance(t *testing.T, by time.Duration) {
	t.Helper()
	s.now = s.now.Add(by)
	s.step(t)
}

// mustBe asserts a condition's status and reason, and that its message contains all given substrings.
func (s *harness) mustBe(t *testing.T, conditionType string, status metav1.ConditionStatus, reason string, wantText ...string) {
	t.Helper()
	found := meta.FindStatusCondition(s.inbox.Status.Conditions, conditionType)
	if found == nil || found.Status != status || found.Reason != reason {
		t.Errorf("%s is not %s (%s):\n%s", conditionType, status, reason, describe(s.inbox))
	}
	mustMention(t, s.inbox, conditionType, wantText...)
}

// target returns the URL of the resource's database.
func (s *harness) target(t *testing.T) string {
	t.Helper()
	return string(must.Get(s.readSecret(t.Context(), s.inbox.Namespace, s.inbox.Spec.Database.SecretRef.Name)).Or(t)["url"])
}

func configOf(t *testing.T, job *batchv1.Job) runconfig.Config {
	t.Helper()
	return must.Get(runconfig.FromArgs(job.Spec.Template.Spec.Containers[0].Args)).Or(t)
}

func listJobs(t *testing.T, inbox *v1alpha1.MessagingInbox, purpose jobs.Purpose) []batchv1.Job {
	t.Helper()
	return must.Get(jobs.Tracker{Client: kube, Inbox: inbox}.List(t.Context(), purpose)).Or(t)
}

func (s *harness) jobs(t *testing.T) []batchv1.Job {
	t.Helper()
	return listJobs(t, s.inbox, jobs.Prune)
}

// activeJob returns the unfinished Job and fails unless there is exactly one.
func activeJob(t *testing.T, all []batchv1.Job) *batchv1.Job {
	t.Helper()
	active := slices.DeleteFunc(all, func(job batchv1.Job) bool { return jobs.Finished(&job) })
	if len(active) != 1 {
		t.Fatalf("%d active Jobs, want 1", len(active))
	}
	return &active[0]
}

// hasActiveJob reports whether a pruning Job is unfinished.
func (s *harness) hasActiveJob(t *testing.T) bool {
	t.Helper()
	return slices.ContainsFunc(s.jobs(t), func(job batchv1.Job) bool { return !jobs.Finished(&job) })
}

// mustHaveJobs asserts the number of pruning Jobs and returns them.
func (s *harness) mustHaveJobs(t *testing.T, count int) []batchv1.Job {
	t.Helper()
	list := s.jobs(t)
	if len(list) != count {
		t.Fatalf("%d Jobs, want %d:\n%s", len(list), count, describe(s.inbox))
	}
	return list
}

// mustWarn asserts that the resource has a warning whose message contains all given substrings, and
// returns it.
func (s *harness) mustWarn(t *testing.T, reason string, wantText ...string) v1alpha1.Warning {
	t.Helper()
	warnings := s.inbox.Status.Warnings
	i := slices.IndexFunc(warnings, func(w v1alpha1.Warning) bool { return w.Reason == reason })
	if i < 0 {
		t.Fatalf("no warning %s:\n%s", reason, describe(s.inbox))
	}
	must.Contain(t, warnings[i].Message, wantText...)
	return warnings[i]
}

// acknowledge sets the acknowledge annotation, and reconciles.
func (s *harness) acknowledge(t *testing.T, id string) {
	t.Helper()
	inbox := s.inbox.DeepCopy()
	metav1.SetMetaDataAnnotation(&inbox.ObjectMeta, v1alpha1.AcknowledgeAnnotation, id)
	must.Succeed(t, kube.Patch(t.Context(), inbox, client.MergeFrom(s.inbox)))
	s.step(t)
}

// finishJob finishes a Job as the kubelet and the Job controller would.
func (s *harness) finishJob(t *testing.T, job *batchv1.Job, exitCode int32, report *pruner.Report) {
	t.Helper()
	text := ""
	if report != nil {
		encoded := must.Get(json.Marshal(report)).Or(t)
		text = string(encoded)
	}
	apiserver.FinishJob(t, kube, job, exitCode, text)
}

func drain(recorder *events.FakeRecorder) (all []string) {
	for {
		select {
		case event := <-recorder.Events:
			all = append(all, event)
		default:
			return all
		}
	}
}

func containsText(all []string, part string) bool {
	return slices.ContainsFunc(all, func(event string) bool { return strings.Contains(event, part) })
}

// flushStatistics ends all sessions of the database. A session reports its table statistics when it
// exits, but only after up to ten seconds while it is idle.
func (s *harness) flushStatistics(t *testing.T) {
	t.Helper()
	conn := pgtest.Connect(t, s.target(t))
	wait.Until(t, "the other sessions have exited", func() bool {
		return pgtest.Value[int](t, conn, `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
			WHERE datname = current_database() AND pid <> pg_backend_pid()`) == 0
	})
}
