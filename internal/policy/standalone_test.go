package policy

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/must"
)

func newCheck(t *testing.T, spec, leaseID string) *world {
	t.Helper()
	w := newWorld(t, ordinary+spec)
	w.facts.Standalone, w.facts.Leases.ID = true, leaseID
	return w
}

func TestRecordsRenewed_JudgesScheduleOnlyOfNamedLease(t *testing.T) {
	const lastScan, pastDeadline = "last renewed at 2026-05-04T12:00:00Z", 240 * time.Hour
	for name, test := range map[string]struct {
		leaseID      string
		pause        time.Duration
		status       metav1.ConditionStatus
		reason, says string
	}{
		"manifest that just ran": {"", time.Minute, metav1.ConditionUnknown, v1alpha1.ReasonPending, lastScan},
		"manifest that stopped":  {"", pastDeadline, metav1.ConditionUnknown, v1alpha1.ReasonPending, lastScan},
		"resource in time":       {"0123456789", 120 * time.Hour, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, lastScan},
		"resource that stopped":  {"0123456789", pastDeadline, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue, "was due at"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCheck(t, "", test.leaseID).step()
			w.scannedAt(start)
			w.advance(test.pause).mustBe(v1alpha1.ConditionRecordsRenewed, test.status, test.reason, test.says)
			must.Equal(t, slices.Contains(w.warnings(), v1alpha1.ReasonRenewalOverdue), test.status == metav1.ConditionFalse)
		})
	}
}

func TestRetentionSafe_NamesNoScheduleThatManifestOmits(t *testing.T) {
	const fast = "type: doctrine, redelivery: {redeliverTimeout: 10s}"
	w := newWorld(t, "transports: [{name: orders, failureTransport: failed, "+fast+"}, {name: failed, inbox: false, "+fast+"}]\n"+
		"  redelivery: {maxDowntime: 1m}\n  retention: {applicationPeriod: 1h}")
	w.step().mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionFalse, v1alpha1.ReasonTooShort, "Hourly runs are too rare")
}

func TestEvaluate_OffersNoClusterStepToManifest(t *testing.T) {
	clusterTerm := regexp.MustCompile(`kubectl|(?i:secret|schedule)|Job|status\.schema`)
	missing := func(w *world) { w.facts.Database.Schema = missingTable() }
	for name, test := range map[string]struct {
		spec string
		edit func(*world)
		says string
	}{
		"healthy":       {"", func(*world) {}, "A check does not prune"},
		"missing table": {"", missing, "run inbox migrate on this manifest."},
		"policy Verify": {"schema: {policy: Verify}", missing, "--dry-run"},
		"policy Plan":   {"schema: {policy: Plan}", missing, "--dry-run and set"},
		"suspended":     {"suspend: true", missing, "--dry-run"},
		"longer lease": {"", func(w *world) {
			leases := leasesWith(lease.Claim{ID: w.facts.Leases.ID, Transports: []string{"orders"}, Retention: 900 * time.Hour}, start)
			w.facts.Leases.Found, w.facts.Leases.Current = leases, leases
		}, "from before the spec changed"},
		"late scan": {"", func(w *world) {
			w.step().scannedAt(start)
			w.step().inbox.Status.Renewal.LastLateScan = &metav1.Time{Time: start}
		}, "Renewal resumed late"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCheck(t, test.spec, "0123456789")
			test.edit(w)
			var printed string
			for _, c := range w.step().Status.Conditions {
				printed += c.Message + "\n"
			}
			for _, warning := range w.Status.Warnings {
				printed += warning.Message + "\n"
			}
			must.Contain(t, printed, test.says)
			must.Equal(t, clusterTerm.FindString(printed), "", printed)
		})
	}
}

func TestRecordsRenewed_GivesTimeOfLastScanOnlyInCheck(t *testing.T) {
	for standalone, says := range map[bool]string{true: "last renewed at", false: "in the scanned queues are renewed"} {
		w := newWorld(t, ordinary)
		w.facts.Standalone = standalone
		w.step().scannedAt(start)
		w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, says)
	}
}

func TestRecordsRenewed_SaysWhatReadOnlyScanCanRenew(t *testing.T) {
	w := newCheck(t, "", "")
	w.facts.Scan = &v1alpha1.ScanResult{Queues: []v1alpha1.ScannedQueue{{Source: "failed"}}}
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonPending,
		"of the messages in failed can be renewed")
	w.facts.Scan.Unreadable = 1
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonPending,
		"of the readable messages in failed")
	w.facts.Scan = &v1alpha1.ScanResult{Problem: "no table"}
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalIncomplete, "no table")
}

func TestRetentionSafe_TellsCheckHowToPruneBeforeSymfony(t *testing.T) {
	for spec, want := range map[string]string{
		"":                                 "",
		"retention: {period: 168h}":        "Lower or unset spec.retention.period.",
		"pruning: {schedule: '0 0 * * *'}": "Prune more often.",
	} {
		_, advice, _ := strings.Cut(conditionOf(newCheck(t, spec, "").step().Decision, v1alpha1.ConditionRetentionSafe).Message,
			"Symfony deletes records first, inside a handler. ")
		must.Equal(t, advice, want, spec)
	}

	w := newCheck(t, "", "")
	otherLease(200 * time.Hour)(w)
	w.step().mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "Raise its inbox.retention")
}
