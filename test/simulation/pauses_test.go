package simulation

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

const day, week = 24 * time.Hour, 168 * time.Hour

// every returns a deployment.resumes function that pauses scans at the start of each period.
func every(period, pause time.Duration) func(time.Duration) time.Duration {
	return func(at time.Duration) time.Duration { return at + max(0, pause-(at%period+period)%period) }
}

// stockDeployment has Symfony's defaults, a work queue of the given type and a Doctrine failure queue.
func stockDeployment(t *testing.T, workQueue redelivery.Type) deployment {
	t.Helper()
	orders := redelivery.Transport{
		Name: "orders", Type: workQueue, Inbox: true, FailureTransport: "failed", Scanned: workQueue == redelivery.Doctrine,
		ReplayWindow: zero(), MaxPending: redelivery.DeclaredCount(10), VisibilityTimeout: declared(time.Minute),
	}
	if workQueue == redelivery.Custom {
		orders.Window = declared(6 * time.Hour)
	}
	d := deployment{
		transports: []redelivery.Transport{orders, {Name: "failed", Type: redelivery.Doctrine, Scanned: true, MaxAge: zero()}},
		covered:    map[string]bool{"orders": true},
		scanned:    map[string]bool{"orders": orders.Scanned, "failed": true},
		scans:      scans{interval: 2 * time.Hour, oneTable: orders.Scanned},

		applicationPeriod: redelivery.DefaultInboxRetention,
	}
	d.routes = []Route{must.Get(RouteOf("orders", d.transports)).Or(t)}
	d.configure(d.transports)
	must.Equal(t, d.required > d.rule.Threshold, true, "the window is bounded")
	d.rule.MaxPause = d.applicationPeriod - d.required
	return d
}

// TestRenewal_ProgressesThroughYearsOfPauses, in the second tier, has the other pauses and brokers.
func TestRenewal_ProgressesThroughYearsOfWeekends(t *testing.T) {
	checkPauses(t, redelivery.AMQP, every(week, 60*time.Hour))
}

// checkPauses checks in every episode that no needed record is deleted, that every scan meets its deadline,
// and that the cutoff advances. The last episode continues for three years.
func checkPauses(t *testing.T, workQueue redelivery.Type, resumes func(time.Duration) time.Duration) {
	t.Helper()
	d := stockDeployment(t, workQueue)
	d.resumes = resumes
	var e *episode
	for seed := uint64(0); seed < 100 && (e == nil || e.violation == ""); seed++ {
		e = runEpisode(d, seed)
	}
	if e.wait(3 * 365 * day); e.violation != "" {
		t.Fatal(e)
	}
	must.Equal(t, e.row.Written.Sub(e.limit()) < 2*week, true, "the cutoff trails by less than two weeks")
}

// The deadline looks only at the last scan. If that scan has missed a message, the record is older than the
// deadline assumes, and Symfony can delete it during the next long pause.
func TestRenewal_DeadlineDoesNotCoverRepeatedPauses(t *testing.T) {
	d := stockDeployment(t, redelivery.AMQP)
	d.resumes = every(108*time.Hour, 108*time.Hour)
	for example := range 100 {
		if violates(d, example, collected) {
			return
		}
	}
	t.Errorf("no episode found that %s", collected)
}
