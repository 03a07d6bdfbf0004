package simulation

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/property"
)

// undeclaredQueue is a Doctrine failure transport that the manifest omits.
const undeclaredQueue = "omitted"

// drawUndeclared draws a deployment whose manifest omits a failure queue, a table or both. The operator
// prunes whatever the cutoff permits, and its outages have any length.
func drawUndeclared(t *rapid.T) deployment {
	d := drawDeployment(t)
	d.honorsMaxAge = false
	d.applicationPeriod, d.rule = 0, lease.Rule{}
	d.inboxRetention = rapid.SampledFrom([]time.Duration{365 * 24 * time.Hour, redelivery.DefaultInboxRetention}).Draw(t, "inbox.retention")
	d.secondTable = rapid.Bool().Draw(t, "secondTable")
	d.unreadable, d.namesQueues = rapid.Bool().Draw(t, "unreadable"), rapid.Bool().Draw(t, "namesQueues")
	d.maxDowntime = or(d.transports[0].MaxDowntime, maxDowntime)

	manifest := slices.Clone(d.transports)
	for i := range manifest {
		tr := &manifest[i]
		tr.MaxDowntime = declared(d.maxDowntime) // The API has one value for all transports.
		if i < len(d.routes) {
			tr.Inbox, tr.Window, d.covered[tr.Name] = true, redelivery.Setting{}, true
		}
	}
	d.transports = append(slices.Clone(manifest), redelivery.Transport{Name: undeclaredQueue, Type: redelivery.Doctrine, MaxAge: zero()})
	d.scanned[undeclaredQueue] = true
	for i, tr := range manifest {
		if tr.FailureTransport == "" && hasBroker(tr.Type) && rapid.IntRange(0, 3).Draw(t, "fails into the undeclared queue") < 3 {
			d.transports[i].FailureTransport = undeclaredQueue
		}
	}
	for i := range d.routes {
		d.routes[i] = must.Get(RouteOf(manifest[i].Name, d.transports)).Or(t)
	}

	d.configure(manifest)
	d.retention = 0
	if d.secondTable {
		d.scans.oneTable = false // The rule may still claim it.
		if rapid.Bool().Draw(t, "declaresMaxAge") {
			d.rule.RequiredByMaxAge = redelivery.Require(manifest).Required
			d.required = max(d.required, d.rule.RequiredByMaxAge)
		}
	}
	return d
}

// getsStuck decides whether the copy exceeds the declared limits in a work queue of a scanned table.
func (e *episode) getsStuck(s *hop) bool {
	return e.maxDowntime > 0 && e.scanned[s.name] && !s.failure && !s.relays && e.oneIn(4)
}

// overstay keeps the copy for any time in a queue where the window does not expect that. A stay that no scan
// has noticed ends in the last delivery, because the window omits redispatches from an undeclared queue.
func (e *episode) overstay(s *hop) {
	e.logEvent("stays for longer than declared")
	if e.ignored() && (s.name != undeclaredQueue || !e.secondTable) {
		e.visibleSince, e.seen = e.now+e.maxDowntime, false
	}
	e.stayUnbounded()
	if !e.seen && !e.alwaysSeen() {
		e.used.lastDelivery = min(e.used.lastDelivery, e.now)
	}
}

// With the operator, no message has more effects than with Symfony alone, which keeps the record for
// inbox.retention. Once the message is gone, the cutoff catches up.
func TestRenewal_IsNeverWorseThanSymfonyAlone(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d, seed := drawUndeclared(t), rapid.Uint64().Draw(t, "seed")
		var e *episode
		for i := uint64(0); i < episodesPerDeployment && (e == nil || e.violation == ""); i++ {
			e = runEpisode(d, seed+i)
		}
		e.visibleSince, e.inTableSince = never, never
		e.resumes = func(at time.Duration) time.Duration { return at }
		gone := epoch.Add(e.now)
		e.wait(e.scanEnd - e.now)
		e.wait(e.longestTrail() + 2*d.scans.interval)
		if e.violation != "" {
			t.Fatal(e)
		}
		if !e.row.Cutoff().After(gone) {
			t.Fatalf("the cutoff is still %s, but the message was gone at %s\n%s", e.row.Cutoff(), gone, e)
		}
	})
}

func TestRenewal_DetectsHarmInUndeclaredQueues(t *testing.T) {
	deployments := rapid.Custom(drawUndeclared)
	for name, test := range map[string]struct {
		applies func(deployment) bool
		mutate  func(*deployment)
	}{
		"an undeclared table is not scanned": {
			func(d deployment) bool { return d.secondTable && !d.unreadable },
			func(d *deployment) { d.skipQueue = undeclaredQueue },
		},
		"an unreadable row in an undeclared queue is ignored at any age": {
			func(d deployment) bool { return !d.secondTable && d.unreadable && d.namesQueues },
			func(d *deployment) { d.skipQueue = undeclaredQueue },
		},
		"an unreadable row in a work queue is ignored at any age": {
			func(d deployment) bool { return d.unreadable && d.namesQueues },
			func(d *deployment) { d.skipQueue = "orders" },
		},
		"a snapshot despite a second table": {
			func(d deployment) bool { return d.secondTable && d.rule.SnapshotSpacing > 0 },
			func(d *deployment) { d.alterScan = func(s *lease.Scan) { s.Sources = s.Sources[:1] } },
		},
	} {
		t.Run(name, func(t *testing.T) {
			for example := range 5000 {
				d := deployments.Example(example)
				if test.mutate(&d); test.applies(d) && violates(d, example, worse) {
					return
				}
			}
			t.Errorf("no episode found that %s", worse)
		})
	}
}
