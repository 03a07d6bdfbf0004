//go:build integration && extended

package controllers

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// Each faulty database has its own resource. The databases hang, refuse connections, send one byte
// per second, or reject the password after a second. DEAD_DATABASES sets the number of the first
// two kinds. Run with -v to see the measurements.
func TestDatabase_UnreachableServersDoNotBlockOthers(t *testing.T) {
	// Not parallel: hundreds of resources would slow down every reconcile of the other tests.
	dead := 100
	if text := os.Getenv("DEAD_DATABASES"); text != "" {
		var err error
		if dead, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	namespace := newNamespace(t)
	servers := hostile.Run(t, map[string]hostile.Behavior{
		"silent": hostile.Unresponsive,
		"slow":   hostile.Postgres()["query: slow response"], // accepts any login, then sends one byte at a time
		"late":   hostile.RefuseLate(time.Second),
	})
	for n := range dead {
		deadInbox(t, namespace, fmt.Sprintf("silent-%d", n), servers["silent"])
		deadInbox(t, namespace, fmt.Sprintf("refusing-%d", n), "127.0.0.1:1")
	}
	var late []*v1alpha1.MessagingInbox
	for n := range 10 {
		deadInbox(t, namespace, fmt.Sprintf("slow-%d", n), servers["slow"])
		late = append(late, deadInbox(t, namespace, fmt.Sprintf("late-%d", n), servers["late"]))
	}
	putSecret(t, namespace, "url", pgtest.Shared(t).NewDatabase(t))
	before := newInbox(t, namespace, "pruning: {schedule: '* * * * *'}")
	before.Name = "before"
	apply(t, before)

	// With these timeouts, waiting for just a few dead databases would fail the test.
	gate := postgres.NewGate(postgres.Limits{ConnectTimeout: time.Minute, ResponseTimeout: time.Minute}, time.Now)
	started := time.Now()
	// Set the manager's clock to five seconds before the next tick.
	offset := started.Truncate(time.Minute).Add(55 * time.Second).Sub(started)
	startManagerAs(t, apiConfig, func(r *Reconciler) {
		r.Gate = gate
		r.Clock = func() time.Time { return time.Now().Add(offset) }
	}, namespace)

	await(t, before, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	t.Logf("an existing resource was Ready after %s", time.Since(started).Round(time.Millisecond))
	created := time.Now()
	live := newInbox(t, namespace, "database: {secretRef: {name: database}, schema: public}")
	live.Name = "live"
	live.Spec.Table.Name = "another_inbox"
	apply(t, live)
	await(t, live, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	t.Logf("a new resource was Ready after %s", time.Since(created).Round(time.Millisecond))
	changed := time.Now()
	change(t, live, func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend = true })
	await(t, live, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	t.Logf("a changed resource was Ready after %s", time.Since(changed).Round(time.Millisecond))
	wait.Until(t, "the scheduled Job is created", func() bool { return len(listJobs(t, before, jobs.Prune)) > 0 })
	for _, inbox := range late {
		await(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonAuthenticationFailed)
	}
}

// The resources of the locked database occupy all workers while they wait for its two slots.
func TestDatabase_LockedDatabaseDoesNotBlockNewResource(t *testing.T) {
	// Not parallel, because it measures a time.
	const resources, limit = 100, 15 * time.Second
	namespace := newNamespace(t)
	locked := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, locked, symfony.InboxTable, symfony.InboxIndex)
	defer holdLock(t, locked, "messenger_inbox")()
	putSecretValues(t, namespace, "locked", map[string]string{"url": locked})
	putSecret(t, namespace, "url", pgtest.Shared(t).NewDatabase(t))
	for n := range resources {
		inbox := newInbox(t, namespace, "database: {secretRef: {name: locked}}")
		inbox.Name = fmt.Sprintf("locked-%d", n)
		apply(t, inbox)
	}
	var reconciler *Reconciler
	startManagerAs(t, apiConfig, func(r *Reconciler) { reconciler = r }, namespace)
	wait.Until(t, "all workers are occupied", func() bool {
		occupied := 0
		for range reconciler.active.Range {
			occupied++
		}
		return occupied >= DefaultConcurrency
	})

	// A changed Secret queues all its readers ahead of the new resource.
	putSecretValues(t, namespace, "locked", map[string]string{"url": locked, "revision": "2"})
	neighbor := newInbox(t, namespace, "")
	apply(t, neighbor)
	created := time.Now()
	awaitReady(t, neighbor)
	took := time.Since(created).Round(time.Millisecond)
	t.Logf("a new resource was Ready after %s", took)
	if took > limit {
		t.Errorf("a new resource was Ready after %s, want at most %s", took, limit)
	}
}

// deadInbox creates a resource for an unresponsive address. Each uses its own database name, so
// that they share no per-database state.
func deadInbox(t *testing.T, namespace, name, address string) *v1alpha1.MessagingInbox {
	t.Helper()
	putSecretValues(t, namespace, name, map[string]string{
		"url": fmt.Sprintf("postgresql://inbox:secret@%s/%s?sslmode=disable", address, name),
	})
	inbox := newInbox(t, namespace, "database: {secretRef: {name: "+name+"}}")
	inbox.Name = name
	apply(t, inbox)
	return inbox
}
