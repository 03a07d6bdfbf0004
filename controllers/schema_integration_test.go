//go:build integration

package controllers

import (
	"net/url"
	"path"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestSchema_PlanRequiresMatchingApproval(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	inbox := createManaged(t, target, "migration: {policy: Plan}")

	waiting := awaitParity(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonApprovalRequired)
	plan := waiting.Status.Schema.Plan
	mustMention(t, waiting, v1alpha1.ConditionSchemaReady, "spec.migration.approvedPlan: "+plan.Digest)
	must.Contain(t, plan.Steps[0].SQL, "CREATE TABLE")
	change(t, inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Migration.ApprovedPlan = "sha256:" + strings.Repeat("0", 64)
	})
	awaitParity(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonApprovalRequired)
	if tables := pgtest.ValueAt[int64](t, target, "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"); tables != 0 {
		t.Fatalf("%d tables were created without approval", tables)
	}
	change(t, inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Migration.ApprovedPlan = plan.Digest })
	if ready := awaitReadyParity(t, inbox); ready.Status.Schema.Plan != nil {
		t.Errorf("the plan was not cleared: %+v", ready.Status.Schema.Plan)
	}
}

func TestSchema_VerifyDoesNotMigrate(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	inbox := createManaged(t, target, "migration: {policy: Verify}")

	awaitParity(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonTableMissing, "Verify",
		"migration", `in database "`+path.Base(must.Get(url.Parse(target)).Or(t).Path)+`"`)
	pgtest.ExecuteAt(t, target, doctrineTable) // the application's migration
	awaitReadyParity(t, inbox)
}

func TestSchema_AdoptsExistingTable(t *testing.T) {
	t.Parallel()
	namespace, target := newManagedNamespace(t), pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, target,
		`CREATE SCHEMA app; CREATE TABLE app."In""box" (consumer text NOT NULL, message_id text NOT NULL, `+
			`handled_at timestamp NOT NULL, PRIMARY KEY (consumer, message_id))`)
	putSecret(t, namespace, "url", target)
	inbox := newInbox(t, namespace, `table: {name: 'In"box'}
  database: {schema: app, secretRef: {name: database}}`)
	apply(t, inbox)

	awaitReadyParity(t, inbox)
	indexes := pgtest.Values[string](t, pgtest.Connect(t, target), "SELECT indexdef FROM pg_indexes WHERE schemaname = 'app'")
	if len(indexes) != 2 || !strings.Contains(strings.Join(indexes, "\n"), "(consumer, handled_at)") {
		t.Errorf("indexes = %q, want the primary key and one on the time", indexes)
	}
}

func TestSchema_RejectsUnrelatedTable(t *testing.T) {
	t.Parallel()
	for name, table := range map[string]struct {
		sql, reason string
		wantText    []string
	}{
		"another package's table": {"CREATE TABLE messenger_inbox (id uuid PRIMARY KEY, body text, headers text, " +
			"queue_name text, created_at timestamp, available_at timestamp, delivered_at timestamp)",
			v1alpha1.ReasonSchemaMismatch, []string{`no column "consumer"`}},
		"a view": {"CREATE VIEW messenger_inbox AS SELECT 'a'::text AS consumer, 'b'::text AS message_id, now() AS handled_at",
			v1alpha1.ReasonSchemaMismatch, []string{"view"}},
		"duplicates": {"CREATE TABLE messenger_inbox AS SELECT 'a'::varchar(190) AS consumer, (n % 5)::varchar(190) " +
			"AS message_id, now()::timestamp(0) AS handled_at FROM generate_series(1, 12) n; " +
			"ALTER TABLE messenger_inbox ALTER consumer SET NOT NULL, ALTER message_id SET NOT NULL, " +
			"ALTER handled_at SET NOT NULL",
			v1alpha1.ReasonSchemaMismatch, []string{"5", "12"}},
		"a date instead of a time": {"CREATE TABLE messenger_inbox (consumer text, message_id text, " +
			"handled_at date NOT NULL, PRIMARY KEY (consumer, message_id))",
			v1alpha1.ReasonSchemaMismatch, []string{"date"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := pgtest.Shared(t).NewDatabase(t)
			pgtest.ExecuteAt(t, target, table.sql)
			inbox := createManaged(t, target, "")

			refused := awaitParity(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, table.reason, table.wantText...)
			if !meta.IsStatusConditionTrue(refused.Status.Conditions, v1alpha1.ConditionStalled) {
				t.Errorf("Stalled must be True, because the table needs a manual fix:\n%s", describe(refused))
			}
			must.Equal(t,
				pgtest.ValueAt[int64](t, target,
					"SELECT count(*) FROM pg_indexes WHERE tablename = 'messenger_inbox' AND indexname NOT "+
						"LIKE '%pkey'"), 0, "added indexes")
		})
	}
}

