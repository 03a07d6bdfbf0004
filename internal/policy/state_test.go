package policy

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

// evaluated returns a reconciled resource with one transport, orders, and no margin. window and
// period are in hours, and a window of 0 is unbounded.
func evaluated(t *testing.T, window, period time.Duration) *Resource {
	t.Helper()
	r := Load(&v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"},
		Status: v1alpha1.MessagingInboxStatus{
			Schema: &v1alpha1.SchemaStatus{TableID: "a"},
		},
	})
	changeSpec(t, r, window, period, start)
	return r
}

func specWithWindow(t *testing.T, window, period time.Duration) v1alpha1.MessagingInboxSpec {
	t.Helper()
	transports := fmt.Sprintf("{name: orders, type: custom, redelivery: {window: %dh}}", window)
	if window == 0 {
		transports = "{name: orders, type: amqp, failureTransport: failed}, {name: failed, type: amqp, inbox: false}"
	}
	return *declared(t, fmt.Sprintf(
		"retention: {period: %dh, applicationPeriod: Never, marginPercent: 0}\n  transports: [%s]", period, transports))
}

// changeSpec applies a new generation of the spec as a reconcile does.
func changeSpec(t *testing.T, r *Resource, window, period time.Duration, now time.Time) {
	t.Helper()
	applySpec(r, specWithWindow(t, window, period), now)
}

func applySpec(r *Resource, spec v1alpha1.MessagingInboxSpec, now time.Time) {
	r.Spec = spec
	r.Generation++
	r.expireHolds(now)
	r.setRequirement(Requirement(&r.Spec), now)
	r.Status.ObservedGeneration = r.Generation
}

func hoursAgo(hours time.Duration) *metav1.Time {
	return &metav1.Time{Time: start.Add(-hours * time.Hour)}
}

// A lossy round trip would drop holds or report false losses after a restart.
func TestState_RoundTrips(t *testing.T) {
	at, whole := start.Add(123456*time.Microsecond), &metav1.Time{Time: start.Local()}
	r := evaluated(t, 100, 168)
	r.State = State{
		Reset: &Reset{ID: "reset-1", Until: at}, Kept: Kept{Age: 1, RaisedAt: at, RaisedFrom: 2},
		NoRecordsBefore: map[string]int64{"mail": 1}, AcknowledgedGrowth: "grown-1",
		Required: new(time.Duration), PrunedBefore: whole, NewestRecord: whole,
		Previous: &PreviousRetention{Required: 1, KeptBefore: 2, InForceFor: math.MaxInt64, Until: at},
		History: &lossdetect.History{
			Last: lossdetect.Counters{
				Clock: at, Table: 1, Files: 2, StatsReset: &at, ServerStart: &at,
				Inserted: 3, Deleted: 4, Live: 5, Recounts: 6, Leases: 7,
			},
			Oldest: &at, Retention: 9, Protected: 10,
			EarlyPurge:    &lossdetect.EarlyPurge{Age: 11, Transport: "mail", ByCanaries: true, SeenAt: at},
			OldestRecords: []lossdetect.Canary{{Key: lossdetect.Key{Transport: "mail", ID: `"ü`}, Handled: at}},
			Canaries:      []lossdetect.Canary{{Key: lossdetect.Key{Transport: "orders", ID: "12"}, Handled: at}},
			Lost:          &lossdetect.Loss{ID: "a", FoundAt: at, From: at, To: at, Cause: lossdetect.CauseDeleted},
		},
		BlockingLease:    &lease.Lease{ID: "b", Retention: lease.Unbounded, Expires: at},
		LeasesUnreadable: true,
		UnreadableLease:  "0123456789",
		PruneJobs:        JobSequence{Created: 2, Recorded: 1},
	}
	r.save()
	loaded := Load(r.DeepCopy())
	if !reflect.DeepEqual(loaded.State, r.State) {
		t.Errorf("the state changed in a round trip through %s", r.Status.WorkingState)
	}
	loaded.save()
	must.Equal(t, loaded.Status.WorkingState, r.Status.WorkingState, "an unchanged state must not cause a write")
}

func TestLoad_HoldsDeletionAfterUnreadableState(t *testing.T) {
	for name, damage := range map[string]func(*Resource){
		"truncated":          func(r *Resource) { r.Status.WorkingState = r.Status.WorkingState[:15] },
		"wrong type":         func(r *Resource) { r.Status.WorkingState = `{"version":2,"previous":7}` },
		"unknown version":    func(r *Resource) { r.Status.WorkingState = `{"version":99}` },
		"removed":            func(r *Resource) { r.Status.WorkingState = "" },
		"undecodable status": func(r *Resource) { r.Status.Undecodable = true },
		"too large": func(r *Resource) {
			r.State.UnreadableLease = strings.Repeat("a", maxStateBytes)
			r.save()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := evaluated(t, 100, 168)
			for _, version := range []string{"1", "2"} { // The first acknowledgement must not cover the second reset.
				r.save()
				damage(r)
				r.ResourceVersion = version
				Load(r.MessagingInbox).save()
				r = Load(r.MessagingInbox)
				r.setRequirement(Requirement(&r.Spec), start)
				r.acknowledge(nil)
				r.expireHolds(start.Add(100 * time.Hour))
				must.Equal(t, warningsOf(r, warningEvidence{Now: start}), "StatusUnreadable holds")
				must.Equal(t, claimOf(r).Provisional, true, "the lease must not be lowered")

				if version == "1" {
					acknowledge(r, r.State.Reset.ID, nil)
					r.save()
					must.Equal(t, Load(r.MessagingInbox).State.Reset, nil, "acknowledged")
				} else {
					r.expireHolds(start.Add(100*time.Hour + time.Second))
					must.Equal(t, r.State.Reset, nil, "after the window")
				}
			}
		})
	}
}

func TestSave_StoresEmptyState(t *testing.T) {
	unbounded := evaluated(t, 0, 168)
	unbounded.save()
	must.Equal(t, Load(unbounded.MessagingInbox).State.Reset, nil)
}

// A note can quote an error from the database.
func TestWithNotes_SanitizesMessage(t *testing.T) {
	message := withNotes(isTrue("Type", "Reason", "Safe."), "", "a\x1bb", strings.Repeat("c", maxMessage)).Message
	must.Contain(t, message, "Safe. a b c")
	must.Equal(t, len(message), maxMessage)
}
