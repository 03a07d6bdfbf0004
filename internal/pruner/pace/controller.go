// Package pace chooses the batch size and pauses of a pruning run. On an idle server the run does
// not pause. While other sessions are active it uses short batches and a small duty cycle, which
// shrinks when batches slow down, as in LEDBAT and TCP Vegas.
//
// The package performs no I/O: callers pass in observations and the time.
package pace

import "time"

const (
	// idleBatchTime is the target batch duration on an idle server. Twice this value stays below the
	// 250 ms that no transaction should exceed.
	idleBatchTime = 60 * time.Millisecond
	// busyBatchTime is the target while other sessions compete for CPU and WAL.
	busyBatchTime = 250 * time.Microsecond
	// calm is how long other sessions must be inactive before the server counts as idle.
	calm = time.Second
	// shortestPause approximates the timer resolution. Shorter pauses accumulate.
	shortestPause = 500 * time.Microsecond
	// longestPause bounds a pause: on an overloaded server a batch takes long because it waits,
	// and the run must still delete more than the workers insert.
	longestPause = 50 * time.Millisecond
	// fullLog is the fraction of max_wal_size at which WAL volume forces a checkpoint, which slows
	// all sessions.
	fullLog = 0.5
	// readingEffort is the cost of reading a record relative to deleting it.
	readingEffort = 0.25
)

// Limits are the settings of a run.
type Limits struct {
	// Records is the maximum batch size, at least 1.
	Records int
	// Pause is a fixed pause after each batch. If nil, the pause adapts to the load.
	Pause *time.Duration
	// Least and Most bound the duty cycle, in (0, 1], while other sessions are active.
	Least, Most float64
}

// Slice describes a successful batch.
type Slice struct {
	// Ended is the end time on the run's clock.
	Ended time.Time
	// Took is the duration with its round trips.
	Took time.Duration
	// RoundTrip is how long an exchange takes for which the server has nothing to do.
	RoundTrip time.Duration
	// Rows is the number of deleted records.
	Rows int64
	// Others is the number of transactions of other sessions that wrote since the batch before.
	Others int64
}

// View is a periodic sample of server activity.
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

// Size is the number of records for the next batch.
func (c *Controller) Size() int { return c.batch.size }

// Failed makes the next batches smaller.
func (c *Controller) Failed() { c.batch.failed() }

// Saw records a sample of server activity.
func (c *Controller) Saw(v View) {
	c.log = v.Log
	if v.Active > 0 || v.Waiting > 0 {
		c.company = v.At
	}
}

// Succeeded records a batch and returns the pause that follows it.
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
	if perRecord*leastBrief < idleBatchTime {
		c.batch.brief(perRecord, max(busyBatchTime, c.leastWork(s.RoundTrip)))
	} else { // even at best the records take long
		c.batch.succeeded(s.Took)
	}
	return c.rest(s, time.Duration(c.brief.value()*effort))
}

// accompanied reports whether other sessions are active.
func (c *Controller) accompanied(now time.Time) bool {
	return !c.company.IsZero() && now.Sub(c.company) < calm
}

// share returns the duty cycle on a busy server. It falls with the square of the slowdown, the
// ratio of recent to best batch cost. Both costs use several batches to filter out noise.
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

// leastWork returns the batch duration that gives the minimum duty cycle if the round trip is the
// only pause.
func (c *Controller) leastWork(roundTrip time.Duration) time.Duration {
	return min(time.Duration(float64(roundTrip)*c.limits.Least/(1-min(c.limits.Least, 0.5))), idleBatchTime)
}

// rest returns the pause that achieves the duty cycle. Work is the batch's duration on an idle
// server; time spent waiting for other sessions counts as a pause. The result compensates for the
// error of the previous pause.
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
