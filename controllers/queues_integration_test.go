//go:build integration

package controllers

import (
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// parked is the index of the transport "parked" in twoFailureQueues.
const parked = 0

// twoFailureQueues returns a spec for newApplicationOf with a second failure queue, "parked". It comes
// first, so that a run must continue after a problem with it. queue holds its fields as YAML.
func twoFailureQueues(transportType, queue string) string {
	return fmt.Sprintf(`transports:
  - {name: parked, type: %s, inbox: false, queue: {%s}}
  - {name: mail, type: amqp, failureTransport: parked}
  - {name: orders, type: doctrine, failureTransport: failed, queue: {name: default}}
  - {name: failed, type: doctrine, inbox: false, queue: {name: failed}}
  redelivery: {maxHandlerTime: 1s}`, transportType, queue)
}

// seedRedis creates the stream "parked", with the message of one of newApplication's records.
func seedRedis(t *testing.T, server *brokers.Redis) {
	t.Helper()
	messages := server.Client()
	must.Cleanup(t, messages.Close)
	must.Succeed(t, messages.XGroupCreateMkStream(t.Context(), "parked", "symfony", "0").Err())
	must.Succeed(t, messages.Do(t.Context(), "XADD", "parked", "*", "message", symfony.Entry(symfony.JSON("2"))).Err())
}

// runNow executes the run that is due. If there is none, it requests one, as inbox prune --now does.
func (s *harness) runNow(t *testing.T) *v1alpha1.PruningRun {
	t.Helper()
	s.step(t)
	if !s.hasActiveJob(t) {
		s.request(t, v1alpha1.RequestPrune)
	}
	return s.runJob(t)
}

// mustScan executes a run, which must scan all queues.
func (s *harness) mustScan(t *testing.T) *v1alpha1.ScanResult {
	t.Helper()
	run := s.runNow(t)
	s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	return run.Scan
}

// mustFailScan executes a run, after which the status must report a problem with the given substrings.
func (s *harness) mustFailScan(t *testing.T, wantText ...string) *v1alpha1.PruningRun {
	t.Helper()
	run := s.runNow(t)
	s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalIncomplete, wantText...)
	return run
}

// Symfony creates a stream with its first message, so a missing stream does not fail the scan.
func TestQueue_RunReportsWrongStreamUntilFixed(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	seedRedis(t, server)
	s := newApplicationOf(t, twoFailureQueues("redis", "secretRef: {name: parked}"))
	putSecretValues(t, s.inbox.Namespace, "parked", map[string]string{"url": server.URL() + "/other"})
	must.Equal(t, s.runNow(t).RowsDeleted, 0)
	s.mustWarn(t, v1alpha1.ReasonUnreadableMessages, "stream other at "+server.URL()+" does not exist", "queue.name")

	putSecretValues(t, s.inbox.Namespace, "parked", map[string]string{"url": server.URL() + "/parked"})
	s.request(t, v1alpha1.RequestPrune)
	must.Equal(t, s.runJob(t).Scan.RecordsRenewed, 1, "records renewed for the fixed queue")
	s.mustBeSafe(t)
}

func TestQueue_JobScansOldFailureQueueAfterMove(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	seedRedis(t, server)
	beforeMove := twoFailureQueues("redis", "secretRef: {name: parked}")
	s := newApplicationOf(t, strings.Replace(beforeMove, "failureTransport: parked", "failureTransport: failed", 1))
	run := s.mustFailScan(t, "Secret parked", "If the queue was drained, remove the transport.")
	must.Equal(t, run.Scan.RecordsRenewed, 1, "records renewed for the new queue")

	putSecretValues(t, s.inbox.Namespace, "parked", map[string]string{"url": server.URL() + "/parked"})
	must.Equal(t, s.mustScan(t).RecordsRenewed, 1, "records renewed for the old queue")
}

func TestQueue_WithoutScanIsNotPassedToJob(t *testing.T) {
	t.Parallel()
	_, job := newWithFirstJob(t, `pruning: {schedule: '@hourly'}
  transports:
  - {name: orders, type: redis, failureTransport: failed, scan: false, queue: {secretRef: {name: redis}}}
  - {name: failed, type: redis, inbox: false, scan: false, redelivery: {maxAge: 48h}, queue: {secretRef: {name: redis}}}`)
	must.Equal(t, len(configOf(t, job).Prune.Queues), 0, "scanned queues")
	must.Equal(t, len(job.Spec.Template.Spec.Volumes[0].Projected.Sources), 1, "mounted Secrets")
}