func TestSchema_ProgressesWhileOwnJobBuildsUniqueKey(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, "")
	target := s.target(t)
	writer, builder := pgtest.Connect(t, target), pgtest.Connect(t, target)
	pgtest.Execute(t, writer, "ALTER TABLE messenger_inbox DROP CONSTRAINT messenger_inbox_pkey")
	// The build waits for this transaction.
	pgtest.Execute(t, writer, "BEGIN", "LOCK TABLE messenger_inbox IN ROW EXCLUSIVE MODE")
	built := make(chan error, 1)
	go func() {
		_, err := builder.Exec(t.Context(), "CREATE UNIQUE INDEX CONCURRENTLY new_key ON messenger_inbox (consumer, message_id)")
		built <- err
	}()
	wait.Until(t, "the build has started", func() bool {
		return pgtest.ValueAt[bool](t, target, "SELECT to_regclass('new_key') IS NOT NULL")
	})
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonSchemaMismatch, "currently being built")

	// The same build, but now the operator has a Job.
	job := s.JobTemplate.Migrate(s.inbox, dbschema.Contract{Schema: "public", Table: "messenger_inbox"}, dbschema.Plan{})
	must.Succeed(t, jobs.Tracker{Client: kube, Inbox: s.inbox}.Create(t.Context(), job))
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonProgressing, job.Name)
	must.Equal(t, meta.IsStatusConditionTrue(s.inbox.Status.Conditions, v1alpha1.ConditionStalled), false, "Stalled")

	pgtest.Execute(t, writer, "COMMIT")
	must.Succeed(t, <-built)
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestSchema_UnchangedWhileSuspended(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	inbox := createManaged(t, target, "suspend: true\n  pruning: {schedule: '* * * * *'}")

	awaitParity(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonTableMissing,
		"spec.suspend")
	awaitParity(t, inbox, v1alpha1.ConditionPruningHealthy, metav1.ConditionUnknown, v1alpha1.ReasonSuspended)
	must.Equal(t, pgtest.ValueAt[int64](t, target, "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"), 0,
		"created tables")
	change(t, inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend = false })
	awaitReadyParity(t, inbox)
}

func TestReconcile_DeletionLeavesDatabaseUntouched(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	target := server.URL("postgres")
	inbox := createManaged(t, target, "")
	if ready := awaitReady(t, inbox); len(ready.Finalizers) != 0 {
		t.Errorf("finalizers = %v, want none", ready.Finalizers)
	}
	pgtest.ExecuteAt(t, target, "INSERT INTO messenger_inbox VALUES ('orders', 'id', now())")

	if err := server.Pause(); err != nil { // makes the database unresponsive
		t.Fatal(err)
	}
	must.Succeed(t, kube.Delete(t.Context(), inbox))
	gone := &v1alpha1.MessagingInbox{}
	if err := kube.Get(t.Context(), client.ObjectKeyFromObject(inbox), gone); client.IgnoreNotFound(err) != nil || err == nil {
		t.Errorf("the resource was not deleted: %v", err)
	}
	must.Succeed(t, server.Resume())
	must.Equal(t, pgtest.ValueAt[int64](t, target, "SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'"), 1,
		"remaining rows")
}

func TestReconcile_WritesNothingWhenUnchanged(t *testing.T) {
	t.Parallel()
	inbox := createManaged(t, pgtest.Shared(t).NewDatabase(t), noTickSpec)
	awaitReady(t, inbox)
	mustStabilize(t, inbox, func(after *v1alpha1.MessagingInbox) any { return after.ResourceVersion })
}

// mustStabilize triggers reconciles until five in a row leave the selected part of the resource
// unchanged. Early ones may still pick up late statistics.
func mustStabilize(t *testing.T, inbox *v1alpha1.MessagingInbox, part func(*v1alpha1.MessagingInbox) any) {
	t.Helper()
	wait.Until(t, "reconciles stop changing the resource", func() bool {
		before := part(get(t, inbox))
		for range 5 {
			touch(t, inbox)
			time.Sleep(300 * time.Millisecond)
		}
		return equality.Semantic.DeepEqual(part(get(t, inbox)), before)
	})
}
