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

const episodesPerDeployment = 10

// drawDeployment draws a topology with scanned queues, and configures the operator without a margin.
func drawDeployment(t *rapid.T) deployment {
	d := deployment{
		transports:   topology(t, false),
		covered:      map[string]bool{},
		scanned:      map[string]bool{},
		honorsMaxAge: rapid.IntRange(0, 4).Draw(t, "honorsMaxAge") == 4,
		countsTrips:  rapid.Bool().Draw(t, "countsTrips"),
	}
	d.scans.oneTable = rapid.IntRange(0, 3).Draw(t, "oneTable") == 3
	// The rules hold for any interval, and a long one needs fewer scans.
	d.scans.interval = rapid.SampledFrom([]time.Duration{9 * time.Hour, 36 * time.Hour, 3 * time.Hour, 168 * time.Hour}).Draw(t, "interval")
	var routed []string
	for i := range d.transports {
		tr := &d.transports[i]
		tr.Scanned = d.scans.oneTable || !isMain(*tr) && rapid.IntRange(0, 3).Draw(t, "scanned") < 3
		if d.scans.oneTable {
			tr.Type, tr.SyncRetry, tr.SyncFailureTransport = redelivery.Doctrine, false, false
			tr.ReplayWindow = zero() // A replayed message is in no snapshot.
		}
		if isMain(*tr) {
			routed = append(routed, tr.Name)
			tr.Inbox = i == 0 || rapid.Bool().Draw(t, "covered")
		}
		d.covered[tr.Name], d.scanned[tr.Name] = tr.Inbox, tr.Scanned
	}
	for _, name := range routed {
		d.routes = append(d.routes, must.Get(RouteOf(name, d.transports)).Or(t))
	}
	d.configure(d.transports)
	if rapid.Bool().Draw(t, "symfonyDeletes") {
		// Symfony ignores the marks, so its retention must cover one scan and three more marks, each after a pause.
		d.rule.MaxPause = 3 * d.scans.interval
		d.applicationPeriod = d.scans.interval + 3*(d.required+d.rule.MaxPause)
	}
	return d
}

// configure derives the operator's settings from the transports that it knows.
func (d *deployment) configure(transports []redelivery.Transport) {
	d.rule.Threshold = redelivery.Threshold(or(transports[0].MaxDowntime, maxDowntime))
	requirement := redelivery.RequireWithRenewal(transports, d.rule.Threshold)
	d.rule.Required = max(requirement.Required, time.Second) // 0 would mean a refused retention.
	d.rule.SnapshotSpacing = 0
	if d.scans.oneTable {
		d.rule.SnapshotSpacing = redelivery.SnapshotSpacing(transports, 0)
	}
	if d.honorsMaxAge {
		d.rule.RequiredByMaxAge = max(redelivery.Require(transports).Required, 1)
	}
	d.required = max(d.rule.Required, d.rule.RequiredByMaxAge)
	d.retention = d.required
}

// exceedMaxAge makes the operator rely on a maxAge that an unreadable message exceeds.
func (d *deployment) exceedMaxAge() {
	d.unreadable, d.retention, d.rule.RequiredByMaxAge = true, 0, d.required
}

func TestRenewal_KeepsNeededRecords(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d, seed := drawDeployment(t), rapid.Uint64().Draw(t, "seed")
		if rapid.Bool().Draw(t, "noRetention") {
			d.retention = 0 // The lease row alone must protect the record.
		}
		d.unreadable = rapid.IntRange(0, 2).Draw(t, "unreadable") == 2
		if d.unreadable && !d.honorsMaxAge && rapid.Bool().Draw(t, "exceedsMaxAge") {
			d.exceedMaxAge()
		}
		for i := range uint64(episodesPerDeployment) {
			if e := runEpisode(d, seed+i); e.violation != "" {
				t.Fatal(e)
			}
		}
	})
}

// Scans ignore unreadable messages in work queues: the simulated one, others, or both. Every episode
// also checks that the cutoff keeps advancing.
func TestRenewal_IgnoresUnreadableMessagesInWorkQueues(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d, seed := drawDeployment(t), rapid.Uint64().Draw(t, "seed")
		d.retention, d.namesQueues = 0, true
		d.unreadable = rapid.IntRange(0, 3).Draw(t, "unreadable") < 3
		d.ignoredOdds = rapid.SampledFrom([]int{0, 1, 10}).Draw(t, "ignoredOdds")
		for i := range uint64(episodesPerDeployment) {
			if e := runEpisode(d, seed+i); e.violation != "" {
				t.Fatal(e)
			}
		}
	})
}

// Random topologies rarely combine a long downtime on one route with long retries on another.
func TestRenewal_CoversDowntimeBeforeRedispatch(t *testing.T) {
	d := deployment{
		transports: []redelivery.Transport{
			withoutSlack(redelivery.Transport{Name: "orders", Type: redelivery.Doctrine, Inbox: true, Retry: hourly(5)}),
			{Name: "mails", Type: redelivery.AMQP, FailureTransport: "failed"},
			{Name: "failed", Type: redelivery.Doctrine, Scanned: true, MaxAge: zero()},
		},
		covered: map[string]bool{"orders": true},
		scanned: map[string]bool{"failed": true},
		scans:   scans{interval: time.Hour},
	}
	for _, name := range []string{"orders", "mails"} {
		d.routes = append(d.routes, must.Get(RouteOf(name, d.transports)).Or(t))
	}
	d.configure(d.transports)
	for seed := range uint64(500) {
		if e := runEpisode(d, seed); e.violation != "" {
			t.Fatal(e)
		}
	}
}

