//go:build integration

package controllers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// observedSpec has a Redis transport, and a Doctrine failure transport in the inbox's database. The
// last transport keeps scans away from that table, which a transport with a Secret cannot do.
const observedSpec = `
  database: {secretRef: {name: database}}
  retention: {period: 1000h, applicationPeriod: 1000h}
  pruning: {schedule: '* * * * *'}
  transports:
  - {name: orders, type: redis, failureTransport: failed, queue: {secretRef: {name: redis}}}
  - {name: failed, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 336h}, queue: {secretRef: {name: failed}}}
  - {name: unscanned, type: doctrine, inbox: false, scan: false, queue: {table: messenger_messages}}`

// In the most common setup, the failure transport is in the inbox's database and needs no Secret of
// its own.
func TestObserve_ReusesInboxConnection(t *testing.T) {
	t.Parallel()
	namespace, target := newManagedNamespace(t), pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, target, symfony.MessagesTable,
		`INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
		SELECT '', '[]', queue, u, u FROM (SELECT now() AT TIME ZONE 'utc' AS u) now, unnest(ARRAY['failed', 'failed', 'other']) queue`)
	inbox := newInbox(t, namespace, `
  database: {secretRef: {name: database}}
  retention: {period: 1000h, applicationPeriod: 1000h}
  transports:
  - {name: orders, type: amqp, failureTransport: failed}
  - {name: failed, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 336h}, `+
		`queue: {table: messenger_messages, queue: failed}}`)
	apply(t, inbox)
	await(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionFalse, v1alpha1.ReasonProbeFailed,
		"failed (SecretNotFound): Secret database does not exist "+
			"in namespace "+namespace+". Correct its name in the spec, or create it. The operator notices a new Secret at once.")
	putSecretValues(t, namespace, "database", map[string]string{"url": target})
	awaitParity(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	mustReportPending(t, inbox, "failed", 2)
}

const (
	observedWorkQueue = "transports: [{name: orders, type: doctrine, queue: {name: default}}]"
	insertOverdue     = `INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
		VALUES ('', '[]', 'default', '2020-02-02', '2020-02-02')`
)

// startProbing reconciles until the status has the first probe's result. The returned function lets one
// minute pass, and waits for a probe that finds the queue changed.
func (s *harness) startProbing(t *testing.T) (awaitProbeAfterMinute func()) {
	t.Helper()
	var elapsed, changes atomic.Int64
	start := s.now
	clock := func() time.Time { return start.Add(time.Duration(elapsed.Load())) }
	s.observer = queuescan.NewObserver(observeInterval, clock, func(string) { changes.Add(1) })
	t.Cleanup(s.observer.Close)
	s.step(t)
	wait.Until(t, "the first probe ends", func() bool { return changes.Load() == 1 })
	s.step(t)
	return func() {
		elapsed.Store(int64(time.Minute))
		wait.Until(t, "the next probe finds the change", func() bool { return changes.Load() == 2 })
	}
}

func TestObserve_ProbesEveryMinuteWhileNotReady(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "schema: {policy: Verify}\n  "+observedWorkQueue)
	pgtest.ExecuteAt(t, s.target(t), symfony.MessagesTable)
	awaitProbeAfterMinute := s.startProbing(t)
	must.Equal(t, s.ready(), metav1.ConditionFalse, "Ready without the inbox table")

	pgtest.ExecuteAt(t, s.target(t), insertOverdue)
	awaitProbeAfterMinute()
}

func TestObserve_ProbesEveryMinuteDuringBacklog(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "retention: {applicationPeriod: 36500d}\n  "+observedWorkQueue) // The backlog does not block pruning.
	pgtest.ExecuteAt(t, s.target(t), symfony.MessagesTable, insertOverdue)
	awaitProbeAfterMinute := s.startProbing(t)
	s.mustWarn(t, v1alpha1.ReasonBacklog)
	must.Equal(t, needsManualFix(&s.inbox.Status, nil), false, "another cause of frequent probes")

	pgtest.ExecuteAt(t, s.target(t), "DELETE FROM messenger_messages")
	awaitProbeAfterMinute()
}

