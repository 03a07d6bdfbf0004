// Package pace decides how fast a pruning run works: how many records it takes at once, and how
// long it pauses before the next ones. Alone on its server a run works without a pause. Beside
// other sessions it works in short slices and for a small share of the time, and for a smaller
// one when its own work slows down, as the congestion controls LEDBAT and TCP Vegas do.
//
// It is arithmetic over plain values: what was seen goes in, with the time, and a size and a
// pause come out.
package pace

import "time"

const (
	// aloneSlice is how long a slice may take while nobody else is at work. Twice of it leaves
	// room below the 250 ms that no transaction should exceed.
	aloneSlice = 60 * time.Millisecond
	// briefSlice is the same beside other sessions: they wait for a slice's use of the processor
	// and for its part of the log.
	briefSlice = 250 * time.Microsecond
	// calm is for how long no other session may have been at work before the run is alone.
	calm = time.Second
	// shortestPause is about what a timer can wait. Shorter pauses are put together.
	shortestPause = 500 * time.Microsecond
	// longestPause bounds a pause: on an overloaded server a slice takes long because it waits,
	// and the run must still delete more than the workers insert.
	longestPause = 50 * time.Millisecond
	// fullLog is the part of max_wal_size from which on a checkpoint comes for the volume of the
	// log, and not for the time: then everybody waits for the storage.
	fullLog = 0.5
	// readingEffort is how much of the effort of deleting a record it takes to read it.
	readingEffort = 0.25
)

// Limits are the settings of a run.
type Limits struct {
	// Records is the most that one slice may have, at least 1.
	Records int
	// Pause is a fixed pause after each slice, whatever is seen. Nil: by what is seen.
	Pause *time.Duration
	// Least and Most bound the share of the time, above 0 and at most 1, in which the run
	// works while other sessions are at work.
	Least, Most float64
}

// Slice is what a run saw of one slice that succeeded.
type Slice struct {
	// Ended is when, on the clock of the run.
	Ended time.Time
	// Took is the duration with its round trips.
	Took time.Duration
	// RoundTrip is how long an exchange takes for which the server has nothing to do.
	RoundTrip time.Duration
	// Rows is the number of deleted records.
	Rows int64
	// Others is the number of transactions of other sessions that wrote since the slice before.
	Others int64
}

// View is what a run sees of the server from time to time.
type View struct {
	// At is the time on the clock of the run.
	At time.Time
	// Active is the number of other sessions that execute a statement.
	Active int
	// Waiting is the number of sessions that wait for a lock on the table.
	Waiting int
	// Log is the size of the log since the last checkpoint, as a part of max_wal_size.
	Log float64
}

// Controller follows one run.
type Controller struct {
	limits  Limits
	batch   *batch
	company time.Time     // when other sessions were last at work
	ended   time.Time     // the last slice
	owed    time.Duration // of pauses; negative after a longer one
	lowest  least         // cost of one record's effort in any slice, in nanoseconds
	late    recent        // the same of the latest slices beside others, which pay more for each record
	brief   least         // what late was at best
	log     float64
}

// New returns the controller of a run that begins.
func New(l Limits) *Controller {
	return &Controller{limits: l, batch: newBatch(l.Records)}
}

// Size is the number of records for the next slice.
func (c *Controller) Size() int { return c.batch.size }

// Failed makes the next slices smaller.
func (c *Controller) Failed() { c.batch.failed() }

// Saw takes in a look at the server.
func (c *Controller) Saw(v View) {
	c.log = v.Log
	if v.Active > 0 || v.Waiting > 0 {
		c.company = v.At
	}
}

// Succeeded takes in a slice and returns the pause that follows it.
func (c *Controller) Succeeded(s Slice) time.Duration {
	if c.limits.Pause != nil {
		c.batch.succeeded(s.Took)
		return *c.limits.Pause
	}
	if s.Others > 0 {
		c.company = s.Ended
	}
	effort := float64(c.batch.size)*readingEffort + float64(s.Rows)
	cost := float64(max(s.Took-s.RoundTrip, 0)) / effort
	c.lowest.add(s.Ended, cost)
	if !c.accompanied(s.Ended) {
		c.batch.succeeded(s.Took)
		c.ended, c.owed = s.Ended, 0
		return 0
	}
	c.late.add(cost)
	c.brief.add(s.Ended, c.late.low())
	perRecord := time.Duration(c.lowest.value() * (1 + readingEffort))
	if perRecord*leastBrief < aloneSlice {
		c.batch.brief(perRecord, max(briefSlice, c.leastWork(s.RoundTrip)))
	} else { // even at best the records take long
		c.batch.succeeded(s.Took)
	}
	return c.rest(s, time.Duration(c.brief.value()*effort))
}

// accompanied reports whether other sessions are at work.
func (c *Controller) accompanied(now time.Time) bool {
	return !c.company.IsZero() && now.Sub(c.company) < calm
}

// share is the part of the time in which the run works beside others. It falls with the square
// of the slowdown: of how much the latest slices cost against what they cost at best. Both are taken of several: a single
// slice says nothing, since it may have waited for a processor, or have met an idle moment.
func (c *Controller) share() float64 {
	share := c.limits.Most
	if late := c.late.low(); late > 0 {
		faster := c.brief.value() / late
		share *= faster * faster
	}
	if c.log > fullLog {
		share /= 2
	}
	return max(share, c.limits.Least)
}

// leastWork is what a slice must take for the run to work its least share of the time, without any pause but the round trip.
func (c *Controller) leastWork(roundTrip time.Duration) time.Duration {
	return min(time.Duration(float64(roundTrip)*c.limits.Least/(1-min(c.limits.Least, 0.5))), aloneSlice)
}

// rest returns the pause that makes the work its share of the time. The work is what the slice would take
// on a server without others. The time for which it waited for them burdens nobody, so it counts as a
// pause. What the last pause was too short or too long is made up for.
func (c *Controller) rest(s Slice, work time.Duration) time.Duration {
	if !c.ended.IsZero() {
		c.owed = max(c.owed-s.Ended.Add(-s.Took).Sub(c.ended), -2*shortestPause)
	}
	c.ended = s.Ended
	c.owed = min(c.owed+time.Duration(float64(work)/c.share())-max(s.Took-s.RoundTrip, work), longestPause)
	if c.owed < shortestPause {
		return 0
	}
	return c.owed
}
