package conditions

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/test/support/must"
)

var someLoss = tablestats.Loss{
	ID: "lost-20260504-120000", FoundAt: start, From: start.Add(-50 * time.Hour), To: start.Add(-2 * time.Hour),
	Cause: tablestats.CauseEmptied,
}

func TestRetentionSafe_ReportsOpenLoss(t *testing.T) {
	history := &tablestats.History{Lost: &someLoss}
	for name, test := range map[string]struct {
		window, elapsed      time.Duration
		acknowledged, reason string
	}{
		"last second":         {100, 98*time.Hour - time.Second, "", v1alpha1.ReasonRecordsLost},
		"expired":             {100, 98 * time.Hour, "", v1alpha1.ReasonSucceeded},
		"acknowledged":        {100, 0, someLoss.ID, v1alpha1.ReasonSucceeded},
		"other id":            {100, 0, "lost-20260503-120000", v1alpha1.ReasonRecordsLost},
		"unbounded window":    {0, 9999 * time.Hour, "", v1alpha1.ReasonRecordsLost},
		"before other causes": {300, 0, "", v1alpha1.ReasonRecordsLost},
		"other cause remains": {300, 0, someLoss.ID, v1alpha1.ReasonTooShort},
	} {
		r := evaluated(t, test.window, 168)
		r.Spec.Retention.AcknowledgedLoss = test.acknowledged
		must.Equal(t, safetyOf(r, history, start.Add(test.elapsed)).Reason, test.reason, name)
	}
	r := evaluated(t, 100, 168)
	mustBe(t, safetyOf(r, history, start), metav1.ConditionFalse, v1alpha1.ReasonRecordsLost,
		"from 2026-05-02T10:00:00Z to 2026-05-04T10:00:00Z", "acknowledgedLoss to "+someLoss.ID)
	*r.State.Required += time.Millisecond
	must.Equal(t, r.LostRecords(history, start).Until.Sub(start), 98*time.Hour+time.Second, "rounded up")
}

func TestRefuseNewTable_OnlyWhileRecordsAreRequired(t *testing.T) {
	for name, test := range map[string]struct {
		newest, sampled *metav1.Time
		rows            int64
		acknowledged    string
		refused         bool
	}{
		"protected record":         {hoursAgo(99), hoursAgo(1), 5, "", true},
		"acknowledged":             {hoursAgo(99), hoursAgo(1), 5, someLoss.ID, false},
		"only old records":         {hoursAgo(101), hoursAgo(1), 5, "", false},
		"unknown ages":             {nil, hoursAgo(1), 5, "", true},
		"unknown ages, old sample": {nil, hoursAgo(101), 5, "", false},
		"only a lease":             {nil, hoursAgo(1), 1, "", false},
	} {
		r := evaluated(t, 100, 168)
		r.State.NewestRecord, r.Spec.Retention.AcknowledgedLoss = test.newest, test.acknowledged
		last := tablestats.Counters{Clock: test.sampled.Time, Live: test.rows, Leases: 1}
		must.Equal(t, r.RefuseNewTable(&tablestats.History{Last: last, Lost: &someLoss}, start) != "", test.refused, name)
	}
}

func TestProtectedAge_IsShorterOfRequiredAndEffective(t *testing.T) {
	r := evaluated(t, 100, 168)
	must.Equal(t, r.ProtectedAge(), 100*time.Hour)
	must.Equal(t, evaluated(t, 100, 48).ProtectedAge(), 48*time.Hour)
	must.Equal(t, evaluated(t, 0, 168).ProtectedAge(), 168*time.Hour)
	r.Spec.Retention.ApplicationPeriod = "60h"
	must.Equal(t, r.ProtectedAge(), 60*time.Hour)
	r.Spec.Transports[0].Inbox = false
	must.Equal(t, r.ProtectedAge(), 0)
}

func TestRetentionSafe_ReportsEarlyPurge(t *testing.T) {
	history := &tablestats.History{EarlyPurge: &tablestats.EarlyPurge{Age: 168*time.Hour + 307*time.Second}}
	mustBe(t, safetyOf(evaluated(t, 100, 336), history, start), metav1.ConditionFalse, v1alpha1.ReasonForeignPurge,
		"at most 168h5m old", "336h", "spec.retention.applicationPeriod")
	must.Equal(t, safetyOf(evaluated(t, 100, 168), history, start).Reason, v1alpha1.ReasonSucceeded)
	must.Equal(t, safetyOf(evaluated(t, 400, 336), history, start).Reason, v1alpha1.ReasonTooShort)
}

