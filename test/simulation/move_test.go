package simulation

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/property"
)

// drawMove draws a deployment whose first transport fails into a Redis stream, which a Doctrine queue then
// replaces. The lease row alone must protect the record.
func drawMove(t *rapid.T) deployment {
	d := drawDeployment(t)
	d.honorsMaxAge = false
	d.scans.oneTable = false
	d.applicationPeriod = 0
	d.rule.MaxPause = 0
	d.rule.RequiredByMaxAge = 0
	d.unreadable = rapid.Bool().Draw(t, "unreadable")

	before := d.withFailureQueue(t, "old", redelivery.Redis)
	before.afterMove = new(before.withFailureQueue(t, "new", redelivery.Doctrine))
	before.oldQueue = "old"
	return before
}

// withFailureQueue returns a copy of the deployment whose first transport fails into a further, scanned queue.
func (d *deployment) withFailureQueue(t *rapid.T, name string, kind redelivery.Type) deployment {
	changed := *d
	queue := redelivery.Transport{Name: name, Type: kind, Scanned: true, MaxAge: zero(), MaxDowntime: d.transports[0].MaxDowntime}
	changed.transports = append(slices.Clone(d.transports), queue)
	changed.transports[0].FailureTransport = name
	changed.scanned[name] = true
	changed.routes = nil
	for _, route := range d.routes {
		changed.routes = append(changed.routes, must.Get(RouteOf(route.handlers.name, changed.transports)).Or(t))
	}
	changed.configure(changed.transports)
	changed.retention = 0
	return changed
}

// stayThroughMove keeps the copy in the old failure queue for any time before and after the move.
func (e *episode) stayThroughMove() {
	arrived := e.now
	if e.oneIn(2) {
		e.stayUnbounded()
	}
	e.logEvent("stays behind as the failure queue moves")
	e.deployment = *e.afterMove
	e.marksSince = e.scanEnd // Another window starts another row.
	if e.unreadable {        // Off a route, scans tolerate the copy as in a work queue.
		e.visibleSince = arrived + or(e.transports[0].MaxDowntime, maxDowntime)
	}
	// Scans that had seen the copy now ignore it for a while, which hides it from a mark as a trip does. The
	// contract lists that case under "The message is in transit during every scan".
	if e.seen && e.now < e.visibleSince {
		e.startTrip()
		e.seen = false
	}
	e.stayUnbounded()
	e.visibleSince = arrived
	e.countUnseenStay()
}

func TestRenewal_KeepsRecordsThroughMoveOfFailureQueue(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d, seed := drawMove(t), rapid.Uint64().Draw(t, "seed")
		for i := range uint64(episodesPerDeployment) {
			if e := runEpisode(d, seed+i); e.violation != "" {
				t.Fatal(e)
			}
		}
	})
}

func TestRenewal_DetectsUnscannedQueueAfterMove(t *testing.T) {
	deployments := rapid.Custom(drawMove)
	for example := range 5000 {
		d := deployments.Example(example)
		d.afterMove.skipQueue = d.oldQueue
		if violates(d, example, pruned) {
			return
		}
	}
	t.Errorf("no episode found that %s", pruned)
}
