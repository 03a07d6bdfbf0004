package statusview

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestRunOutcome(t *testing.T) {
	for want, run := range map[string]v1alpha1.PruningRun{
		"Done, 7 rows deleted": {Result: v1alpha1.RunDone, RowsDeleted: 7, WorkedPercent: new(int32(100))},
		"Done, 7 rows deleted, active 23% of the time, yielding to other sessions": {
			Result: v1alpha1.RunDone, RowsDeleted: 7, WorkedPercent: new(int32(23)), YieldedTo: "OtherSessions",
		},
		"TimeLimit, 7 rows deleted in 10m0s, active 4% of the time, at a fixed pace, behind by 25m0s": {
			Result: v1alpha1.RunTimeLimit, RowsDeleted: 7, WorkedPercent: new(int32(4)), YieldedTo: "Pace",
			Duration: &metav1.Duration{Duration: 10 * time.Minute}, Behind: &metav1.Duration{Duration: 25 * time.Minute},
		},
		"Done, 8 rows deleted": {Result: v1alpha1.RunDone, RowsDeleted: 8, WorkedPercent: new(int32(4)), YieldedTo: "Unknown"},
		"Done, renewal only":   {Result: v1alpha1.RunDone, RenewOnly: true},
	} {
		must.Equal(t, RunOutcome(&run), want)
	}
}

func TestShow_DescribesRenewal(t *testing.T) {
	in := func(hours time.Duration) *metav1.Time { return &metav1.Time{Time: now.Add(hours * time.Hour)} }
	for name, test := range map[string]struct {
		status v1alpha1.RenewalStatus
		scan   *v1alpha1.ScanResult
		want   string
	}{
		"before the first run": {want: "no complete scan yet"},
		"during the hold": {
			v1alpha1.RenewalStatus{LastScan: in(-1), HoldUntil: in(30), Deadline: in(120)},
			&v1alpha1.ScanResult{RecordsRenewed: 1, Queues: []v1alpha1.ScannedQueue{
				{Source: "public.messenger_messages", Queue: "failed", OldestMessage: in(-40 * 24)},
			}},
			"last complete scan 60m ago; 1 renewed, oldest message 40d ago (queue failed in public.messenger_messages); " +
				"deletion on hold for 30h; deadline in 5d",
		},
		"after the hold": {
			v1alpha1.RenewalStatus{LastScan: in(-2), HoldUntil: in(-1)}, &v1alpha1.ScanResult{},
			"last complete scan 120m ago; 0 renewed; deletion on hold until the next complete scan",
		},
		"overdue": {
			v1alpha1.RenewalStatus{LastScan: in(-144), Deadline: in(-23)}, &v1alpha1.ScanResult{Problem: "no table"},
			"last complete scan 6d ago; the last attempt was incomplete; deadline missed 23h ago",
		},
	} {
		t.Run(name, func(t *testing.T) {
			inbox := read(t, "ready")
			inbox.Status.Renewal, inbox.Status.Pruning.LastRun.Scan = &test.status, test.scan
			must.Say(t, show(t, inbox, Options{Now: now, Width: 200}), "\nRenewal   "+test.want+"\n")
		})
	}
}