func TestRetentionSafe_ReportsWindowGrowth(t *testing.T) {
	for name, test := range map[string]struct {
		age                  time.Duration
		acknowledged, reason string
	}{
		"pruned outside the window": {400 * time.Hour, "", v1alpha1.ReasonSucceeded},
		"within the clock skew":     {300*time.Hour - time.Minute, "", v1alpha1.ReasonSucceeded},
		"pruned inside the window":  {300*time.Hour - 2*time.Minute, "", v1alpha1.ReasonWindowGrew},
		"acknowledged":              {168 * time.Hour, "pruned-20260427-120000", v1alpha1.ReasonSucceeded},
		"other id":                  {168 * time.Hour, "pruned-20260427-120001", v1alpha1.ReasonWindowGrew},
	} {
		r := evaluated(t, 300, 400)
		r.State.PrunedBefore, r.Spec.Retention.AcknowledgedLoss = &metav1.Time{Time: start.Add(-test.age)}, test.acknowledged
		must.Equal(t, safetyOf(r, nil, start).Reason, test.reason, name)
	}
}

// acknowledgedLoss holds one id. Replacing it must not revoke the earlier acknowledgement.
func TestAcknowledge_OutlastsTheID(t *testing.T) {
	r, history := evaluated(t, 300, 400), &tablestats.History{Lost: &someLoss}
	r.State.PrunedBefore = hoursAgo(168)
	acknowledge := func(id string) metav1.Condition {
		r.Spec.Retention.AcknowledgedLoss = id
		history = tablestats.Advance(history, tablestats.Sample{Counters: tablestats.Counters{Clock: start}, Acknowledged: id})
		return safetyOf(r, history, start)
	}
	mustBe(t, acknowledge(someLoss.ID), metav1.ConditionFalse, v1alpha1.ReasonWindowGrew, "to pruned-20260427-120000")
	must.Equal(t, acknowledge("pruned-20260427-120000").Status, metav1.ConditionTrue)
	must.Equal(t, acknowledge("").Status, metav1.ConditionTrue)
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
		"dry run":         {early, early, v1alpha1.PruningRun{Cutoff: late, RowsDeleted: 9, DryRun: true}},
		"no cutoff":       {early, early, v1alpha1.PruningRun{Uncounted: true}},
	} {
		r := Resource{State: State{PrunedBefore: test.before}}
		r.RecordCutoff(&test.run)
		must.Equal(t, r.State.PrunedBefore, test.want, name)
	}
}

func TestRecordApplicationCutoff_AssumesGarbageCollection(t *testing.T) {
	empty, used := tablestats.Ages{Known: true}, tablestats.Ages{Known: true, Oldest: &hoursAgo(1).Time}
	for name, test := range map[string]struct {
		never        bool
		ages         tablestats.Ages
		before, want *metav1.Time
	}{
		"records":       {false, used, nil, hoursAgo(200)},
		"unknown ages":  {false, tablestats.Ages{}, nil, hoursAgo(200)},
		"emptied table": {false, empty, hoursAgo(300), hoursAgo(200)},
		"unused table":  {false, empty, nil, nil},
		"never deletes": {true, used, nil, nil},
	} {
		r := evaluated(t, 100, 720)
		if r.State.PrunedBefore = test.before; !test.never {
			r.Spec.Retention.ApplicationPeriod = "200h"
		}
		r.RecordApplicationCutoff(test.ages, start)
		must.Equal(t, r.State.PrunedBefore.Equal(test.want), true, name, r.State.PrunedBefore)
	}
}

func TestRecordPeerCutoffs_CountsOnlyRequiredRecords(t *testing.T) {
	for name, test := range map[string]struct {
		transport    v1alpha1.TransportName
		pruned, want *metav1.Time
		acknowledged string
	}{
		"outside the window": {"orders", hoursAgo(300), hoursAgo(400), ""},
		"inside the window":  {"orders", hoursAgo(168), hoursAgo(168), ""},
		"other transport":    {"mail", hoursAgo(168), hoursAgo(400), ""},
		"never pruned":       {"orders", nil, hoursAgo(400), ""},
		"acknowledged":       {"orders", hoursAgo(168), hoursAgo(400), "pruned-20260427-120000"},
	} {
		r, peer := evaluated(t, 300, 400), evaluated(t, 100, 168)
		r.State.PrunedBefore, r.Spec.Retention.AcknowledgedLoss = hoursAgo(400), test.acknowledged
		peer.State.PrunedBefore, peer.Spec.Transports[0].Name = test.pruned, test.transport
		r.RecordPeerCutoffs([]*Resource{peer}, start)
		must.Equal(t, *r.State.PrunedBefore, *test.want, name)
	}
}
