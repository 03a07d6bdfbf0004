package policy

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

// grown returns a resource with a window of 300 hours, whose records were pruned up to the given age.
func grown(t *testing.T, age time.Duration) *Resource {
	t.Helper()
	r := evaluated(t, 300, 400)
	r.Status.Transports = transportStatuses(Requirement(&r.Spec), map[string]time.Time{"orders": start})
	r.State.PrunedBefore = wholeSeconds(start.Add(-age))
	return r
}

func TestWindowGrew_LastsUntilDeletedRecordsAreNoLongerRequired(t *testing.T) {
	for age, want := range map[time.Duration]string{
		400 * time.Hour:               "",
		300*time.Hour - time.Minute:   "", // within the clock skew
		300*time.Hour - 2*time.Minute: "WindowGrew critical",
	} {
		must.Equal(t, warningsOf(grown(t, age), warningEvidence{Now: start}), want, age)
	}
	must.Equal(t, grown(t, 168*time.Hour).warnings(warningEvidence{Now: start})[0].Until.Sub(start), 132*time.Hour)
}

func TestWindowGrew_IgnoresTransportThatHadNoRecord(t *testing.T) {
	r := grown(t, 168*time.Hour)
	r.Status.Transports[0].LastRecord = nil
	r.recordUnusedTransports(start)
	must.Equal(t, warningsOf(r, warningEvidence{Now: start}), "")

	r.Status.Transports[0].LastRecord = wholeSeconds(start)
	r.recordUnusedTransports(start.Add(time.Hour))
	must.Equal(t, warningsOf(r, warningEvidence{Now: start.Add(time.Hour)}), "", "after its first record")

	r.State.PrunedBefore = wholeSeconds(start.Add(time.Hour))
	must.Equal(t, warningsOf(r, warningEvidence{Now: start.Add(200 * time.Hour)}), "WindowGrew critical", "after it was pruned")
}

func TestAcknowledge_CoversNoLaterGrowth(t *testing.T) {
	r, facts := grown(t, 168*time.Hour), warningEvidence{Now: start}
	warningsOf(r, facts)
	acknowledge(r, r.Status.Warnings[0].ID, nil)
	acknowledge(r, "another", nil)
	must.Equal(t, warningsOf(r, facts), "")

	changeSpec(t, r, 350, 400, start)
	r.Status.Transports = transportStatuses(Requirement(&r.Spec), LastRecords(r.Status.Transports))
	must.Equal(t, warningsOf(r, facts), "WindowGrew critical")
}

func TestRecordCutoff_AdvancesOnPossibleDeletion(t *testing.T) {
	early, late := hoursAgo(200), hoursAgo(100)
	for name, test := range map[string]struct {
		before, want *metav1.Time
		run          v1alpha1.PruningRun
	}{
		"first run":       {nil, early, v1alpha1.PruningRun{Cutoff: early, RowsDeleted: 1}},
		"later cutoff":    {early, late, v1alpha1.PruningRun{Cutoff: late, RowsDeleted: 1}},
		"earlier cutoff":  {late, late, v1alpha1.PruningRun{Cutoff: early, RowsDeleted: 1}},
		"nothing deleted": {early, early, v1alpha1.PruningRun{Cutoff: late}},
		"unknown count":   {early, late, v1alpha1.PruningRun{Cutoff: late, Uncounted: true}},
		"no cutoff":       {early, early, v1alpha1.PruningRun{Uncounted: true}},
	} {
		r := Resource{State: State{PrunedBefore: test.before}}
		r.recordCutoff(&test.run)
		must.Equal(t, r.State.PrunedBefore, test.want, name)
	}
}

func TestRecordApplicationCutoff_AssumesGarbageCollection(t *testing.T) {
	empty, used := lossdetect.Ages{Known: true}, lossdetect.Ages{Known: true, Oldest: &hoursAgo(1).Time}
	for name, test := range map[string]struct {
		never        bool
		ages         lossdetect.Ages
		before, want *metav1.Time
	}{
		"records":       {false, used, nil, hoursAgo(200)},
		"unknown ages":  {false, lossdetect.Ages{}, nil, hoursAgo(200)},
		"emptied table": {false, empty, hoursAgo(300), hoursAgo(200)},
		"unused table":  {false, empty, nil, nil},
		"never deletes": {true, used, nil, nil},
	} {
		r := evaluated(t, 100, 720)
		if r.State.PrunedBefore = test.before; !test.never {
			r.Spec.Retention.ApplicationPeriod = "200h"
		}
		r.recordApplicationCutoff(test.ages, start)
		must.Equal(t, r.State.PrunedBefore.Equal(test.want), true, name, r.State.PrunedBefore)
	}
}

func TestRecordApplicationCutoff_IgnoresRefusedPeriod(t *testing.T) {
	r := evaluated(t, 100, 168)
	spec := specWithWindow(t, 100, 168)
	spec.Retention.ApplicationPeriod = "24h"
	applySpec(r, spec, start)
	r.recordApplicationCutoff(lossdetect.Ages{}, start)
	must.Equal(t, *r.State.PrunedBefore, *hoursAgo(100))
}

func TestRequiresRecordsBefore_NeedsCutoffBoundedWindowAndCoveredTransport(t *testing.T) {
	must.Equal(t, evaluated(t, 300, 400).requiresRecordsBefore(hoursAgo(100), start), true)
	must.Equal(t, evaluated(t, 300, 400).requiresRecordsBefore(nil, start), false, "nothing was pruned")
	must.Equal(t, evaluated(t, 0, 400).requiresRecordsBefore(hoursAgo(100), start), false, "unbounded")

	uncovered := evaluated(t, 300, 400)
	uncovered.Spec.Transports[0].Inbox = new(false)
	must.Equal(t, uncovered.requiresRecordsBefore(hoursAgo(100), start), false, "no covered transport")
}

func TestWindowGrew_NamesLongestWindow(t *testing.T) {
	r := grown(t, 168*time.Hour)
	r.Status.Transports = append(r.Status.Transports, v1alpha1.TransportStatus{
		Name: "mails", Covered: true, LastRecord: hoursAgo(1), Window: &metav1.Duration{Duration: 200 * time.Hour},
	})
	must.Equal(t, r.windowGrew(start).Subject, "transport orders")
}
