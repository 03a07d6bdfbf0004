package controllers

import (
	"cmp"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
)

// The InboxPruningBehind alert compares the oldest record with this cutoff, even after the
// retention is shortened.
func TestSnapshot_UsesCutoffOfLastRun(t *testing.T) {
	now := time.Now()
	cutoff := now.Add(-194 * time.Hour)
	inbox := &v1alpha1.MessagingInbox{Status: v1alpha1.MessagingInboxStatus{
		Retention: &v1alpha1.RetentionStatus{PruneAfter: &v1alpha1.CompactDuration{Duration: 168 * time.Hour}},
		Pruning: &v1alpha1.PruningStatus{
			LastRun: &v1alpha1.PruningRun{CompletedAt: metav1.Time{Time: now}, Cutoff: &metav1.Time{Time: cutoff}},
		},
	}}
	must.Equal(t, snapshotOf(&policy.Decision{MessagingInbox: inbox}, now).Pruning.LastCutoff, cutoff, "the cutoff")
}

func TestSnapshot_ReportsSinceWhenPruningIsBehind(t *testing.T) {
	now := time.Now()
	inbox := &v1alpha1.MessagingInbox{}
	inbox.Status.Pruning = &v1alpha1.PruningStatus{BehindSince: &metav1.Time{Time: now.Add(-time.Hour)}}
	must.Equal(t, snapshotOf(&policy.Decision{MessagingInbox: inbox}, now).Pruning.BehindSince, now.Add(-time.Hour))
}

func TestSnapshot_ReportsSinceWhenTransportIsUndeclared(t *testing.T) {
	now := time.Now()
	inbox := &v1alpha1.MessagingInbox{}
	inbox.Status.Table = &v1alpha1.TableStatus{
		UncoveredTransports: []v1alpha1.UncoveredTransport{{Name: "mail", Since: metav1.NewTime(now.Add(-time.Hour))}},
	}
	must.Equal(t, snapshotOf(&policy.Decision{MessagingInbox: inbox}, now).UndeclaredSince, now.Add(-time.Hour))
}

func TestSnapshot_ReportsScannedFailureQueue(t *testing.T) {
	const day = 24 * time.Hour
	const document = `apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {secretRef: {name: database}}
  retention: {applicationPeriod: 7d}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 48h}}`
	now := time.Now()
	for name, test := range map[string]struct {
		queues []string // their oldest messages are 40, 39, ... days old
		queue  *v1alpha1.QueueSpec
		want   time.Duration // -1: no series
	}{
		"transport name":          {[]string{"other", "failed"}, nil, 39 * day},
		"declared queue name":     {[]string{"failed", "dead"}, &v1alpha1.QueueSpec{Name: "dead"}, 39 * day},
		"oldest undeclared queue": {[]string{"orders", "default", "dead", "other"}, nil, 38 * day},
		"declared queue is empty": {[]string{"other"}, &v1alpha1.QueueSpec{Name: "dead"}, -1},
		"work queues only":        {[]string{"orders", "default"}, nil, -1},
	} {
		t.Run(name, func(t *testing.T) {
			scan := &v1alpha1.ScanResult{RecordsRenewed: 7}
			for i, queue := range test.queues {
				oldest := metav1.NewTime(now.Add(time.Duration(i-40) * day))
				scan.Queues = append(scan.Queues, v1alpha1.ScannedQueue{Queue: queue, OldestMessage: &oldest})
			}
			inbox := &v1alpha1.MessagingInbox{Spec: must.Get(manifest.Parse("inbox.yaml", []byte(document))).Or(t)[0].Spec}
			inbox.Spec.Transports[1].Queue = test.queue
			inbox.Status = v1alpha1.MessagingInboxStatus{
				Renewal: &v1alpha1.RenewalStatus{
					LastScan: &metav1.Time{Time: now}, Deadline: &metav1.Time{Time: now.Add(day)},
				},
				Pruning:    &v1alpha1.PruningStatus{LastRun: &v1alpha1.PruningRun{Scan: scan}},
				Transports: []v1alpha1.TransportStatus{{Name: "failed"}},
			}
			snapshot := snapshotOf(&policy.Decision{MessagingInbox: inbox}, now)

			failed, renewal := snapshot.Transports[0], snapshot.Renewal
			must.Equal(t, *cmp.Or(failed.OldestFailedAge, new(time.Duration(-1))), test.want)
			must.Equal(t, renewal.Deadline.Sub(renewal.LastScan), day)
			must.Equal(t, *renewal.Records, 7)
			must.Equal(t, *renewal.Interval > 0, true)
		})
	}
}

