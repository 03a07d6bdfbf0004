//go:build integration

package controllers

import (
	"context"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// longWindow is the spec of a resource that requires 330h.
const longWindow = "retention: {period: 400h, applicationPeriod: 400h}\n" +
	"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]"

const selectLeaseIDs = "SELECT message_id FROM messenger_inbox WHERE consumer = '" + reserved.Lease + "'"

// leaseIDs returns the ids of the lease rows. Every write changes a row's id.
func (s *harness) leaseIDs(t *testing.T) []string {
	t.Helper()
	return pgtest.Values[string](t, pgtest.Connect(t, s.target(t)), selectLeaseIDs)
}

// mustPruneAfter executes a run, which must delete exactly the records that are older than age.
func (s *harness) mustPruneAfter(t *testing.T, age time.Duration) *v1alpha1.PruningRun {
	t.Helper()
	run := s.runNow(t)
	must.Equal(t, run.Cutoff != nil, true, "the run has a cutoff:", run.Message)
	must.Equal(t, time.Since(run.Cutoff.Time).Truncate(time.Hour), age, "the age of the cutoff")
	return run
}

// withoutNamespaces is a client that may not read namespaces.
type withoutNamespaces struct{ client.Client }

func (c withoutNamespaces) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	if _, isNamespace := object.(*corev1.Namespace); isNamespace {
		return errors.New("the manager may not read namespaces")
	}
	return c.Client.Get(ctx, key, object, options...)
}

func TestManager_WritesNoRowAndReadsNoNamespace(t *testing.T) {
	t.Parallel()
	s := newHarness(t, longWindow)
	s.Client = withoutNamespaces{kube}
	s.Live = s.Client
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	must.Equal(t, pgtest.ValueAt[int](t, s.target(t), "SELECT count(*) FROM messenger_inbox"), 0, "rows before the first run")

	s.runJob(t)
	written := s.leaseIDs(t)
	must.Equal(t, len(written), 1, "lease rows after the first run")
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Transports[0].Redelivery = nil })
	s.advance(t, day)
	must.EqualList(t, s.leaseIDs(t), written)
}

func TestLease_RowIsNoRecord(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "")
	s.runNow(t)
	s.flushStatistics(t)
	s.advance(t, time.Minute)
	must.Equal(t, policy.NothingRecorded(&s.inbox.Status), true, "nothing is recorded")
	must.Equal(t, s.inbox.Status.Table.OldestRecord, nil, "the oldest record")
	s.mustHaveCoverage(t, metav1.ConditionUnknown, v1alpha1.ReasonNoRecords)
}

func TestLease_RejectedRowFailsRun(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "")
	pgtest.ExecuteAt(t, s.target(t), "ALTER TABLE messenger_inbox ADD CONSTRAINT known CHECK (consumer = 'orders')")
	report, err := runPod(t, job)
	must.Equal(t, runner.ExitCode(runner.PruneError(report, err)), runner.ExitFailure, "the exit code")
	s.finishJob(t, job, runner.ExitFailure, &report)
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, "rejects rows")

	pgtest.ExecuteAt(t, s.target(t), "ALTER TABLE messenger_inbox DROP CONSTRAINT known")
	s.runNow(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestLease_KeepBindsRecreatedResource(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		predecessor string
		want        time.Duration
	}{
		"longer window":     {longWindow, 357 * time.Hour}, // Its runs scan the queue table.
		"refused retention": {ordinaryApplication + "retention: {period: 1h}", 48 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newApplicationOf(t, test.predecessor)
			s.runNow(t)
			pgtest.ExecuteAt(t, s.target(t), "DROP TABLE messenger_messages")
			must.Succeed(t, kube.Delete(t.Context(), s.inbox))

			s.inbox = newInbox(t, s.inbox.Namespace, "retention: {period: 48h}")
			apply(t, s.inbox)
			s.mustPruneAfter(t, test.want)
		})
	}
}

// The manager's own deadline is days away, so only the run can know of the pause.
func TestLease_MissedDeadlineRaisesRenewalOverdue(t *testing.T) {
	t.Parallel()
	for name, recreate := range map[string]bool{"same resource": false, "recreated resource": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newApplication(t, "")
			s.runNow(t)
			backdate.Leases(t, s.target(t), 6*day)
			if recreate {
				s.replace(t)
			}
			s.step(t)
			s.mustBeSafe(t)

			s.runNow(t)
			s.mustWarn(t, v1alpha1.ReasonRenewalOverdue, "Renewal resumed late")
			s.runNow(t)
			s.acknowledge(t, s.mustWarn(t, v1alpha1.ReasonRenewalOverdue).ID)
			s.mustBeSafe(t)
		})
	}
}

// A new row would have no cutoff after its first run.
func TestLease_RowIsContinuedWithoutManualStep(t *testing.T) {
	t.Parallel()
	for _, h := range []history{
		{setup: setup{first: byCron}, actions: []action{move}},
		{setup: setup{first: byOperator}, actions: []action{move}},
		{setup: setup{first: byCron}, actions: []action{rename}},
		{setup: setup{first: byOperator}, actions: []action{rename}},
		{setup: setup{first: byCron}, actions: []action{unboundedTrial}},
	} {
		t.Run(h.String(), func(t *testing.T) {
			t.Parallel()
			site := newInstallation(t, h.setup)
			site.passDays(1)
			h.actions[0].play(site)
			site.passDays(1)

			var accepted []lease.Row
			for _, id := range pgtest.Values[string](t, site.conn, selectLeaseIDs) {
				if row := lease.Decode(id, site.now); row.Keep > 0 {
					accepted = append(accepted, row)
				}
			}
			must.Equal(t, len(accepted), 1, "lease rows of accepted runs")
			must.Equal(t, accepted[0].Cutoff().UTC(), site.now.Add(-day-renewalThreshold), "the cutoff of the first run's mark")
			must.Equal(t, site.active.lastRun, commandResult{}, "the result of the last run")
		})
	}
}
