//go:build integration

package controllers

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const ordinaryApplication = `transports:
  - {name: orders, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
  redelivery: {maxHandlerTime: 1s}
  `

// newApplication creates Symfony's tables with 1000 expired records. The message of one of them has
// waited in the failure queue for 40 days. No tick is due.
func newApplication(t *testing.T, spec string) *harness {
	t.Helper()
	return newApplicationOf(t, ordinaryApplication+spec)
}

// newApplicationOf is like newApplication, but spec declares the transports.
func newApplicationOf(t *testing.T, spec string) *harness {
	t.Helper()
	s := newHarness(t, spec)
	s.now = s.inbox.CreationTimestamp.Time
	conn := pgtest.Connect(t, s.target(t))
	pgtest.Execute(t, conn, symfony.InboxTable+";"+symfony.InboxIndex+";"+symfony.MessagesTable)
	pgtest.Execute(t, conn, `INSERT INTO messenger_inbox
		SELECT 'orders', n::text, now() - interval '40 days' FROM generate_series(1, 1000) n`)
	headers, body := symfony.PHP("1")
	must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name, created_at)
		VALUES ($1, $2, 'failed', now() - interval '40 days')`, headers, body)).Or(t)
	return s
}

// runJob executes the active pruning Job in this process, and reconciles its result.
func (s *harness) runJob(t *testing.T) *v1alpha1.PruningRun {
	t.Helper()
	job := activeJob(t, s.jobs(t))
	report := must.Get(runPod(t, job)).Or(t)
	s.finishJob(t, job, 0, &report)
	s.step(t)
	return s.inbox.Status.Pruning.LastRun
}

func TestRenewal_ProtectsOrdinaryApplication(t *testing.T) {
	t.Parallel()
	s := newApplication(t, "")
	s.step(t)
	run := s.runJob(t)
	must.Equal(t, run.Scan.RecordsRenewed, 1)
	must.Equal(t, run.RowsDeleted, 0)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "public.messenger_messages")
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "on hold until")

	backdate.Leases(t, s.target(t), time.Until(run.HoldUntil.Time))
	s.advance(t, time.Hour)
	must.Equal(t, s.runJob(t).RowsDeleted, 999)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	must.Equal(t, s.inbox.Status.Pruning.LastRun.HoldUntil, nil)

	s.now = s.inbox.Status.Renewal.Deadline.Add(time.Minute)
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue)
}

func TestRenewal_ContinuesWhileDeletionIsStopped(t *testing.T) {
	t.Parallel()
	for _, spec := range []string{"pruning: {suspend: true}", "retention: {period: 1h}", "pruning: {schedule: '@weekly'}"} {
		t.Run(spec, func(t *testing.T) {
			s := newApplication(t, spec)
			s.step(t)
			s.step(t) // must not stop the Job
			run := s.runJob(t)
			must.Equal(t, run.RenewOnly, true)
			must.Equal(t, run.Scan.RecordsRenewed, 1)
			must.Equal(t, run.Cutoff, nil)
		})
	}
}

// Symfony creates the table with the first message, which may be after the rollout.
func TestRenewal_MissingQueueTableStopsDeletionButNotReady(t *testing.T) {
	t.Parallel()
	s := newApplication(t, "")
	pgtest.ExecuteAt(t, s.target(t), "DROP TABLE messenger_messages")
	s.step(t)
	must.Equal(t, s.runJob(t).RowsDeleted, 0)
	s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalIncomplete, "messenger_messages")
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestRenewal_ManagerRecordsRenewOnlyRun(t *testing.T) {
	t.Parallel()
	s := newApplication(t, "pruning: {suspend: true}")
	startManager(t, s.inbox.Namespace)
	awaitReady(t, s.inbox)
	job := &s.mustHaveJobs(t, 1)[0]
	env := runconfig.Env{runconfig.DatabasePrefix + runconfig.URLSuffix: s.target(t)}.ForCLI(v1alpha1.DatabaseSpec{})
	s.finishJob(t, job, 0, new(must.Get(runner.Prune(t.Context(), configOf(t, job), env, nil)).Or(t)))
	inbox := await(t, s.inbox, v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
		"public.messenger_messages")
	must.Equal(t, inbox.Status.Pruning.LastRun.RenewOnly, true)
	must.Equal(t, inbox.Status.Pruning.LastRun.Result, v1alpha1.RunDone)
}

func TestRenewal_ContinuesWhileTableOrRoleForbidsDeletion(t *testing.T) {
	t.Parallel()
	const pruningRole = "database: {secretRef: {name: database}, pruningSecretRef: {name: database, key: other}}"
	for name, test := range map[string]struct{ spec, sql, cause string }{
		"foreign key": {
			"", "CREATE TABLE audit (c text, id text, FOREIGN KEY (c, id) REFERENCES messenger_inbox)", "SchemaReady is False",
		},
		"pruning role without DELETE": {pruningRole, "REVOKE DELETE ON messenger_inbox FROM {role}", "GRANT DELETE"},
		"invalid schedule":            {"pruning: {timeZone: Europe/Berln}", "SELECT 1", "Europe/Berln"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newApplication(t, test.spec)
			addOtherURL(t, s.inbox.Namespace, pgtest.NewRole(t, s.target(t), "GRANT ALL ON messenger_inbox TO {role}", test.sql).URL)
			s.step(t)
			run := s.runJob(t)
			must.Equal(t, run.RenewOnly, true)
			must.Equal(t, run.Scan.RecordsRenewed, 1)
			s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
			mustMention(t, s.inbox, v1alpha1.ConditionPruningHealthy, test.cause)
			must.Equal(t, len(s.leaseIDs(t)), 1, "lease rows")

			s.advance(t, time.Hour)
			must.Equal(t, configOf(t, activeJob(t, s.jobs(t))).Prune.RenewOnly, true, "the next run")
		})
	}
}

// Workers still deduplicate, so an extra column must not delay their rollout.
func TestRenewal_ContinuesWithExtraColumn(t *testing.T) {
	t.Parallel()
	s := newApplication(t, "")
	pgtest.ExecuteAt(t, s.target(t), "ALTER TABLE messenger_inbox ADD payload text")
	s.step(t)
	run := s.runJob(t)
	must.Equal(t, run.Scan.RecordsRenewed, 1)
	s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonSchemaMismatch, `extra column "payload"`)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "see the warning in PruningHealthy")
}
