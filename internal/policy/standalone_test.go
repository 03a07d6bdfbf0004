package policy

import (
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func newCheck(t *testing.T, spec string) *world {
	t.Helper()
	w := newWorld(t, ordinary+spec)
	w.facts.Standalone = true
	return w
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
		"policy Verify": {"migration: {policy: Verify}", missing, "--dry-run"},
		"policy Plan":   {"migration: {policy: Plan}", missing, "--dry-run and set"},
		"suspended":     {"suspend: true", missing, "--dry-run"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCheck(t, test.spec)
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

func TestRecordsRenewed_SaysWhatReadOnlyScanCanRenew(t *testing.T) {
	w := newCheck(t, "")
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
		"retention: {period: 167h}":        "",
		"retention: {period: 168h}":        "Lower or unset spec.retention.period.",
		"pruning: {schedule: '0 0 * * *'}": "Prune more often.",
	} {
		_, advice, _ := strings.Cut(conditionOf(newCheck(t, spec).step().Decision, v1alpha1.ConditionRetentionSafe).Message,
			"Symfony deletes records first, inside a handler. ")
		must.Equal(t, advice, want, spec)
	}

	w := newWorld(t, "transports: [{name: orders, type: custom, redelivery: {window: 152h}}]")
	w.facts.Standalone = true
	w.step().mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "Raise its inbox.retention")
}

func TestRecordsRenewed_HasNoDeadlineInCheck(t *testing.T) {
	w := newCheck(t, "").step().advance(240 * time.Hour)
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonPending)
	must.EqualList(t, w.warnings(), nil)
}
