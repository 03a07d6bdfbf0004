package policy

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestPlanLease_IsProvisionalUnlessWriterMayLowerIt(t *testing.T) {
	for name, test := range map[string]struct {
		edit                    func(*world)
		provisional, standalone bool
	}{
		"manager":                    {func(*world) {}, false, false},
		"manager after a lost state": {loseState, true, false},
		"CLI with a manager's lease": {func(w *world) { w.facts.Standalone = true }, true, false},
		"CLI with its own lease": {func(w *world) {
			w.facts.Standalone = true
			w.facts.Leases.ID = ""
		}, false, true},
	} {
		w := newWorld(t, ordinary)
		test.edit(w)
		claim := w.step().PublishLease
		must.Equal(t, claim.Provisional, test.provisional, name)
		must.Equal(t, claim.Standalone, test.standalone, name)
	}
}

// otherScanningLease adds the lease of another resource that scans queues, but has not completed a scan.
func otherScanningLease(w *world) {
	claim := lease.Claim{ID: "abcdef0123", Transports: []string{"orders"}, Retention: time.Hour, Scope: "queues"}
	for _, write := range w.facts.Leases.Current.Publish(claim) {
		w.facts.Leases.Current.Add(write.ID, w.now)
	}
}

func TestUpdateOtherLeases_ReportsHoldOnlyWhileSafeCutoffKeepsExpiredRecords(t *testing.T) {
	w := newWorld(t, everyMinute).step()
	otherScanningLease(w)
	w.startRun()
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone})
	w.mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "kept for now", "lease abcdef0123")

	leases := w.facts.Leases.Current
	caughtUp := func(redelivery.ScanState, time.Time) redelivery.ScanState {
		return redelivery.ScanState{LastScan: start, SafeCutoff: hoursAgo(1).Time}
	}
	for _, write := range leases.AdvanceScan("abcdef0123", "queues", nil, caughtUp, lease.Completeness{}) {
		leases.Add(write.ID, start)
	}
	must.Equal(t, conditionOf(w.step().Decision, v1alpha1.ConditionPruningHealthy).Message, "Job prune deleted 0 expired records.")
}

func TestOtherLeases_ListsEachLeaseOnceWithBoundedRetention(t *testing.T) {
	shown := otherLeases(lease.Verdict{Others: []lease.Lease{
		{ID: "a", Retention: lease.Unbounded}, {ID: "b", Retention: 2 * time.Hour}, {ID: "b", Retention: time.Hour},
	}})
	must.Equal(t, len(shown), 2)
	must.Equal(t, shown[0].Retention, nil)
	must.Equal(t, shown[1].Retention.Duration, 2*time.Hour)
}

// withAbandonedLease returns a resource that warns about a longer lease, last refreshed two days ago.
func withAbandonedLease(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, everyMinute)
	claim := lease.Claim{ID: "abcdef0123", Transports: []string{"orders"}, Retention: 500 * time.Hour}
	w.facts.Leases.Current = leasesWith(claim, hoursAgo(48).Time)
	w.facts.Leases.Current.Now = start
	return w.step()
}

func TestAcknowledgedLease_ReleasesOnlyLeaseThatStatusShows(t *testing.T) {
	w := withAbandonedLease(t)
	id := w.Status.Warnings[0].ID
	must.Equal(t, w.annotate(v1alpha1.AcknowledgeAnnotation, "another").ReleaseLease, nil)
	w.inbox.Status.Warnings = nil
	must.Equal(t, w.annotate(v1alpha1.AcknowledgeAnnotation, id).ReleaseLease, nil, "before the warning is stored")
	must.Equal(t, w.step().ReleaseLease.ID, "abcdef0123")

	w.facts.Leases.ReleaseFailure = "permission denied"
	must.Contain(t, w.step().Status.Warnings[0].Message, "It cannot be released: permission denied")
}

func TestAbandonedLease_LastsUntilExpiryWhileLeasesAreUnread(t *testing.T) {
	w := withAbandonedLease(t)
	remaining := w.Status.Warnings[0].Until.Sub(w.now)
	unreachable(w)
	must.EqualList(t, w.advance(remaining).warnings(), []string{v1alpha1.ReasonAbandonedLease})
	must.EqualList(t, w.advance(time.Second).warnings(), nil)
}

func TestAbandonedLease_WaitsForFirstScanUnlessRetentionIsLonger(t *testing.T) {
	withFormerLease := func(retention time.Duration) *world {
		w := newWorld(t, ordinary)
		claim := lease.Claim{ID: "abcdef0123", Transports: []string{"orders"}, Retention: retention, Scope: "queues"}
		w.facts.Leases.Current = leasesWith(claim, hoursAgo(48).Time)
		w.facts.Leases.Current.Now = start
		return w.step()
	}
	abandoned := []string{v1alpha1.ReasonAbandonedLease}
	must.EqualList(t, withFormerLease(500*time.Hour).warnings(), abandoned)

	w := withFormerLease(time.Hour)
	must.EqualList(t, w.warnings(), nil)

	// The former lease has other queues, so the scan does not replace its cutoff.
	w.addScanState(redelivery.ScanState{LastScan: start})
	must.EqualList(t, w.step().warnings(), abandoned)

	w.facts.Leases.Current.Now = start.Add(26 * time.Hour)
	must.EqualList(t, w.advance(26*time.Hour).warnings(), abandoned)
}

func TestLoad_RecoversRetentionFromLeaseAfterLostState(t *testing.T) {
	w := newWorld(t, everyMinute).step()
	own := leasesWith(lease.Claim{ID: w.Lease, Transports: []string{"orders"}, Retention: 900 * time.Hour}, start)
	w.facts.Leases.Found = own
	w.facts.Leases.Current = own
	must.Equal(t, w.step().State.Previous, nil, "while the state is intact")
	loseState(w)
	must.Equal(t, w.step().State.Previous.Required, 900*time.Hour)
}
