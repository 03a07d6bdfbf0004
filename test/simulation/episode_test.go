package simulation

import (
	"fmt"
	"math"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

const (
	never           = time.Duration(math.MaxInt64)
	maxRedispatches = 12
)

// The invariants that an episode can violate.
const (
	pruned    = "pruning deleted a needed record"
	collected = "Symfony's garbage collection deleted a needed record"
	worse     = "a message has a second effect, which Symfony alone would have prevented"
	stalled   = "the cutoff trails further than three spacings and the pauses explain"
	missed    = "a scheduled scan misses its deadline"
)

// epoch is the time at which the record is written. Times of type time.Duration count from it.
var epoch = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// scans describes the simulated scans.
type scans struct {
	interval time.Duration // from the start of one scan to the end of the next, without an outage
	oneTable bool          // every queue, work queues included, is in one scanned table
}

// deployment is an application together with the operator under test.
type deployment struct {
	transports []redelivery.Transport
	routes     []Route // the message is routed to all of them
	covered    map[string]bool
	scanned    map[string]bool
	scans      scans
	// countsTrips selects the assumption of package lease: at most two trips in a row without being seen, with
	// stays of any length between them. Otherwise a message makes any number of trips, but is redispatched
	// unseen only once, and only one of its unseen stays is long. If it does both, its trips count again.
	countsTrips bool
	// honorsMaxAge makes messages obey maxAge in scanned queues too.
	honorsMaxAge bool
	// unreadable hides the message's id from scans, so that its record is never renewed.
	unreadable bool
	// namesQueues lets scans tell work queues from the others, and so ignore an unreadable message in a
	// work queue. The message must then obey the declared limits there, as in an unscanned queue.
	namesQueues bool
	// ignoredOdds adds other messages: a scan ignores one with probability 1/ignoredOdds. If 0, none exist.
	ignoredOdds int
	// resumes returns the first time from the given one at which scans are scheduled. If nil, scans
	// are always scheduled and outages are random.
	resumes func(time.Duration) time.Duration

	// secondTable makes scans find a table that the manifest does not declare. It holds the undeclared
	// queue, which is otherwise in the declared table.
	secondTable bool
	// maxDowntime is the age up to which scans ignore an unreadable message. If 0, no message exceeds it.
	maxDowntime time.Duration
	// inboxRetention is how long Symfony alone keeps the record. If set, only an earlier loss is a violation.
	inboxRetention time.Duration

	// oldQueue is a failure queue that is replaced while the copy waits in it. afterMove is the deployment
	// from then on, in which oldQueue is declared but on no route.
	oldQueue  string
	afterMove *deployment

	rule                lease.Rule
	required, retention time.Duration
	// applicationPeriod is Symfony's retention. If set, outages last at most rule.MaxPause.
	// If 0, Symfony deletes nothing and outages have any length.
	applicationPeriod time.Duration

	// The remaining fields are mutations.
	skipRenewal bool
	skipDelayed bool   // scans read only the stream of a Redis transport
	skipQueue   string // scans do not react to the copy in this transport
	extraTrips  int    // unseen trips beyond the assumption
	alterScan   func(*lease.Scan)
	alterRow    func(*lease.Row)
}

// episode simulates one record, the scans, and one copy of the message. A single copy
// is the worst case, because further copies could only cause more renewals.
type episode struct {
	deployment
	*Random
	now       time.Duration
	violation string
	log       []Event

	handledAt time.Duration
	deletedBy string // pruned, collected or empty
	collects  bool   // the deadline covers the record
	excused   bool   // the record relies on a maxAge that the copy ignores, and no scan has noticed

	leases             lease.Set
	row                lease.Row     // as the last scan has stored it
	scanStart, scanEnd time.Duration // the next complete scan
	marksSince         time.Duration // the first scan, or the last that cleared the marks
	longestPause       time.Duration
	outageOdds         int // an outage follows a scan with probability 1/outageOdds

	transport    string
	visibleSince time.Duration // never while the copy is outside the scanned queues
	inTableSince time.Duration // like visibleSince, but includes the work queues of one table
	seen         bool          // a scan saw the copy since visibleSince
	used         allowances
}

// allowances tracks the declared limits that the copy has used since a scan last saw it.
type allowances struct {
	downtime         time.Duration
	trips            int
	inMemory         bool
	unseenRedispatch bool
	longUnseenStay   bool
	maxAgeEnd        time.Duration // set on entering a queue that relies on maxAge
	lastDelivery     time.Duration // maxAgeEnd at the time of a redispatch
}

var unused = allowances{maxAgeEnd: never, lastDelivery: never}

func runEpisode(d deployment, seed uint64) *episode {
	e := &episode{deployment: d, Random: NewRandom(seed), visibleSince: never, inTableSince: never, used: unused}
	if e.oneIn(2) {
		e.maxDelayRate = 1
	}
	e.outageOdds = 1 << e.rng.IntN(11)
	// The resource is created before or after the record.
	e.scanStart = time.Duration(e.rng.Int64N(int64(4*d.required))) - 2*d.required
	e.scanEnd = e.scanStart + e.upTo(d.scans.interval/2)
	e.marksSince = e.scanEnd
	e.longestPause = d.scans.interval
	e.used.trips = 1
	e.excused = d.rule.RequiredByMaxAge > 0 && !d.honorsMaxAge && !d.secondTable

	route := e.anyRoute()
	e.holdInMemory(route)
	var replay time.Duration
	for _, s := range route.hops() {
		if s.brokered {
			replay = max(replay, s.replay)
		}
	}
	e.wait(e.upTo(replay))
	for i := 0; i < maxRedispatches && e.violation == "" && e.travel(route); i++ {
		route = e.anyRoute()
	}
	return e
}

// travel moves the copy along a route, and reports whether it was redispatched.
func (e *episode) travel(route Route) bool {
	hops, _ := chain(route.handlers)
	if route.entry != route.handlers {
		relays, _ := chain(route.entry)
		hops = append(relays, hops...)
	}
	for i, s := range hops {
		if s.relays && s.failure && e.oneIn(4) {
			continue
		}
		e.visit(s)
		if e.scanned[s.name] && !e.used.inMemory && e.oneIn(4) {
			e.holdInMemory(route)
		}
		if !s.relays && e.covered[route.handlers.name] {
			e.needRecord()
		}
		if s.failure && (i == len(hops)-1 || e.oneIn(4)) && e.redispatch() {
			return true
		}
	}
	return false
}

// visit keeps the copy in one transport until its last delivery there.
func (e *episode) visit(s *hop) {
	e.transport = s.name
	e.logEvent("arrives")
	if e.scans.oneTable {
		e.inTableSince = min(e.inTableSince, e.now)
	}
	switch {
	case !e.scanned[s.name], e.ignored() && !s.failure && !s.relays:
		e.startTrip()
		e.visibleSince, e.seen = never, false
	case !e.alwaysSeen() || e.visibleSince == never:
		e.startTrip()
		e.visibleSince, e.seen = e.now, false
	}
	switch {
	case s.name == e.oldQueue:
		e.stayThroughMove()
	case s.name == undeclaredQueue || e.getsStuck(s):
		e.overstay(s)
	case e.scanned[s.name] && !e.honorsMaxAge && (s.failure || e.alwaysSeen()):
		if s.failure && e.oneIn(2) {
			e.retryInQueue(s)
		}
		e.stayUnbounded()
		e.countUnseenStay()
	default:
		e.stayWithinLimits(s)
	}
}

func (e *episode) stayWithinLimits(s *hop) {
	maxAge := s.maxAge
	if s.opaque {
		maxAge = s.window
	}
	if s.failure {
		e.used.maxAgeEnd = e.now + maxAge
	}
	e.wait(e.upTo(maxAge))
	if s.failure && e.oneIn(2) {
		return
	}
	if !s.opaque {
		e.failDeliveries(s)
	}
	downtime := s.waits(e.used.downtime, InDowntime, e)
	e.used.downtime += downtime
	e.wait(downtime)
}

// ignored reports whether scans ignore the copy while it is in a work queue.
func (e *episode) ignored() bool { return e.unreadable && e.namesQueues }

// alwaysSeen reports whether scans account for the copy in every queue.
func (e *episode) alwaysSeen() bool { return e.scans.oneTable && !e.ignored() }

func (e *episode) failDeliveries(s *hop) {
	for range s.lostAcks {
		e.wait(s.redelivery(e))
	}
	var delays time.Duration
	for retry := range s.retry.retries {
		delay := s.delayOf(retry, delays, e)
		delays += delay
		e.wait(s.effectiveDelay(delay) + s.wakeUp(e))
	}
}

// retryInQueue fails every retry in a scanned queue. During a delay, the copy is a row of the same
// Doctrine table, but Redis moves it from the stream to a sorted set.
func (e *episode) retryInQueue(s *hop) {
	if s.opaque {
		return
	}
	_, outsideStream := s.broker.(redis)
	hidden := outsideStream && e.skipDelayed
	if hidden {
		e.visibleSince = never
	}
	e.logEvent("is retried with delays")
	e.failDeliveries(s)
	if hidden {
		e.visibleSince, e.seen = e.now, false
	}
}

// stayUnbounded waits for any time, and usually ends just before or after a scan sees the copy.
func (e *episode) stayUnbounded() {
	if e.oneIn(3) {
		e.wait(e.upTo(2 * max(e.required, e.applicationPeriod)))
	}
	if e.oneIn(8) {
		return
	}
	for e.scanStart < e.visibleSince || e.oneIn(3) {
		e.wait(e.scanEnd - e.now)
	}
	if !e.oneIn(8) {
		e.wait(e.scanEnd - e.now - 1)
	}
}

// startTrip counts a trip if the copy leaves a scanned queue. A trip that the assumption excludes needs no record.
func (e *episode) startTrip() {
	if e.visibleSince == never {
		return
	}
	e.used.trips++
	// Two trips back to back can span two marks, and a long stay lets a third trip meet the next one. The
	// contract lists that case under "The message is in transit during every scan".
	spansThreeMarks := e.used.unseenRedispatch && e.used.longUnseenStay
	if (e.countsTrips || spansThreeMarks) && e.used.trips > 2+e.extraTrips {
		e.used.lastDelivery = min(e.used.lastDelivery, e.now)
	}
}

// countUnseenStay applies the assumption that only one stay that no scan saw is long. A second one must
// end in the last delivery.
func (e *episode) countUnseenStay() {
	isShort := e.now-e.visibleSince <= e.rule.Threshold/5
	if e.countsTrips || e.seen || e.alwaysSeen() || isShort {
		return
	}
	if e.used.longUnseenStay {
		e.used.lastDelivery = min(e.used.lastDelivery, e.now)
	}
	e.used.longUnseenStay = true
}

// holdInMemory leaves the only copy with a worker, after another worker acknowledged the message.
func (e *episode) holdInMemory(route Route) {
	e.logEvent("is only in a worker's memory")
	e.startTrip()
	e.visibleSince, e.inTableSince, e.seen, e.used.inMemory = never, never, false, true
	if s := route.handlers; s.brokered && !s.opaque {
		e.wait(e.upTo(2 * s.handlerTime))
	}
	if e.transport == undeclaredQueue { // No window includes this time before a redispatch to another route.
		e.used.lastDelivery = min(e.used.lastDelivery, e.now)
	}
}

// redispatch reports whether the documented limits allow a redispatch, and if so performs it.
func (e *episode) redispatch() bool {
	if e.used.maxAgeEnd == never && !e.seen && !e.alwaysSeen() {
		if e.used.unseenRedispatch && e.extraTrips == 0 {
			return false
		}
		e.used.unseenRedispatch = true
	}
	e.used.lastDelivery = min(e.used.lastDelivery, e.used.maxAgeEnd)
	e.logEvent("is redispatched")
	e.needRecord() // a covered transport may deliver its copy at once
	return e.now <= e.used.lastDelivery
}

func (e *episode) needRecord() {
	switch {
	case e.deletedBy == "" || e.excused || e.now > e.used.lastDelivery:
	case e.inboxRetention == 0:
		e.violate(e.deletedBy)
	case e.now <= e.inboxRetention:
		e.violate(worse)
	}
}

// wait advances the clock and completes the scans that end in the meantime.
func (e *episode) wait(d time.Duration) {
	until := e.now + d
	for e.scanEnd <= until {
		e.now = e.scanEnd
		e.deleteExpired()
		e.completeScan()
		e.scheduleScan()
	}
	e.now = until
	e.deleteExpired()
}

// deleteExpired deletes the record as early as possible. A run may delete at any time until the next scan.
func (e *episode) deleteExpired() {
	switch age := e.now - e.handledAt; {
	case e.deletedBy != "":
		return
	case age > e.retention && epoch.Add(e.handledAt).Before(e.limit()):
		e.deletedBy = pruned
	case e.collects && age > e.applicationPeriod:
		e.deletedBy = collected
	default:
		return
	}
	e.logEvent(fmt.Sprintf("loses its record of %s", e.handledAt))
}

// limit returns the time before which the lease row permits deletion now.
func (e *episode) limit() time.Time {
	e.leases.Now = epoch.Add(e.now)
	return e.leases.Limit(e.row.Key).Before
}

// completeScan sees the copy only if it was visible from the scan's start to its end.
func (e *episode) completeScan() {
	scan := lease.Scan{Start: epoch.Add(e.scanStart), Sources: []string{"declared"}}
	if e.secondTable {
		scan.Sources = append(scan.Sources, "undeclared")
	}
	toleratesCopy := e.unreadable && min(e.inTableSince, e.visibleSince) <= e.scanStart
	toleratesOther := e.ignoredOdds > 0 && e.oneIn(e.ignoredOdds)
	scan.Tolerated = toleratesCopy || toleratesOther
	if e.visibleSince <= e.scanStart && e.now <= e.used.lastDelivery && (e.skipQueue == "" || e.transport != e.skipQueue) {
		e.seen = true
		if !e.honorsMaxAge {
			e.used = unused
			scan.Unreadable = e.unreadable
			e.excused = e.excused && e.deletedBy != ""
		}
		if e.handledAt < e.scanStart-e.rule.Threshold && !e.skipRenewal && !e.unreadable {
			e.handledAt = e.scanStart
		}
	}
	e.storeScan(scan)
}

func (e *episode) storeScan(scan lease.Scan) {
	e.leases.Now = epoch.Add(e.scanEnd)
	if e.row.Written.IsZero() {
		e.logEvent("first scan")
		isFresh := e.handledAt >= e.scanStart-e.rule.Threshold
		e.collects = e.applicationPeriod > 0 && isFresh && (e.honorsMaxAge || !e.unreadable)
	} else {
		e.longestPause = max(e.longestPause, e.leases.Now.Sub(e.row.Written))
	}
	if scan.Unreadable {
		e.marksSince = e.scanEnd
	}
	if e.alterScan != nil {
		e.alterScan(&scan)
	}
	result := e.leases.Apply(e.rule, scan)
	if !result.MissedDeadline.IsZero() {
		e.violate(missed)
	}
	e.storeRow(result.Row)
	e.checkProgress()
}

// storeRow replaces the table's only lease row. The row passes through its id, which rounds its times.
func (e *episode) storeRow(row lease.Row) {
	row.ID = e.row.ID
	row.Written = e.leases.Now
	if e.alterRow != nil {
		e.alterRow(&row)
	}
	e.row.Written = row.Written
	if row != e.row { // Most scans are no marks, and encoding dominates the simulation's time.
		e.row = lease.Decode(e.leases.Writes(row)[0].ID, row.Written)
	}
	e.leases.Rows = append(e.leases.Rows[:0], e.row)
}

// longestTrail returns how far the cutoff may trail. After each spacing, a scan must start and end.
func (e *episode) longestTrail() time.Duration {
	return 3*(max(e.rule.Spacing(), e.rule.SnapshotSpacing)+2*e.longestPause) + e.rule.Threshold
}

// checkProgress requires the cutoff to advance.
func (e *episode) checkProgress() {
	oldest := e.scanStart - e.longestTrail()
	if e.marksSince < oldest && e.row.Cutoff().Before(epoch.Add(oldest)) {
		e.violate(stalled)
	}
}

// scheduleScan picks the next complete scan. An outage is any time without a complete scan.
func (e *episode) scheduleScan() {
	half, due := e.scans.interval/2, e.scanStart+e.scans.interval
	longestOutage := 3 * e.required
	if e.applicationPeriod > 0 {
		longestOutage = e.scanEnd + e.rule.MaxPause - due
	}
	e.scanEnd = due - half + 1 + e.upTo(half-1)
	if e.resumes != nil {
		e.scanEnd = e.resumes(e.scanEnd)
	} else if longestOutage > 0 && e.oneIn(e.outageOdds) {
		e.scanEnd = due + e.upTo(longestOutage)
		e.logEvent("outage until " + e.scanEnd.String())
	}
	e.scanStart = e.scanEnd
	if e.oneIn(2) {
		e.scanStart -= e.upTo(min(half, e.scanEnd-e.now))
	}
}

func (e *episode) violate(invariant string) {
	if e.violation == "" {
		e.logEvent(invariant)
		e.violation = invariant
	}
}

func (e *episode) logEvent(what string) {
	if e.violation == "" {
		e.log = append(e.log, Event{At: e.now, Transport: e.transport, Description: what})
	}
}

func (e *episode) String() string {
	text := fmt.Sprintf("%s\nrequired %s, retention %s, application %s, %+v, %+v, scanned %v\n",
		e.violation, e.required, e.retention, e.applicationPeriod, e.scans, e.rule, e.scanned)
	for _, event := range e.log {
		text += fmt.Sprintf("%24s  %-8s %s\n", event.At, event.Transport, event.Description)
	}
	return text
}

func (e *episode) anyRoute() Route { return e.routes[e.rng.IntN(len(e.routes))] }

func (e *episode) oneIn(n int) bool { return e.rng.IntN(n) == 0 }

func (e *episode) upTo(limit time.Duration) time.Duration {
	return e.Duration(InFailureTransport, limit)
}
