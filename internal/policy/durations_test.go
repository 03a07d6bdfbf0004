package policy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// withoutPeriod returns a resource with the default period.
func withoutPeriod(t *testing.T, windowHours int, applicationPeriod string) *Resource {
	t.Helper()
	r := observed(declared(t, fmt.Sprintf("retention: {applicationPeriod: %s, marginPercent: 0}\n  "+
		"transports: [{name: orders, type: amqp, redelivery: {window: %dh}}]", applicationPeriod, windowHours)), Observations{})
	return r
}

func TestPeriod_PrecedesSymfonyUnlessRecordsAreRequired(t *testing.T) {
	const hour = time.Hour
	for name, test := range map[string]struct {
		window      int
		application string
		change      func(*Resource)
		pruneAfter  time.Duration
	}{
		"defaults":                {47, "168h", func(*Resource) {}, 162},
		"long applicationPeriod":  {47, "Never", func(*Resource) {}, 168},
		"short applicationPeriod": {1, "8h", func(*Resource) {}, 6},
		"window just within 168h": {168, "168h", func(*Resource) {}, 168},
		"window beyond 168h":      {400, "720h", func(*Resource) {}, 400},
		"previous retention":      {47, "168h", func(r *Resource) { r.State.Previous = r.State.Previous.extended(165*hour, start) }, 165},
		"backlog":                 {47, "720h", func(r *Resource) { r.State.Backlog = 200 * hour }, 200},
	} {
		t.Run(name, func(t *testing.T) {
			r := withoutPeriod(t, test.window, test.application)
			test.change(r)
			must.Equal(t, retentionOf(r, Observations{}, start).Reason, v1alpha1.ReasonSucceeded)
			must.Equal(t, r.Status.Retention.PruneAfter.Duration, test.pruneAfter*hour)
		})
	}
}

func TestPruneAfter_IsLongestAgeWithOrWithoutPeriod(t *testing.T) {
	const hour = time.Hour
	for name, test := range map[string]struct {
		edit func(*world)
		want time.Duration
	}{
		"nothing longer": {func(*world) {}, 168},
		"shorter lease":  {otherLease(100 * hour), 168},
		"longer lease":   {otherLease(400 * hour), 400},
		"leases unread": {func(w *world) {
			otherLease(400 * hour)(w)
			w.step().facts.Leases = LeaseFacts{ID: w.facts.Leases.ID}
		}, 400},
		"backlog": {func(w *world) {
			w.facts.Probes = []queuestate.Result{seen("orders", queuestate.Observation{Oldest: new(start.Add(-200 * hour))})}
		}, 200},
	} {
		for _, period := range []string{"", "period: 168h, "} {
			w := newWorld(t, "retention: {"+period+"applicationPeriod: Never, marginPercent: 0}\n  "+
				"transports: [{name: orders, type: redis, redelivery: {window: 1h}}]")
			test.edit(w)
			must.Equal(t, w.step().Status.Retention.PruneAfter.Duration, test.want*hour, name, period)
			must.Equal(t, w.MayDelete, true, name, period)
		}
	}
}

func TestDefaultSchedule_ToleratesOutageOverWeekend(t *testing.T) {
	const weekend = 64 * time.Hour // Friday 17:00 to Monday 9:00
	for _, workQueue := range []string{"doctrine", "amqp"} {
		spec := declared(t, strings.Replace(withFailureQueue("type: doctrine"), "doctrine", workQueue, 1))
		must.Equal(t, string(spec.Pruning.Schedule), DefaultSchedule)
		policy, now := planRenewal(spec, Observations{}, nil).Policy, start
		var state redelivery.ScanState
		for range 168 {
			now = now.Add(time.Hour)
			state = policy.Advance(state, redelivery.Scan{Start: now, End: now.Add(spec.Pruning.MaxDuration.Duration.Duration)})
		}
		// The outage begins just before a run, and the first run after it takes until the next tick.
		tolerated := policy.Deadline(state, policy.ApplicationPeriod).Sub(now) - 2*time.Hour
		must.Equal(t, tolerated >= weekend, true, workQueue, tolerated)
		must.Equal(t, len(state.Gaps), 0, "gaps between hourly runs")
	}
}