func TestQueue_CRDRejectsUnscannableQueue(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	for transportType, want := range map[v1alpha1.TransportType]string{
		v1alpha1.TransportAMQP:  "only Doctrine and Redis queues can be scanned: remove queue",
		v1alpha1.TransportRedis: "is required for a Redis queue",
	} {
		inbox := newInbox(t, namespace, "")
		inbox.Spec.Transports[0].Type = transportType
		inbox.Spec.Transports[0].Queue = &v1alpha1.QueueSpec{Name: "orders"}
		must.Fail(t, kube.Create(t.Context(), inbox), "spec.transports[0].queue", want)
	}
}

// countConnections returns a URL that reaches the same server through a relay, which counts connections.
func countConnections(t *testing.T, serverURL string, count *atomic.Int64) string {
	t.Helper()
	listener := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")).Or(t)
	must.Cleanup(t, listener.Close)
	address := must.Get(url.Parse(serverURL)).Or(t).Host
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // Either side may close the connection.
		_ = to.Close()
	}
	go func() {
		for {
			accepted, err := listener.Accept()
			if err != nil {
				return
			}
			count.Add(1)
			server, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
			if err != nil {
				_ = accepted.Close()
				continue
			}
			go forward(accepted, server)
			go forward(server, accepted)
		}
	}()
	return strings.Replace(serverURL, address, listener.Addr().String(), 1)
}

// The manager can clear the loss of a reset only by looking into the queue table, and it does that only
// in the inbox's database.
func TestQueue_ManagerStaysInInboxDatabaseAfterReset(t *testing.T) {
	t.Parallel()
	otherDatabase := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, otherDatabase, symfony.MessagesTable)
	for name, test := range map[string]struct {
		transport, url string
		wantLost       bool
	}{
		"the inbox's database": {"type: doctrine", otherDatabase, false},
		"another database":     {"type: doctrine, queue: {secretRef: {name: queue}}", otherDatabase, true},
		"Redis":                {"type: redis, queue: {secretRef: {name: queue}}", brokers.RunRedis(t).URL() + "/failed", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newHarness(t, fmt.Sprintf(`transports:
  - {name: orders, failureTransport: failed, %s}
  - {name: failed, inbox: false, %[1]s}`, test.transport))
			var connections atomic.Int64
			putSecretValues(t, s.inbox.Namespace, "queue", map[string]string{"url": countConnections(t, test.url, &connections)})
			pgtest.ExecuteAt(t, s.target(t), symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable, steadyRecords)
			s.step(t)
			s.step(t)

			pgtest.ExecuteAt(t, s.target(t), "TRUNCATE messenger_inbox, messenger_messages")
			s.step(t)
			must.Equal(t, containsText(drain(s.events), "Warning RecordsLost"), true, "the loss has an event")
			s.advance(t, s.Recheck)
			lost := slices.ContainsFunc(s.inbox.Status.Warnings, func(w v1alpha1.Warning) bool {
				return w.Reason == v1alpha1.ReasonRecordsLost
			})
			must.Equal(t, lost, test.wantLost, "the status warns of the loss")
			must.Equal(t, connections.Load(), 0, "connections to the queue's server")
		})
	}
}

func TestQueue_HealthyResourceLogsInAtMost18TimesAnHour(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	seedRedis(t, server)
	s := newApplicationOf(t, twoFailureQueues("redis", "secretRef: {name: redis}"))
	var logins atomic.Int64
	putSecret(t, s.inbox.Namespace, "url", countConnections(t, s.target(t), &logins))
	putSecretValues(t, s.inbox.Namespace, "redis", map[string]string{"url": countConnections(t, server.URL()+"/parked", &logins)})
	s.mustScan(t)
	s.now = s.now.Add(30 * time.Minute) // The hour has one tick.

	logins.Store(0)
	runs := 0
	for end := s.now.Add(time.Hour); s.now.Before(end); {
		wait := s.step(t).RequeueAfter
		if s.hasActiveJob(t) {
			runs++
			job := activeJob(t, s.jobs(t))
			s.advance(t, wait) // the check of its pod
			s.step(t)          // the event that the pod is no longer ready
			byManager := logins.Load()
			report := must.Get(runPod(t, job)).Or(t)
			logins.Store(byManager)
			s.finishJob(t, job, 0, &report)
			continue // The finished Job triggers a reconcile.
		}
		must.Equal(t, meta.IsStatusConditionTrue(s.inbox.Status.Conditions, v1alpha1.ConditionReady), true, describe(s.inbox))
		s.now = s.now.Add(wait)
	}
	must.Equal(t, runs, 1, "runs")
	t.Logf("%d logins", logins.Load())
	must.Equal(t, logins.Load() <= 18, true, "at most 18 logins")
}
