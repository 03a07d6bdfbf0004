//go:build integration

package controllers

import (
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPruning_InvalidScheduleDoesNotKeepRunActive(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.step(t)
	s.mustHaveJobs(t, 1)
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend, spec.Pruning.TimeZone = true, "Europe/Berln" })
	s.step(t)
	s.mustHaveJobs(t, 0)
}

func TestPruning_ReportsOverdueRun(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *', maxDuration: 1m}")
	s.step(t)
	s.setPodStatus(t, &s.jobs(t)[0], corev1.PodStatus{ContainerStatuses: running()})
	s.now = time.Now().Add(20 * time.Minute) // the Job's creation time comes from the API server's clock
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, "spec.pruning.maxDuration")
	before := message(t, s.inbox, v1alpha1.ConditionPruningHealthy)
	s.now = s.now.Add(20 * time.Minute)
	if s.step(t); message(t, s.inbox, v1alpha1.ConditionPruningHealthy) != before {
		t.Errorf("the message changed over time:\n%s", describe(s.inbox))
	}
}

func TestPruning_FailsOnReportVersionMismatch(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.step(t)
	s.finishJob(t, &s.jobs(t)[0], 0, &pruner.Report{Result: "Splendid"})
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, "failed")
}

func TestPruning_LimitedToCoveredTransports(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"transports: [{name: orders, type: amqp}, {name: '$(INBOX_DATABASE_URL)', type: amqp}, "+
			"{name: bulk, type: amqp, inbox: false}]\n  pruning: {schedule: '* * * * *'}")
	s.step(t)
	must.EqualList(t, configOf(t, &s.jobs(t)[0]).Prune.Transports, []string{"orders", "$(INBOX_DATABASE_URL)"})
}

func TestRoles_MustReachInboxDatabase(t *testing.T) {
	t.Parallel()
	elsewhere := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, elsewhere, doctrineTable)
	for name, test := range map[string]struct{ database, conditionType, reason string }{
		"pruning role": {
			"{secretRef: {name: database}, pruningSecretRef: {name: database, key: other}}",
			v1alpha1.ConditionPruningHealthy,
			v1alpha1.ReasonDatabaseMismatch,
		},
		"migration role": {
			"{secretRef: {name: database}, migrationSecretRef: {name: database, key: other}}",
			v1alpha1.ConditionSchemaReady,
			v1alpha1.ReasonDatabaseMismatch,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, "database: "+test.database+"\n  pruning: {schedule: '* * * * *'}")
			addOtherURL(t, s.inbox.Namespace, elsewhere)
			s.step(t)
			s.mustBe(t, test.conditionType, metav1.ConditionFalse, test.reason)
			s.mustHaveJobs(t, 0)
		})
	}
}

// Missing privileges are reported before a Job is created, with the statement that grants them.
func TestRoles_ReportsMissingPrivilegesBeforeJob(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		statements, reason string
		wantText           []string
		fix                string
	}{
		"no INSERT": {"GRANT SELECT, UPDATE, DELETE ON messenger_inbox TO {role}", v1alpha1.ReasonPermissionDenied,
			[]string{"lacks INSERT on public.messenger_inbox"}, "GRANT INSERT ON messenger_inbox TO {role}"},
		"no DELETE": {"GRANT SELECT, INSERT, UPDATE ON messenger_inbox TO {role}", v1alpha1.ReasonPermissionDenied,
			[]string{
				"lacks DELETE on public.messenger_inbox", `GRANT DELETE ON "public"."messenger_inbox" TO "{role}"`,
			}, `GRANT DELETE ON "public"."messenger_inbox" TO "{role}"`},
		"no privileges": {"SELECT 1", v1alpha1.ReasonPermissionDenied,
			[]string{"lacks SELECT, INSERT, UPDATE, DELETE"}, "GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}"},
		"row-level security": {"GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}; " +
			"ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY", v1alpha1.ReasonRowLevelSecurity,
			[]string{`from the role "{role}"`, "BYPASSRLS"}, "ALTER ROLE {role} BYPASSRLS"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t,
				"database: {secretRef: {name: database}, pruningSecretRef: {name: database, key: other}}\n"+
					"  pruning: {schedule: '* * * * *'}")
			pgtest.ExecuteAt(t, s.target(t), doctrineTable)
			role := pgtest.NewRole(t, s.target(t), test.statements)
			addOtherURL(t, s.inbox.Namespace, role.URL)

			s.step(t)
			s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, test.reason,
				"spec.database.pruningSecretRef")
			for _, part := range test.wantText {
				mustMention(t, s.inbox, v1alpha1.ConditionPruningHealthy, role.In(part))
			}
			s.mustHaveJobs(t, 0)
			s.mustRefuse(t, role.In(test.wantText[0]))

			pgtest.ExecuteAt(t, s.target(t), role.In(test.fix))
			s.step(t)
			s.mustHaveJobs(t, 1)
		})
	}
}

// A run holds the role's only allowed connection. The role check then fails, which must not stop
// the run.
func TestRoles_FailedCheckKeepsActiveRun(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"database: {secretRef: {name: database}, pruningSecretRef: {name: database, key: other}}\n"+
			"  pruning: {schedule: '* * * * *'}")
	pgtest.ExecuteAt(t, s.target(t), doctrineTable)
	own := pgtest.NewRole(t, s.target(t),
		"ALTER ROLE {role} CONNECTION LIMIT 1; GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}").URL
	addOtherURL(t, s.inbox.Namespace, own)
	s.step(t)
	s.mustHaveJobs(t, 1)
	pgtest.Connect(t, own) // the run's connection
	s.step(t)
	s.mustHaveJobs(t, 1)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonTooManyConnections)
}

func TestMigration_StopsOnSuspend(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "")
	s.step(t)
	job := s.JobTemplate.Migrate(s.inbox, runconfig.Contract(&s.inbox.Spec), dbschema.Plan{})
	must.Succeed(t, kube.Create(t.Context(), job))
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend = true })
	s.step(t)
	if err := kube.Get(t.Context(), client.ObjectKeyFromObject(job), &batchv1.Job{}); client.IgnoreNotFound(err) != nil ||
		err == nil {
		t.Errorf("the migration Job still exists: %v", err)
	}
}

// addOtherURL stores a second database URL in the Secret, under the key "other".
func addOtherURL(t *testing.T, namespace, address string) {
	t.Helper()
	secret := &corev1.Secret{}
	must.Succeed(t, kube.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "database"}, secret))
	secret.Data["other"] = []byte(address)
	must.Succeed(t, kube.Update(t.Context(), secret))
}

// On a busy server, a resource has to wait for a reconcile slot.
func TestPruning_StopsRunWhileWaitingForSlot(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.step(t)
	s.mustHaveJobs(t, 1)
	config := must.Get(connect.Parse(s.target(t))).Or(t)
	for range 2 {
		t.Cleanup(must.Get(s.Gate.Open(t.Context(), config)).Or(t).Close)
	}
	before := s.inbox.ResourceVersion
	result := s.step(t)
	must.Equal(t, s.inbox.ResourceVersion, before, "the status is not written")
	must.Equal(t, result.RequeueAfter, time.Second, "requeue delay")
	must.Equal(t, *result.Priority, priorityLast, "priority")
	s.mustHaveJobs(t, 1)
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend = true })
	s.step(t)
	s.mustHaveJobs(t, 0)
	must.Equal(t, s.inbox.Status.Pruning.LastRun.Result, v1alpha1.RunStopped, "result of the run")
}
