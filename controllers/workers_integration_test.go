//go:build integration

package controllers

import (
	"cmp"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const (
	workerInsert = "INSERT INTO messenger_inbox VALUES ('orders', 'id', now())"
	inSchemaT1   = "&options=-csearch_path%3Dt1"
)

// contractOf returns the contract of a resource whose connection has the default search_path.
func contractOf(inbox *v1alpha1.MessagingInbox) dbschema.Contract {
	contract := runconfig.Contract(&inbox.Spec)
	contract.Schema = cmp.Or(contract.Schema, "public")
	return contract
}

// adminURL returns the superuser's URL, whichever Secret the resource uses.
func (s *harness) adminURL(t *testing.T) string {
	t.Helper()
	return string(must.Get(s.readSecret(t.Context(), s.inbox.Namespace, "database")).Or(t)["url"])
}

// Only the application has the search_path t1. The other roles would use public.
func TestSchema_FollowsApplicationSearchPath(t *testing.T) {
	t.Parallel()
	s := newHarness(t, `database: {secretRef: {name: app}, migrationSecretRef: {name: database}, pruningSecretRef: {name: database}}
  businessKeys: [{table: payments, columns: [id]}]
  pruning: {schedule: '* * * * *'}`)
	app := s.adminURL(t) + inSchemaT1
	pgtest.ExecuteAt(t, app, "CREATE SCHEMA t1", "CREATE TABLE payments (id int PRIMARY KEY)",
		"CREATE TABLE public.messenger_inbox (of_another_tenant int)")
	putSecretValues(t, s.inbox.Namespace, "app", map[string]string{"url": app})

	s.advance(t, 2*time.Minute)
	pgtest.ExecuteAt(t, app, workerInsert)
	must.Equal(t, s.ready(), metav1.ConditionTrue, describe(s.inbox))
	must.Equal(t, s.inbox.Spec.Database.Schema, "", "stored schema")
	must.Equal(t, s.inbox.Status.Schema.Table, "t1.messenger_inbox")
	must.Equal(t, configOf(t, activeJob(t, s.jobs(t))).Table.Schema, "t1", "schema of the Job")
	must.Equal(t, s.runJob(t).Result, v1alpha1.RunDone)
}

// Once the table in t1 is dropped, the search_path finds another application's table in public.
func TestSchema_RefusesTableInOtherSchema(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "database: {secretRef: {name: app}}")
	app := s.adminURL(t) + inSchemaT1 + ",public"
	pgtest.ExecuteAt(t, s.adminURL(t), symfony.InboxTable, "CREATE SCHEMA t1")
	pgtest.ExecuteAt(t, app, symfony.InboxTable)
	putSecretValues(t, s.inbox.Namespace, "app", map[string]string{"url": app})
	s.step(t)
	must.Equal(t, s.inbox.Status.Schema.Table, "t1.messenger_inbox")

	pgtest.ExecuteAt(t, app, "DROP TABLE t1.messenger_inbox")
	for range 2 { // the refusal must outlast its own status update
		s.step(t)
		s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonAmbiguousTable, "t1.messenger_inbox")
	}
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Database.Schema = "public" })
	s.step(t)
	must.Equal(t, s.inbox.Status.Schema.Table, "public.messenger_inbox")
}

func TestReady_RequiresWorkerPrivileges(t *testing.T) {
	t.Parallel()
	for name, database := range map[string]string{
		"main connection": "{secretRef: {name: app}, migrationSecretRef: {name: database}}",
		"handler connection and read-only observer": "{secretRef: {name: observer}, pruningSecretRef: {name: database}, " +
			"handlerSecretRefs: [{name: app}]}",
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, "database: "+database)
			app := pgtest.NewRole(t, s.adminURL(t), symfony.InboxTable, symfony.InboxIndex,
				"GRANT SELECT, UPDATE, DELETE ON messenger_inbox TO {role}")
			observer := pgtest.NewRole(t, s.adminURL(t), "GRANT SELECT ON messenger_inbox TO {role}")
			putSecretValues(t, s.inbox.Namespace, "app", map[string]string{"url": app.URL})
			putSecretValues(t, s.inbox.Namespace, "observer", map[string]string{"url": observer.URL})

			s.step(t)
			grant := app.In(`GRANT INSERT ON "public"."messenger_inbox" TO "{role}"`)
			s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonPermissionDenied, grant)
			pgtest.ExecuteAt(t, s.adminURL(t), grant)
			s.step(t)
			must.Equal(t, s.ready(), metav1.ConditionTrue, describe(s.inbox))
			pgtest.ExecuteAt(t, app.URL, workerInsert)
		})
	}
}

func TestReady_RequiresTableInHandlerSearchPath(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "database: {secretRef: {name: database}, handlerSecretRefs: [{name: app}]}")
	app := s.adminURL(t) + inSchemaT1
	pgtest.ExecuteAt(t, app, "CREATE SCHEMA t1")
	putSecretValues(t, s.inbox.Namespace, "app", map[string]string{"url": app})

	s.step(t)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonAmbiguousTable, "spec.database.schema")
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Database.Schema = "t1" })
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonAmbiguousTable, "application migration")
	pgtest.ExecuteAt(t, app, symfony.InboxTable)
	s.step(t)
	must.Equal(t, s.ready(), metav1.ConditionTrue, describe(s.inbox))
	pgtest.ExecuteAt(t, app, workerInsert)
}

func (s *harness) ready() metav1.ConditionStatus {
	return meta.FindStatusCondition(s.inbox.Status.Conditions, v1alpha1.ConditionReady).Status
}
