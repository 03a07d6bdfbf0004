package policy

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestWriterClock_ExtendsRetentionUntilTrusted(t *testing.T) {
	for name, test := range map[string]struct {
		state  writerclock.State
		margin time.Duration
		note   string
	}{
		"unverified": {writerclock.State{Verdict: writerclock.Unverified}, 26, "26h longer until the time zone is verified"},
		"verified":   {writerclock.State{Verdict: writerclock.Verified}, 0, ""},
		"corrected": {
			writerclock.State{Verdict: writerclock.Verified, HoldUntil: start.Add(time.Hour), Misdated: 73 * time.Hour},
			73, "73h longer until 2026-05-04T13:00:00Z",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := evaluated(t, 100, 168)
			r.State.WriterClock = &test.state
			mustBe(t, retentionOf(r, Observations{}, start), metav1.ConditionTrue, v1alpha1.ReasonSucceeded, test.note)
			must.Equal(t, r.Status.Retention.PruneAfter.Duration, (168+test.margin)*time.Hour)
		})
	}
}

func TestWriterClock_MismatchHoldsDeletion(t *testing.T) {
	twoHours := writerclock.Range{Least: -125 * time.Minute, Most: -115 * time.Minute}
	for name, test := range map[string]struct {
		zone      string
		scattered bool
		says      []string
	}{
		"wrong zone":            {"Europe/Rome", false, []string{"2h earlier", "spec.table.timeZone", "such as UTC"}},
		"column with time zone": {"", false, []string{"2h earlier", "Correct the clock"}},
		"no common offset":      {"Europe/Rome", true, []string{"between 2h5m earlier and 1h55m earlier", "Correct the clock"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := evaluated(t, 100, 168)
			r.State.WriterClock = &writerclock.State{
				Subject: writerclock.Subject{Zone: test.zone}, Verdict: writerclock.Contradicted,
				Deviation: twoHours, Scattered: test.scattered, LastDeviation: start,
			}
			must.Equal(t, warningsOf(r, warningEvidence{}), "ClockMismatch critical holds")
			must.Contain(t, r.Status.Warnings[0].Message, test.says...)
		})
	}
}