func TestRenewal_CoversRetriesInScannedFailureQueue(t *testing.T) { checkLongRetries(t, 20) }

// checkLongRetries plays episodes with twenty retries. They take two weeks, which is far longer than the window.
func checkLongRetries(t *testing.T, episodes uint64) {
	t.Helper()
	for _, kind := range []redelivery.Type{redelivery.Doctrine, redelivery.Redis} {
		d := stockDeployment(t, redelivery.Doctrine)
		d.transports[1].Type, d.transports[1].Retry = kind, withRetries(20)
		d.scans.oneTable = kind == redelivery.Doctrine
		d.applicationPeriod, d.rule.MaxPause = 0, 0
		d.routes = []Route{must.Get(RouteOf("orders", d.transports)).Or(t)}
		d.configure(d.transports)
		must.Equal(t, d.required < 72*time.Hour, true, kind, d.required)
		for seed := range episodes {
			if e := runEpisode(d, seed); e.violation != "" {
				t.Fatal(e)
			}
		}
		d.skipDelayed = true
		must.Equal(t, violates(d, 0, pruned), kind == redelivery.Redis, kind, "loses a record if delayed messages are skipped")
	}
}

// missingRules each remove one rule of the renewal. want is the violation that the simulator must find.
var missingRules = map[string]struct {
	want   string
	mutate func(*deployment)
}{
	"no renewal":                 {pruned, func(d *deployment) { d.skipRenewal = true }},
	"no renewal, no pruning":     {collected, func(d *deployment) { d.skipRenewal, d.retention = true, never }},
	"two marks instead of three": {pruned, alterRows(func(r *lease.Row) { r.Cutoffs[0] = r.Cutoffs[1] })},
	"marks half a spacing apart": {pruned, func(d *deployment) {
		d.alterRow = func(r *lease.Row) {
			if r.LastEnded.Equal(r.Written) && !r.Snapshots {
				r.LastEnded = r.LastEnded.Add(-d.rule.Spacing() / 2)
			}
		}
	}},
	"every scan postpones the next mark": {stalled, alterRows(func(r *lease.Row) { r.LastEnded = r.Written })},
	"no hold without marks":              {pruned, alterRows(skipHold)},
	"three unseen trips":                 {pruned, func(d *deployment) { d.countsTrips, d.extraTrips = true, 1 }},
	"one snapshot instead of two": {pruned, alterRows(func(r *lease.Row) {
		if r.Snapshots {
			r.Cutoffs[0] = r.Cutoffs[2]
		}
	})},
	"a snapshot despite a broker": {pruned, func(d *deployment) {
		d.rule.SnapshotSpacing = redelivery.SnapshotSpacing(d.transports, 0)
	}},
	"a snapshot despite a tolerated message": {pruned, func(d *deployment) {
		d.unreadable, d.namesQueues = true, true
		d.alterScan = func(s *lease.Scan) { s.Tolerated = false }
	}},
	"a tolerated message clears the marks": {stalled, func(d *deployment) {
		d.namesQueues, d.ignoredOdds = true, 1
		d.alterScan = func(s *lease.Scan) { s.Unreadable = s.Tolerated }
	}},
	"an unreadable message does not clear the marks": {pruned, func(d *deployment) {
		d.unreadable = true
		d.alterScan = func(s *lease.Scan) { s.Unreadable = false }
	}},
	"maxAge is trusted again once the unreadable message has left": {pruned, func(d *deployment) {
		if d.honorsMaxAge {
			return
		}
		d.exceedMaxAge()
		d.alterRow = func(r *lease.Row) {
			if !r.LastEnded.IsZero() {
				skipHold(r)
			}
		}
	}},
	"keep omits the maxAge of an unreadable message": {pruned, func(d *deployment) {
		d.unreadable, d.retention, d.rule.RequiredByMaxAge = d.honorsMaxAge, 0, 0
	}},
	"uncovered transports ignored": {pruned, func(d *deployment) {
		d.configure(slices.DeleteFunc(slices.Clone(d.transports), func(tr redelivery.Transport) bool {
			return tr.Name == "mails" && !tr.Inbox
		}))
	}},
}

// alterRows returns a mutation that changes each row before it is stored.
func alterRows(alter func(*lease.Row)) func(*deployment) {
	return func(d *deployment) { d.alterRow = alter }
}

// skipHold lets a row without enough marks delete whatever its keep permits.
func skipHold(r *lease.Row) {
	if r.Cutoff().IsZero() {
		r.Cutoffs[0] = r.Written
	}
}

func TestRenewal_DetectsMissingRules(t *testing.T) {
	deployments := rapid.Custom(drawDeployment)
	for name, test := range missingRules {
		t.Run(name, func(t *testing.T) {
			for example := range 5000 {
				d := deployments.Example(example)
				test.mutate(&d)
				if violates(d, example, test.want) {
					return
				}
			}
			t.Errorf("no episode found that %s", test.want)
		})
	}
}

// violates reports whether an episode of the numbered deployment ends in the violation.
func violates(d deployment, example int, want string) bool {
	for episode := range episodesPerDeployment {
		seed := uint64(example*episodesPerDeployment + episode + 1) // #nosec G115 -- not negative
		if runEpisode(d, seed).violation == want {
			return true
		}
	}
	return false
}
