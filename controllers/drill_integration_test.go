//go:build integration

package controllers

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// runDrill simulates the Job's pod: it drills the real table and finishes the Job.
func (s *harness) runDrill(t *testing.T, job *batchv1.Job) {
	t.Helper()
	config := must.Get(postgres.Parse(s.target(t))).Or(t)
	report := drill.Run(t.Context(), drill.Options{
		Contract: contractOf(s.inbox), Inbox: config, Handlers: []*postgres.Config{config},
	})
	encoded := must.Get(report.JSON()).Or(t)
	exitCode := map[string]int32{drill.ResultProven: 0, drill.ResultBroken: 4, drill.ResultNotTried: 3}[report.Result]
	apiserver.FinishJob(t, kube, job, exitCode, string(encoded))
}

func (s *harness) ready() metav1.ConditionStatus {
	return meta.FindStatusCondition(s.inbox.Status.Conditions, v1alpha1.ConditionReady).Status
}

func TestDrill_RunsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, "pruning: {suspend: true}")
	must.Equal(t, len(s.drills(t)), 0, "drills before a request")
	job := s.request(t, v1alpha1.RequestDrill)
	if config := configOf(t, job); config.Drill == nil || config.Table.Table != "messenger_inbox" {
		t.Errorf("the arguments are %q", job.Spec.Template.Spec.Containers[0].Args)
	}
	s.step(t) // another reconcile or leader must not create a second Job
	s.runDrill(t, job)
	s.step(t)
	s.mustHaveOutcome(t, drill.ResultProven)

	pgtest.ExecuteAt(t, s.target(t), `CREATE FUNCTION swallow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`,
		`CREATE TRIGGER swallow BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION swallow()`)
	s.advance(t, 24*time.Hour)
	must.Equal(t, len(s.drills(t)), 1, "drills after one request")
	s.runDrill(t, s.request(t, v1alpha1.RequestDrill))
	s.step(t)
	s.mustHaveOutcome(t, drill.ResultBroken, `trigger "swallow"`)
}

// drillHidingReader fails to read the Jobs of drills.
type drillHidingReader struct{ client.Reader }

func (r drillHidingReader) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	if strings.Contains(key.Name, "-drill-") {
		return errors.New("unavailable")
	}
	return r.Reader.Get(ctx, key, object, options...)
}

func TestDrill_ReadFailureDoesNotKeepUnsafeRun(t *testing.T) {
	t.Parallel()
	s, _ := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	s.request(t, v1alpha1.RequestDrill)
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend = true })
	s.Live = drillHidingReader{kube}
	must.Get(s.Reconcile(testLogContext(t), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(s.inbox)})).Fails(t, "unavailable")
	s.mustHaveJobs(t, 0)
}

func TestDrill_FailsWithoutValidReport(t *testing.T) {
	t.Parallel()
	s := newHarness(t, noTickSpec)
	apiserver.FinishJob(t, kube, s.request(t, v1alpha1.RequestDrill), 0, `{"result": "Splendid", "message": "All is well."}`)
	s.step(t)
	s.mustHaveOutcome(t, drill.ResultFailed)

	apiserver.FinishJob(t, kube, s.request(t, v1alpha1.RequestDrill), 137, "")
	s.step(t)
	s.mustHaveOutcome(t, drill.ResultFailed, "exit code 137")

	must.Succeed(t, jobs.Tracker{Client: kube}.Delete(t.Context(), s.request(t, v1alpha1.RequestDrill)))
	s.step(t)
	s.mustHaveOutcome(t, drill.ResultFailed, "deleted")
}

func TestDrill_TransportNameIsReserved(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	inbox := newInbox(t, namespace, "")
	inbox.Spec.Transports[0].Name = v1alpha1.ReservedTransportName
	must.Fail(t, kube.Create(t.Context(), inbox), "reserved")
}