func TestOldestScannedMessages_IgnoresTableRowsForRedisTransport(t *testing.T) {
	spec := &v1alpha1.MessagingInboxSpec{Transports: []v1alpha1.Transport{
		{Name: "orders", Type: v1alpha1.TransportRedis, FailureTransport: "failed"},
		{Name: "failed", Type: v1alpha1.TransportRedis, Inbox: new(false), Queue: &v1alpha1.QueueSpec{Name: "dead"}},
	}}
	spec.Transports[1].Queue.SecretRef = &v1alpha1.SecretKeyReference{Name: "redis"}
	row, entry := metav1.Unix(1, 0), metav1.Unix(2, 0)
	scan := &v1alpha1.ScanResult{Queues: []v1alpha1.ScannedQueue{
		{Source: "public.messenger_messages", Queue: "failed", OldestMessage: &row},
		{Source: "stream dead at redis://redis:6379", Queue: "failed", OldestMessage: &entry},
	}}
	must.Equal(t, oldestScannedMessages(spec, scan)["failed"].Unix(), 2)
}

func TestSnapshot_ReportsOutboxesAsOfLastScan(t *testing.T) {
	scanned := metav1.Now()
	inbox := &v1alpha1.MessagingInbox{Status: v1alpha1.MessagingInboxStatus{
		Transports: []v1alpha1.TransportStatus{{Name: "busy"}, {Name: "empty"}, {Name: "unread"}},
		Pruning:    &v1alpha1.PruningStatus{LastRun: &v1alpha1.PruningRun{Result: v1alpha1.RunFailed}},
		Renewal: &v1alpha1.RenewalStatus{
			Outboxes: []v1alpha1.ScannedOutbox{
				{Transport: "busy", Waiting: 3, Overdue: v1alpha1.CompactDuration{Duration: 5 * time.Second}},
				{Transport: "empty"},
			},
		},
	}}

	transports := transportSnapshots(inbox, scanned.Add(24*time.Hour))

	busy, empty, unread := transports[0], transports[1], transports[2]
	must.Equal(t, *busy.OutboxWaiting, 3)
	must.Equal(t, *busy.OutboxOverdue, 5*time.Second)
	must.Equal(t, *empty.OutboxWaiting, 0)
	must.Equal(t, *empty.OutboxOverdue, 0)
	must.Equal(t, unread.OutboxWaiting, nil)
	must.Equal(t, unread.OutboxOverdue, nil)
}

func TestRenewalSnapshot_ExpectsScheduledPauseThatEndsBeforeDeadline(t *testing.T) {
	friday := time.Date(2026, time.January, 2, 19, 0, 0, 0, time.UTC)
	inbox := &v1alpha1.MessagingInbox{Spec: v1alpha1.MessagingInboxSpec{
		Transports: []v1alpha1.Transport{
			{Name: "orders", Type: v1alpha1.TransportDoctrine, FailureTransport: "failed"},
			{Name: "failed", Type: v1alpha1.TransportDoctrine, Inbox: new(false)},
		},
		Retention: v1alpha1.RetentionSpec{ApplicationPeriod: v1alpha1.NewDuration(7 * 24 * time.Hour)},
	}}
	inbox.Spec.Pruning.Schedule, inbox.Spec.Pruning.TimeZone = "*/15 7-19 * * 1-5", "UTC"
	for deadline, want := range map[time.Duration]time.Duration{70 * time.Hour: 61 * time.Hour, 50 * time.Hour: 2 * time.Hour} {
		inbox.Status.Renewal = &v1alpha1.RenewalStatus{
			LastScan: &metav1.Time{Time: friday}, Deadline: &metav1.Time{Time: friday.Add(deadline)},
		}
		must.Equal(t, renewalSnapshot(inbox, 12*time.Hour).Interval.Truncate(time.Hour), want, deadline)
	}
}

func TestSnapshot_ReportsSinceWhenFirstScanIsPending(t *testing.T) {
	since := metav1.NewTime(time.Unix(1_750_000_000, 0))
	renewed := func(status metav1.ConditionStatus) []metav1.Condition {
		return []metav1.Condition{{Type: v1alpha1.ConditionRecordsRenewed, Status: status, LastTransitionTime: since}}
	}
	for name, test := range map[string]struct {
		conditions []metav1.Condition
		renewal    *v1alpha1.RenewalStatus
		want       time.Time
	}{
		"nothing to scan":        {},
		"database never reached": {renewed(metav1.ConditionUnknown), nil, since.Time},
		"every scan failed":      {renewed(metav1.ConditionFalse), &v1alpha1.RenewalStatus{}, since.Time},
		"a scan has completed":   {renewed(metav1.ConditionFalse), &v1alpha1.RenewalStatus{LastScan: &since}, time.Time{}},
	} {
		inbox := &v1alpha1.MessagingInbox{Status: v1alpha1.MessagingInboxStatus{Conditions: test.conditions, Renewal: test.renewal}}
		must.Equal(t, snapshotOf(&policy.Decision{MessagingInbox: inbox}, time.Now()).Renewal.PendingSince, test.want, name)
	}
}

func TestScannedQueueName_UsesTransportNameForRedis(t *testing.T) {
	failed := &v1alpha1.Transport{Name: "failed", Type: v1alpha1.TransportRedis, Queue: &v1alpha1.QueueSpec{Name: "stream"}}
	must.Equal(t, scannedQueueName(failed), "failed")
}
