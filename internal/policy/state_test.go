package policy

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

// evaluated returns a reconciled resource with one transport, orders, and no margin. window and
// period are in hours, and a window of 0 is unbounded.
func evaluated(t *testing.T, window, period time.Duration) *Resource {
	t.Helper()
	spec := specWithWindow(t, window, period)
	r := reconciled(&spec)
	r.Namespace, r.Name = "shop", "orders"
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

func hoursAgo(hours time.Duration) *metav1.Time {
	return &metav1.Time{Time: start.Add(-hours * time.Hour)}
}

// A lossy round trip would report false losses after a restart.
func TestState_RoundTrips(t *testing.T) {
	at, whole := start.Add(123456*time.Microsecond), &metav1.Time{Time: start.Local()}
	r := evaluated(t, 100, 168)
	r.State = State{
		Required: new(time.Duration), QueueTables: 2, BehindSince: at, NewestRecord: whole,
		History: &lossdetect.History{
			Last: lossdetect.Counters{
				Clock: at, Table: 1, Files: 2, StatsReset: &at, ServerStart: &at,
				Inserted: 3, Deleted: 4, Live: 5, Recounts: 6,
			},
			Oldest: &at, Retention: 9, Protected: 10,
			EarlyPurge:    &lossdetect.EarlyPurge{Age: 11, Transport: "mail", ByCanaries: true, SeenAt: at},
			OldestRecords: []lossdetect.Canary{{Key: lossdetect.Key{Transport: "mail", ID: `"ü`}, Handled: at}},
			Canaries:      []lossdetect.Canary{{Key: lossdetect.Key{Transport: "orders", ID: "12"}, Handled: at}},
			Lost:          &lossdetect.Loss{ID: "a", FoundAt: at, From: at, To: at, Cause: lossdetect.CauseDeleted},
		},
		PruneJobs: JobSequence{Created: 2, Recorded: 1},
	}
	r.save()
	loaded := Load(r.DeepCopy())
	if !reflect.DeepEqual(loaded.State, r.State) {
		t.Errorf("the state changed in a round trip through %s", r.Status.WorkingState)
	}
	loaded.save()
	must.Equal(t, loaded.Status.WorkingState, r.Status.WorkingState, "an unchanged state must not cause a write")
}

// A note can quote an error from the database.
func TestWithNotes_SanitizesMessage(t *testing.T) {
	message := withNotes(isTrue("Type", "Reason", "Safe."), "", "a\x1bb", strings.Repeat("c", maxMessage)).Message
	must.Contain(t, message, "Safe. a b c")
	must.Equal(t, len(message), maxMessage)
}

func TestEvaluate_ReplacesUnreadableState(t *testing.T) {
	for name, state := range map[string]string{
		"truncated":       `{"version":2,"queueTables":3`,
		"wrong type":      `{"version":2,"queueTables":3,"history":7}`,
		"unknown version": `{"version":99,"queueTables":3}`,
		"removed":         "",
	} {
		w := newWorld(t, ordinary).step()
		readable := w.Status.WorkingState
		w.inbox.Status.WorkingState = state
		must.Equal(t, w.step().Status.WorkingState, readable, name)
		must.Equal(t, w.answers(), "renew delete ready", name)
	}
}

func TestSave_DropsStateThatIsTooLarge(t *testing.T) {
	r := evaluated(t, 100, 168)
	r.State.History = &lossdetect.History{Lost: &lossdetect.Loss{ID: strings.Repeat("a", maxStateBytes)}}
	r.save()
	must.Equal(t, r.Status.WorkingState, "{}")
}

func TestEvaluate_RoundsRequiredRetentionOnlyInStatus(t *testing.T) {
	w := newWorld(t, "transports: [{name: orders, type: custom, redelivery: {window: 91h}}]").step()
	must.Equal(t, *w.State.Required, 100*time.Hour+6*time.Minute)
	must.Equal(t, w.Status.Retention.Required.Duration, 101*time.Hour)
	must.Equal(t, w.Status.Retention.ApplicationPeriod, "168h")
	must.Equal(t, w.change("transports: [{name: orders, type: custom}]").Status.Retention.Required, nil, "unbounded")
}
