//go:build integration

package controllers

import (
	"context"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestDatabase_CreatesTableAndBecomesReady(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	inbox := createManaged(t, target, "")

	ready := awaitReadyParity(t, inbox)
	if count := pgtest.ValueAt[int64](t, target, "SELECT count(*) FROM public.messenger_inbox"); count != 0 {
		t.Errorf("the new table has %d rows", count)
	}
	for conditionType, status := range map[string]metav1.ConditionStatus{
		v1alpha1.ConditionDatabaseReachable: metav1.ConditionTrue,
		v1alpha1.ConditionSchemaReady:       metav1.ConditionTrue,
		v1alpha1.ConditionRetentionSafe:     metav1.ConditionTrue,
		v1alpha1.ConditionCoverageComplete:  metav1.ConditionUnknown, // no message was handled yet
		v1alpha1.ConditionPruningHealthy:    metav1.ConditionUnknown,
	} {
		if found := meta.FindStatusCondition(ready.Status.Conditions, conditionType); found == nil || found.Status != status {
			t.Errorf("%s = %+v, want %s", conditionType, found, status)
		}
	}
	if ready.Status.ObservedGeneration != ready.Generation {
		t.Errorf("observedGeneration = %d, generation = %d", ready.Status.ObservedGeneration, ready.Generation)
	}
	must.Equal(t, ready.Status.Retention.Required.Duration > 24*time.Hour, true, "required covers maxDowntime")
	if next := ready.Status.Pruning.NextRun; next == nil || time.Until(next.Time) > time.Hour {
		t.Errorf("nextRun = %v, want within an hour", next)
	}
	must.Equal(t, ready.Status.Schema.TableID != "", true, "the table exists")
}

func TestDatabase_RecoversAfterGrant(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	good := server.NewDatabase(t)
	limited := pgtest.NewRole(t, good)
	inbox := createManaged(t, limited.URL, "")

	await(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonPermissionDenied, "CREATE",
		limited.Name, "public")
	pgtest.ExecuteAt(t, good, limited.In("GRANT CREATE ON SCHEMA public TO {role}"))
	awaitReadyParity(t, inbox)
}

func TestDatabase_ReportsMissingDeletePrivilege(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	good := server.NewDatabase(t)
	pgtest.ExecuteAt(t, good, doctrineTable)
	reader := pgtest.NewRole(t, good, "GRANT SELECT, INSERT, UPDATE ON messenger_inbox TO {role}")
	inbox := createManaged(t, reader.URL, "")

	awaitParity(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonPermissionDenied,
		"DELETE", "public.messenger_inbox", reader.In(`GRANT DELETE ON "public"."messenger_inbox" TO "{role}"`))
	pgtest.ExecuteAt(t, good, reader.In("GRANT DELETE ON messenger_inbox TO {role}"))
	awaitReadyParity(t, inbox)
}

func TestDatabase_RecoversAfterDrop(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	target := server.NewDatabase(t)
	inbox := createManaged(t, target, "")
	awaitReady(t, inbox)

	name := pgtest.DatabaseOf(t, target)
	must.Succeed(t, server.DropDatabase(t.Context(), name))
	touch(t, inbox) // The recheck is five minutes away.
	awaitParity(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonDatabaseNotFound)
	must.Succeed(t, server.CreateDatabase(t.Context(), name))
	awaitReadyParity(t, inbox)
}

// The resource's server refuses connections, and keeps doing so after the Secret has changed.
func TestDatabase_RetriesAfterBackoffOrChangedSecret(t *testing.T) {
	t.Parallel()
	s := newHarness(t, noTickSpec)
	putSecret(t, s.inbox.Namespace, "url", "postgresql://app:first@127.0.0.1:1/shop")
	const margin = time.Second
	must.Equal(t, s.step(t).RequeueAfter, 15*time.Second+margin, "after the first attempt")
	s.mustBe(t, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonUnreachable)
	s.now = s.now.Add(10 * time.Second)
	must.Equal(t, s.step(t).RequeueAfter, 5*time.Second+margin, "during the backoff")

	putSecret(t, s.inbox.Namespace, "url", "postgresql://app:second@127.0.0.1:1/shop")
	must.Equal(t, s.step(t).RequeueAfter, 15*time.Second+margin, "after an attempt with the changed Secret")
}

func TestDatabase_RetriesOncePerRequest(t *testing.T) {
	t.Parallel()
	s := newHarness(t, noTickSpec)
	putSecret(t, s.inbox.Namespace, "url", "postgresql://app:secret@127.0.0.1:1/shop")
	const margin = time.Second
	s.step(t)
	s.now = s.now.Add(10 * time.Second)

	annotateRequest(t, s.inbox, v1alpha1.RequestPrune)
	must.Equal(t, s.step(t).RequeueAfter, 15*time.Second+margin, "after an attempt for the request")
	s.now = s.now.Add(10 * time.Second)
	must.Equal(t, s.step(t).RequeueAfter, 5*time.Second+margin, "while the annotation remains")
}

func TestDatabase_HoldsNoConnectionBetweenReconciles(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	s.mustBe(t, v1alpha1.ConditionDatabaseReachable, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	conn := pgtest.Connect(t, s.target(t))
	wait.Until(t, "the reconcile's session has exited", func() bool {
		return pgtest.Value[int](t, conn, `SELECT count(*) FROM pg_stat_activity
			WHERE datname = current_database() AND application_name = 'messaging-inbox'`) == 0
	})
}

func TestDatabase_UsesRotatedSecret(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	target := server.NewDatabase(t)
	rotating := pgtest.NewRole(t, target, "GRANT CREATE ON SCHEMA public TO {role}")
	as := func(password string) string { return pgtest.As(t, target, rotating.Name, password) }
	inbox := createManaged(t, rotating.URL, "")
	awaitReady(t, inbox)

	pgtest.ExecuteAt(t, target, rotating.In("ALTER ROLE {role} PASSWORD 'second'"))
	putSecret(t, inbox.Namespace, "url", as("wrong"))
	awaitParity(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonAuthenticationFailed)
	putSecret(t, inbox.Namespace, "url", as("second"))
	awaitReadyParity(t, inbox)
}

func TestDatabase_ReportsLockTimeout(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	// The table lacks a unique key, and building one requires a lock.
	pgtest.ExecuteAt(t, target,
		"CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, "+
			"handled_at timestamp(0) NOT NULL)")
	release := holdLock(t, target, "messenger_inbox")
	inbox := createManaged(t, target, "")

	broken := await(t, inbox, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonLockTimeout)
	if !meta.IsStatusConditionTrue(broken.Status.Conditions, v1alpha1.ConditionReconciling) {
		t.Errorf("Reconciling must be True, because a lock timeout is retried:\n%s", describe(broken))
	}
	release()
	awaitReady(t, inbox)
}

const doctrineTable = symfony.InboxTable + "; " + symfony.InboxIndex

func parseURL(raw string) *url.URL {
	parsed, err := url.Parse(raw)
	if err != nil {
		panic(err)
	}
	return parsed
}

func editURL(raw string, change func(*url.URL)) string {
	parsed := parseURL(raw)
	change(parsed)
	return parsed.String()
}

// holdLock locks the table as an ALTER TABLE would, until release is called.
func holdLock(t *testing.T, target, table string) (release func()) {
	t.Helper()
	connection := pgtest.Connect(t, target)
	transaction := must.Get(connection.Begin(t.Context())).Or(t)
	must.Get(transaction.Exec(t.Context(), "LOCK TABLE "+pgx.Identifier{table}.Sanitize()+" IN ACCESS EXCLUSIVE MODE")).Or(t)
	return func() { _ = transaction.Rollback(context.Background()) }
}

// touch triggers a reconcile by changing a watched Secret.
func touch(t *testing.T, inbox *v1alpha1.MessagingInbox) {
	t.Helper()
	secret := &corev1.Secret{}
	key := inbox.DeepCopy()
	key.Name = "database"
	must.Succeed(t, kube.Get(t.Context(), client.ObjectKeyFromObject(key), secret))
	secret.Annotations = map[string]string{"touched": time.Now().String()}
	must.Succeed(t, kube.Update(t.Context(), secret))
}
