//go:build integration

package controllers

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// newServerURL starts a server and returns the URL of its database "app". Two such servers assign
// the same OIDs to their tables.
func newServerURL(t *testing.T) string {
	t.Helper()
	server := pgtest.Run(t, pgtest.Options{})
	must.Succeed(t, server.CreateDatabase(t.Context(), "app"))
	return server.URL("app")
}

func TestServerIdentity_SeparatesResources(t *testing.T) {
	t.Parallel()
	first, second := newServerURL(t), newServerURL(t)
	s := newHarness(t, fixedPeriod+"pruning: {schedule: '* * * * *'}")
	putSecret(t, s.inbox.Namespace, "url", first)
	s.now = s.inbox.CreationTimestamp.Time // no tick is due yet
	s.step(t)

	namespace := newNamespace(t)
	putSecret(t, namespace, "url", second)
	other := newInbox(t, namespace, "")
	extendWindow(&other.Spec)
	apply(t, other)
	unrelated := &harness{Reconciler: s.Reconciler, inbox: other, events: s.events}
	unrelated.step(t)
	must.Equal(t, unrelated.inbox.Status.Schema.TableID, s.inbox.Status.Schema.TableID,
		"tableID on a server with the same names")
	s.advance(t, 2*time.Minute)
	s.mustHaveJobs(t, 1)
}

// A status without a system identifier still refers to the same table.
func TestServerIdentity_BackfilledOnce(t *testing.T) {
	t.Parallel()
	short := newHarness(t, fixedPeriod+"pruning: {schedule: '* * * * *'}")
	short.now = short.inbox.CreationTimestamp.Time // no tick is due yet
	short.step(t)
	long := short.addPeer(t, short.inbox.Namespace, "reports", extendWindow)
	server := short.inbox.Status.Schema.SystemIdentifier
	for _, s := range []*harness{short, long} {
		s.inbox.Status.Schema.SystemIdentifier = ""
		must.Succeed(t, kube.Status().Update(t.Context(), s.inbox))
	}

	short.advance(t, 2*time.Minute)
	short.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonTooShortForOthers,
		"MessagingInbox reports")
	short.mustHaveJobs(t, 0)
	must.Equal(t, short.inbox.Status.Schema.SystemIdentifier, server, "systemIdentifier")
	version := short.inbox.ResourceVersion
	short.step(t)
	must.Equal(t, short.inbox.ResourceVersion, version, "resourceVersion after a second reconcile")
}

// pg_upgrade keeps the table's OID but changes the system identifier. A resource that cannot
// connect still has the old identifier, and its lease has expired.
func TestServerIdentity_UpgradeProtectsDisconnectedResource(t *testing.T) {
	t.Parallel()
	short := newHarness(t, fixedPeriod+"pruning: {schedule: '* * * * *'}")
	short.now = short.inbox.CreationTimestamp.Time // no tick is due yet
	short.step(t)
	target, namespace := short.target(t), newNamespace(t)
	long := short.addPeer(t, namespace, "reports", extendWindow)
	putSecret(t, namespace, "url", "postgres://nobody:wrong@127.0.0.1:1/app")
	long.reconcileAgain(t)
	long.inbox.Status.Schema.SystemIdentifier = "7000000000000000001"
	must.Succeed(t, kube.Status().Update(t.Context(), long.inbox))
	pgtest.ExecuteAt(t, target, "DELETE FROM messenger_inbox")

	short.advance(t, 2*time.Minute)
	short.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonTooShortForOthers,
		"A MessagingInbox in another namespace")
	short.mustHaveJobs(t, 0)
}
