package policy

import (
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func newCheck(t *testing.T, spec, leaseID string) *world {
	t.Helper()
	w := newWorld(t, ordinary+spec)
	w.facts.Standalone, w.facts.Leases.ID = true, leaseID
	return w
}

func TestRecordsRenewed_ReportsOverdueRunFromCron(t *testing.T) {
	for name, test := range map[string]struct {
		leaseID string
		pause   time.Duration
		status  metav1.ConditionStatus
		reason  string
	}{
		"daily run":         {"", 25 * time.Hour, metav1.ConditionTrue, v1alpha1.ReasonSucceeded},
		"missed run":        {"", 25*time.Hour + time.Second, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue},
		"deployed resource": {"0123456789", 120 * time.Hour, metav1.ConditionTrue, v1alpha1.ReasonSucceeded},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCheck(t, "", test.leaseID).step()
			w.scannedAt(start)
			mustBe(t, conditionOf(w.advance(test.pause).Decision, v1alpha1.ConditionRecordsRenewed), test.status, test.reason,
				"last renewed at 2026-05-04T12:00:00Z")
		})
	}
}

func TestRecordsRenewed_ReportsForgottenDryRunFromCron(t *testing.T) {
	w := newCheck(t, "pruning: {dryRun: true}", "").step()
	w.scannedAt(start)
	mustBe(t, conditionOf(w.advance(26*time.Hour).Decision, v1alpha1.ConditionRecordsRenewed),
		metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue, "Set spec.pruning.dryRun to false")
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
		"healthy":        {"", func(*world) {}, "A check does not prune"},
		"missing table":  {"", missing, "run inbox migrate on this manifest."},
		"policy Observe": {"schema: {policy: Observe}", missing, "--dry-run"},
		"policy Plan":    {"schema: {policy: Plan}", missing, "--dry-run and set"},
		"suspended":      {"suspend: true", missing, "--dry-run"},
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

// storeScan adds a scan to the leases.
func (w *world) storeScan(id string, at time.Time, sources ...string) {
	leases := w.facts.Leases.Current
	var parsed []queuestate.Source
	for _, source := range sources {
		parsed = append(parsed, queuestate.ParseSource(source))
	}
	scan := func(redelivery.ScanState, time.Time) redelivery.ScanState { return redelivery.ScanState{LastScan: at} }
	for _, write := range leases.AdvanceScan(id, w.Renewal.Scope, parsed, scan, lease.Completeness{}) {
		leases.Add(write.ID, at)
	}
}

func TestRecordsRenewed_AsksWhetherAnyLeaseScannedTheQueues(t *testing.T) {
	const (
		table  = "public.messenger_messages"
		stream = "stream failed at redis:6379"
		never  = time.Duration(0)
		recent = 25 * time.Hour
		old    = 26 * time.Hour
		trial  = 240 * time.Hour
	)
	for name, test := range map[string]struct {
		spec, leaseID string
		queues        []string
		own, other    time.Duration // the ages of the last scans
		overdue       bool
	}{
		"never scanned":                  {queues: []string{table}},
		"renamed, and cron runs":         {queues: []string{table}, own: time.Hour, other: trial},
		"renamed, then cron stopped":     {queues: []string{table}, own: old, other: trial, overdue: true},
		"renamed, and never run":         {queues: []string{table}, other: old, overdue: true},
		"the operator has taken over":    {queues: []string{table}, own: trial, other: recent},
		"the operator has stopped too":   {queues: []string{table}, own: trial, other: old, overdue: true},
		"the operator omits a table":     {queues: []string{table, "public.outbox"}, own: old, other: recent, overdue: true},
		"the stream may be another":      {queues: []string{table, stream}, own: old, other: recent, overdue: true},
		"only others scanned the stream": {queues: []string{stream}, other: old},
		"suspended, and taken over":      {spec: "suspend: true", own: trial, other: recent},
		"suspended, and nothing scans":   {spec: "suspend: true", other: old, overdue: true},
		"with --lease":                   {leaseID: "0123456789", queues: []string{table}, own: trial, other: recent, overdue: true},
	} {
		w := newCheck(t, test.spec, test.leaseID)
		w.facts.Database.Schema.QueueTables = &[]string{table}
		w.step()
		if test.queues != nil {
			w.facts.Scan = &v1alpha1.ScanResult{}
		}
		for _, source := range test.queues {
			w.facts.Scan.Queues = append(w.facts.Scan.Queues, v1alpha1.ScannedQueue{Source: source})
		}
		if test.own != never {
			w.storeScan(w.Lease, start.Add(-test.own), test.queues...)
		}
		if test.other != never {
			w.storeScan("abcdef0123", start.Add(-test.other), table, stream)
		}
		w.inbox.Status.Renewal = nil // A check has no stored status.
		renewed := conditionOf(w.step().Decision, v1alpha1.ConditionRecordsRenewed)
		must.Equal(t, renewed.Reason == v1alpha1.ReasonRenewalOverdue, test.overdue, name, renewed.Message)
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
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
		"of the messages in failed can be renewed")
	w.facts.Scan.Unreadable = 1
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
		"of the readable messages in failed")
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