func TestObserve_ReportsTransports(t *testing.T) {
	t.Parallel()
	namespace, target := newManagedNamespace(t), pgtest.Shared(t).NewDatabase(t)
	broker := brokers.RunRedis(t)
	options := must.Get(redis.ParseURL(broker.URL())).Or(t)
	messages := redis.NewClient(options)
	t.Cleanup(func() { _ = messages.Close() })
	seedRedis(t, messages, 300)
	pgtest.ExecuteAt(t, target, symfony.MessagesTable,
		`INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
		SELECT '', '[]', 'failed', u, u FROM (SELECT now() AT TIME ZONE 'utc' - interval '50 hours 20 minutes' AS u) now`)
	putSecretValues(t, namespace, "database", map[string]string{"url": target})
	putSecretValues(t, namespace, "redis", map[string]string{"url": broker.URL() + "/orders/workers?redeliver_timeout=7200"})
	putSecretValues(t, namespace, "failed", map[string]string{"url": "doctrine://default?queue_name=failed"})
	inbox := newInbox(t, namespace, observedSpec)
	apply(t, inbox)

	seen := awaitParity(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	mustReportPending(t, inbox, "orders", 50)
	mustReportPending(t, inbox, "failed", 1)
	must.Equal(t, time.Since(seen.Status.Transports[1].OldestMessage.Time).Truncate(time.Hour), 50*time.Hour)
	observed := policy.Load(seen).State.Brokers["orders"]
	must.Equal(t, *observed.PendingEntries, 250)
	must.Equal(t, observed.RedeliverTimeout.Duration, 2*time.Hour, "from the DSN")
	mustMention(t, seen, v1alpha1.ConditionRetentionSafe, "orders has a maxPending of 250, not 100")

	t.Run("status is stable", func(t *testing.T) {
		awaitReadyParity(t, inbox)
		// A pruning tick may change the status, but the transport observations must be stable.
		mustStabilize(t, inbox, func(after *v1alpha1.MessagingInbox) any { return after.Status.Transports })
	})
	t.Run("a queue with scan: false is not passed to the Job", func(t *testing.T) {
		must.Equal(t, len(configOf(t, awaitRequestedJob(t, inbox)).Prune.Queues), 0, "scanned queues")
	})
	t.Run("message older than maxAge is unsafe", func(t *testing.T) { exceedMaxAge(t, inbox, target) })
	t.Run("backlog older than the retention is unsafe", func(t *testing.T) {
		stallWorkers(t, inbox, messages, broker.URL())
	})
	t.Run("broker outage keeps earlier observations", func(t *testing.T) {
		disconnectBroker(t, inbox, broker.URL())
	})
}

func exceedMaxAge(t *testing.T, inbox *v1alpha1.MessagingInbox, target string) {
	t.Helper()
	pgtest.ExecuteAt(t, target,
		`UPDATE messenger_messages SET created_at = '2020-02-02 02:02:02', available_at = '2020-02-02 02:02:02'`)
	// Changing the URL triggers an immediate probe.
	putSecretValues(t, inbox.Namespace, "failed", map[string]string{"url": "doctrine://default?queue_name=failed&revision=2"})
	awaitParity(t, inbox, v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonMaxAgeExceeded,
		"maxAge is 336h", "2020-02-02T02:02:02Z")
	// A failed probe does not clear the earlier finding.
	putSecretValues(t, inbox.Namespace, "failed", map[string]string{
		"url": "doctrine://default?queue_name=failed&table_name=gone",
	})
	unobserved := await(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionFalse, v1alpha1.ReasonProbeFailed)
	mustMention(t, unobserved, v1alpha1.ConditionRecordsProtected, "maxAge is 336h", "2020-02-02T02:02:02Z")
	pgtest.ExecuteAt(t, target, `DELETE FROM messenger_messages`)
	putSecretValues(t, inbox.Namespace, "failed", map[string]string{"url": "doctrine://default?queue_name=failed&revision=3"})
	awaitParity(t, inbox, v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

// stallWorkers simulates workers that have been stalled for 1100 hours.
func stallWorkers(t *testing.T, inbox *v1alpha1.MessagingInbox, messages *redis.Client, brokerURL string) {
	t.Helper()
	since := time.Now().Add(-1100*time.Hour - time.Minute)
	add := &redis.XAddArgs{Stream: "late", ID: fmt.Sprintf("%d-0", since.UnixMilli()), Values: []any{"message", "{}"}}
	must.Succeed(t,
		errors.Join(messages.XGroupCreateMkStream(t.Context(), "late", "workers", "0").Err(),
			messages.XAdd(t.Context(), add).Err()))
	putSecretValues(t, inbox.Namespace, "redis", map[string]string{"url": brokerURL + "/late/workers"})
	awaitParity(t, inbox, v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonBacklog,
		"transport orders", "longer than the maxDowntime of 24h", "othing is pruned")
	putSecretValues(t, inbox.Namespace, "redis", map[string]string{"url": brokerURL + "/orders/workers"})
	awaitParity(t, inbox, v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func disconnectBroker(t *testing.T, inbox *v1alpha1.MessagingInbox, brokerURL string) {
	t.Helper()
	putSecretValues(t, inbox.Namespace, "redis", map[string]string{"url": "redis://:hunter2@127.0.0.1:1/orders/workers"})
	down := awaitParity(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionFalse,
		v1alpha1.ReasonProbeFailed, "orders (Unreachable)", "127.0.0.1:1")
	if strings.Contains(describe(down), "hunter2") {
		t.Error("a password is in the status")
	}
	if kept := policy.Load(down).State.Brokers["orders"]; kept == nil || kept.PendingEntries == nil {
		t.Errorf("the earlier observation was dropped: %+v", kept)
	}
	putSecretValues(t, inbox.Namespace, "redis", map[string]string{"url": brokerURL + "/orders/workers"})
	awaitParity(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func seedRedis(t *testing.T, messages *redis.Client, count int) {
	t.Helper()
	ctx := context.Background()
	must.Succeed(t, messages.XGroupCreateMkStream(ctx, "orders", "workers", "0").Err())
	for range count {
		must.Succeed(t, messages.XAdd(ctx, &redis.XAddArgs{Stream: "orders", Values: []any{"message", "{}"}}).Err())
	}
	must.Succeed(t,
		messages.XReadGroup(ctx,
			&redis.XReadGroupArgs{
				Group: "workers", Consumer: "one", Streams: []string{"orders", ">"}, Count: int64(count) - 50,
			}).Err())
}
