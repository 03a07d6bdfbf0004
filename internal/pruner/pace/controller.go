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
	// idleAfter is how long other sessions must be inactive before the server counts as idle.
	idleAfter = time.Second
	// shortestPause approximates the timer resolution. Shorter pauses accumulate.
	shortestPause = 500 * time.Microsecond
	// longestPause caps a pause. Batches are slow on an overloaded server, but the run must still
	// delete records faster than the workers insert them.
	longestPause = 50 * time.Millisecond
	// checkpointWALFraction is the fraction of max_wal_size at which WAL volume forces a checkpoint, which slows
	// all sessions.
	checkpointWALFraction = 0.5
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
	// Took is the batch's duration, including round trips.
	Took time.Duration
	// RoundTrip is the network round-trip time to the server.
	RoundTrip time.Duration
	// Rows is the number of deleted records.
	Rows int64
	// Others is the number of write transactions by other sessions since the previous batch.
	Others int64
}

// View is a periodic sample of server activity.
type View struct {
	// At is the sample time on the run's clock.
	At time.Time
	// Active is the number of other sessions that are executing a statement.
	Active int
	// Waiting is the number of sessions that are waiting for a lock on the table.
	Waiting int
	// Log is the WAL volume since the last checkpoint, as a fraction of max_wal_size.
	Log float64
}

// Controller paces one pruning run.
type Controller struct {
	limits      Limits
	batch       *batch
	lastBusy    time.Time     // when other sessions were last active
	ended       time.Time     // end of the previous batch
	owed        time.Duration // outstanding pause; negative after oversleeping
	minCost     windowedMin   // minimum per-record cost of any batch, in nanoseconds
	busyCosts   recent        // recent per-record costs on a busy server
	minBusyCost windowedMin   // minimum of busyCosts.lowerQuartile
	walFraction float64
}

// New returns a Controller for a new run.
func New(l Limits) *Controller {
	return &Controller{limits: l, batch: newBatch(l.Records)}
}

// Size returns the number of records for the next batch.
func (c *Controller) Size() int { return c.batch.size }

// Failed records a failed batch and reduces the batch size.
func (c *Controller) Failed() { c.batch.failed() }

// Saw records a sample of server activity.
func (c *Controller) Saw(v View) {
	c.walFraction = v.Log
	if v.Active > 0 || v.Waiting > 0 {
		c.lastBusy = v.At
	}
}

// Succeeded records a batch and returns the pause that follows it.
func (c *Controller) Succeeded(s Slice) time.Duration {
	if c.limits.Pause != nil {
		c.batch.succeeded(s.Took)
		return *c.limits.Pause
	}
	if s.Others > 0 {
		c.lastBusy = s.Ended
	}
	effort := float64(c.batch.size)*readingEffort + float64(s.Rows)
	cost := float64(max(s.Took-s.RoundTrip, 0)) / effort
	c.minCost.add(s.Ended, cost)
	if !c.isBusy(s.Ended) {
		c.batch.succeeded(s.Took)
		c.ended, c.owed = s.Ended, 0
		return 0
	}
	c.busyCosts.add(cost)
	c.minBusyCost.add(s.Ended, c.busyCosts.lowerQuartile())
	perRecord := time.Duration(c.minCost.value() * (1 + readingEffort))
	if perRecord*minBusyBatch < idleBatchTime {
		c.batch.fitTo(perRecord, max(busyBatchTime, c.minWork(s.RoundTrip)))
	} else { // Even minBusyBatch records would take too long.
		c.batch.succeeded(s.Took)
	}
	return c.nextPause(s, time.Duration(c.minBusyCost.value()*effort))
}

// isBusy reports whether other sessions are active.
func (c *Controller) isBusy(now time.Time) bool {
	return !c.lastBusy.IsZero() && now.Sub(c.lastBusy) < idleAfter
}

// share returns the duty cycle on a busy server. It falls with the square of the slowdown, the
// ratio of recent to best batch cost. Both costs use several batches to filter out noise.
func (c *Controller) share() float64 {
	share := c.limits.Most
	if busyCosts := c.busyCosts.lowerQuartile(); busyCosts > 0 {
		faster := c.minBusyCost.value() / busyCosts
		share *= faster * faster
	}
	if c.walFraction > checkpointWALFraction {
		share /= 2
	}
	return max(share, c.limits.Least)
}

// minWork returns the batch duration that gives the minimum duty cycle if the round trip is the
// only pause.
func (c *Controller) minWork(roundTrip time.Duration) time.Duration {
	return min(time.Duration(float64(roundTrip)*c.limits.Least/(1-min(c.limits.Least, 0.5))), idleBatchTime)
}

// nextPause returns the pause that achieves the duty cycle. Work is the batch's duration on an idle
// server; time spent waiting for other sessions counts as a pause. The result compensates for the
// error of the previous pause.
func (c *Controller) nextPause(s Slice, work time.Duration) time.Duration {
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
