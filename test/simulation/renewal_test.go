package simulation

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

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
		advance:      redelivery.RenewalPolicy.Advance,
		deadline:     redelivery.RenewalPolicy.Deadline,
	}
	d.scans = redelivery.NewScans(or(d.transports[0].MaxDowntime, maxDowntime), rapid.IntRange(0, 3).Draw(t, "oneSnapshot") == 3)
	// The rules hold for any interval, and a long one needs fewer scans.
	d.scans.Interval = rapid.SampledFrom([]time.Duration{9 * time.Hour, 36 * time.Hour, 3 * time.Hour}).Draw(t, "interval")
	var routed []string
	for i := range d.transports {
		tr := &d.transports[i]
		tr.Scanned = d.scans.OneSnapshot || !isMain(*tr) && rapid.IntRange(0, 3).Draw(t, "scanned") < 3
		if d.scans.OneSnapshot {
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
	d.applicationPeriod = d.required * rapid.SampledFrom([]time.Duration{0, 3, 1, 2}).Draw(t, "applicationPeriod")
	return d
}

// configure derives the operator's settings from the transports that it knows.
func (d *deployment) configure(transports []redelivery.Transport) {
	requirement := redelivery.RequireWithRenewal(transports, d.scans)
	d.policy = requirement.RenewalPolicy(0)
	if d.honorsMaxAge {
		d.policy.Declared = max(redelivery.Require(transports).Required, 1)
	}
	d.required = max(requirement.Required, d.policy.Declared)
	d.retention = d.required
}

// exceedMaxAge makes the operator rely on a maxAge that an unreadable message exceeds.
func (d *deployment) exceedMaxAge() {
	d.unreadable, d.retention, d.policy.Declared = true, 0, d.required
}

func TestRenewal_KeepsNeededRecords(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d, seed := drawDeployment(t), rapid.Uint64().Draw(t, "seed")
		if rapid.Bool().Draw(t, "shared") {
			d.retention = 0 // another resource prunes the transport, limited only by the safe cutoff
		} else if rapid.Bool().Draw(t, "noPeriod") {
			d.retention = max(d.required, d.applicationPeriod-min(6*time.Hour, d.applicationPeriod/4))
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
// also checks that the safe cutoff keeps advancing.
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
		scans:   redelivery.Scans{Interval: time.Hour},
		advance: redelivery.RenewalPolicy.Advance,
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

// Twenty retries take two weeks, which is far longer than the window and Symfony's retention.
func TestRenewal_CoversRetriesInScannedFailureQueue(t *testing.T) {
	for _, kind := range []redelivery.Type{redelivery.Doctrine, redelivery.Redis} {
		d := stockDeployment(t, redelivery.Doctrine)
		d.transports[1].Type, d.transports[1].Retry = kind, withRetries(20)
		d.scans.OneSnapshot = kind == redelivery.Doctrine
		d.routes = []Route{must.Get(RouteOf("orders", d.transports)).Or(t)}
		d.configure(d.transports)
		must.Equal(t, d.required < 72*time.Hour, true, kind, d.required)
		for seed := range uint64(500) {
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
	"no renewal":             {pruned, func(d *deployment) { d.skipRenewal = true }},
	"no renewal, no pruning": {collected, func(d *deployment) { d.skipRenewal, d.retention = true, never }},
	"no gap rule": {pruned, func(d *deployment) {
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if !s.LastScan.IsZero() {
				s.LastScan = scan.Start
			}
			return p.Advance(s, scan)
		}
	}},
	"no unseen stay": {pruned, func(d *deployment) { d.policy.OneSnapshot = true }},
	"only the last gap counts": {pruned, func(d *deployment) {
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if scan.End.Sub(s.LastScan) > p.Interval {
				s.Gaps = nil
			}
			return p.Advance(s, scan)
		}
	}},
	"every gap restarts the hold": {stalled, func(d *deployment) {
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if scan.End.Sub(s.LastScan) > p.Interval {
				s.HoldUntil = scan.End.Add(p.Hold)
			}
			return p.Advance(s, scan)
		}
	}},
	"no hold for an unreadable message": {pruned, func(d *deployment) {
		d.unreadable = true
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			scan.Unreadable = false
			return p.Advance(s, scan)
		}
	}},
	"hold starts before the unreadable message has left": {pruned, func(d *deployment) {
		d.unreadable = true
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			s.LastUnreadable = time.Time{}
			return p.Advance(s, scan)
		}
	}},
	"maxAge is trusted again once the unreadable message has left": {pruned, func(d *deployment) {
		if !d.honorsMaxAge {
			d.exceedMaxAge()
		}
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if s = p.Advance(s, scan); p.Declared > 0 && !scan.ExceedsMaxAge {
				s.SafeCutoff = scan.Start.Add(-max(p.Lag, p.Declared))
			}
			return s
		}
	}},
	"one snapshot is trusted despite an ignored message": {pruned, func(d *deployment) {
		d.unreadable, d.namesQueues = true, true
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			// Only withhold the cutoff for a window after an unreadable message in a failure queue.
			recent := scan.Start.Sub(s.LastUnreadable) < p.Lag
			scan.Unreadable, scan.Ignored = scan.Unreadable || scan.Ignored && recent, false
			return p.Advance(s, scan)
		}
	}},
	"a message is ignored as soon as it leaves the failure queue": {pruned, func(d *deployment) {
		d.unreadable, d.namesQueues = true, true
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if scan.Ignored && !s.LastUnreadable.IsZero() {
				s.LastUnreadable, s.HoldUntil = time.Time{}, time.Time{}
			}
			return p.Advance(s, scan)
		}
	}},
	"an ignored message stops the cutoff": {stalled, func(d *deployment) {
		d.namesQueues, d.ignoredOdds = true, 1
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			s.LastIgnored = time.Time{}
			return p.Advance(s, scan)
		}
	}},
	"no hold for a new resource": {pruned, func(d *deployment) {
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if s.LastScan.IsZero() {
				s.LastScan = scan.Start
			}
			return p.Advance(s, scan)
		}
	}},
	"no hold with one snapshot": {pruned, func(d *deployment) {
		if d.scans.OneSnapshot {
			d.policy.Hold = 0
		}
	}},
	"cutoff one interval later": {pruned, func(d *deployment) {
		d.retention = 0
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if s = p.Advance(s, scan); s.HoldUntil.IsZero() && p.Declared == 0 {
				s.SafeCutoff = s.SafeCutoff.Add(p.Interval)
			}
			return s
		}
	}},
	"cutoff passes the maxAge of an unreadable message": {pruned, func(d *deployment) {
		d.unreadable, d.retention = d.honorsMaxAge, 0
		d.advance = func(p redelivery.RenewalPolicy, s redelivery.ScanState, scan redelivery.Scan) redelivery.ScanState {
			if s = p.Advance(s, scan); s.HoldUntil.IsZero() {
				s.SafeCutoff = scan.Start.Add(-p.Lag)
			}
			return s
		}
	}},
	"uncovered transports ignored": {pruned, func(d *deployment) {
		d.configure(slices.DeleteFunc(slices.Clone(d.transports), func(tr redelivery.Transport) bool {
			return tr.Name == "mails" && !tr.Inbox
		}))
	}},
	"deadline ignores gaps": {collected, func(d *deployment) {
		d.deadline = func(p redelivery.RenewalPolicy, s redelivery.ScanState, period time.Duration) time.Time {
			return s.LastScan.Add(period - p.Lag)
		}
	}},
	"deadline leaves no time to recover from a gap": {unreachable, func(d *deployment) {
		d.deadline = func(p redelivery.RenewalPolicy, s redelivery.ScanState, period time.Duration) time.Time {
			if len(s.Gaps) == 0 {
				return s.LastScan.Add(period - p.Threshold - p.Hold - p.Interval)
			}
			return p.Deadline(s, period)
		}
	}},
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
