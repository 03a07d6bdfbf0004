package pruner

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

const (
	// While other sessions write, a run deletes busyBatchSize records at a time and pauses for
	// busyPause in between.
	busyBatchSize = 250
	busyPause     = 3 * time.Millisecond
	// idleAfter is how long no other session must have written before the run goes at full speed.
	idleAfter = time.Second
	// slowBatch is the duration from which batches stop growing, which keeps locks short on slow storage.
	slowBatch = 200 * time.Millisecond
	// replicaCheckInterval is the time between two measurements of the replication lag.
	replicaCheckInterval = 200 * time.Millisecond
)

// pacer chooses batch sizes and pauses: full speed while the run is the only writer on the server,
// and small batches with pauses otherwise.
type pacer struct {
	size, maxSize int
	busyUntil     time.Time
}

func newPacer(maxSize int) *pacer {
	return &pacer{size: min(busyBatchSize, maxSize), maxSize: maxSize}
}

// succeeded sets the size of the next batch and returns the pause before it.
func (p *pacer) succeeded(now time.Time, took time.Duration, othersWrote bool) time.Duration {
	if took < slowBatch {
		p.size = min(p.size*2, p.maxSize)
	} else if p.size > busyBatchSize {
		p.size = max(p.size/2, busyBatchSize)
	}
	if othersWrote {
		p.busyUntil = now.Add(idleAfter)
	}
	if !now.Before(p.busyUntil) {
		return 0
	}
	p.size = min(p.size, busyBatchSize)
	return busyPause
}

// failed shrinks the batch, so that a few retries isolate the records that cause the failure.
func (p *pacer) failed() { p.size = max(p.size/8, 1) }

// sleep waits for d, at most until the time limit.
func (r *run) sleep(ctx context.Context, d time.Duration) {
	sleepContext(ctx, min(d, time.Until(r.until)))
}

// writeCounter counts the write transactions of other sessions on the whole server. Every write
// transaction consumes a transaction id, so ids that the run did not use belong to other sessions.
// Reading the next id needs no privilege.
type writeCounter struct {
	expected int64 // the next transaction id if no other session writes; 0 before the first sample
	others   int64
}

// observe records a transaction of the run: the next transaction id at its start (0 if unknown),
// and whether it wrote.
func (c *writeCounter) observe(nextXID int64, wrote bool) {
	if nextXID == 0 {
		return
	}
	if c.expected > 0 {
		c.others += max(nextXID-c.expected, 0)
	}
	c.expected = nextXID
	if wrote {
		c.expected++
	}
}

// take returns the count and resets it.
func (c *writeCounter) take() int64 {
	count := c.others
	c.others = 0
	return count
}

// replicaLagSQL returns the largest reported lag in seconds, whether all replicas have replayed the
// WAL position $1, and the current position. An inactive physical slot counts as a replica, because
// the server retains WAL for it until the disk is full.
const replicaLagSQL = `SELECT coalesce(max(extract(epoch FROM replay_lag)), 0)::float8,
		coalesce(bool_and(replay_lsn >= $1::text::pg_lsn), true), pg_current_wal_lsn()::text
	FROM (
		SELECT replay_lag, replay_lsn FROM pg_stat_replication WHERE state IN ('catchup', 'streaming')
		UNION ALL
		SELECT NULL, restart_lsn FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT active) AS replicas
	WHERE replay_lsn IS NOT NULL`

// replicaMonitor measures replication lag. PostgreSQL's replay_lag does not grow while a replica is
// stalled, so the monitor also times how long the replicas take to reach a marked WAL position.
type replicaMonitor struct {
	mark      string
	markedAt  time.Time
	checkedAt time.Time
}

// lag returns the lag of the slowest replica, or 0 if there is no replica.
func (m *replicaMonitor) lag(ctx context.Context, s *session) (time.Duration, error) {
	ctx, done := s.requestContext(ctx, s.statementTimeout)
	defer done()
	var seconds float64
	var reached bool
	var position string
	err := s.conn.QueryRow(ctx, replicaLagSQL, cmp.Or(m.mark, "0/0")).Scan(&seconds, &reached, &position)
	if err != nil {
		return 0, fmt.Errorf("read the replication lag: %w", err)
	}
	m.checkedAt = time.Now()
	if reached {
		m.mark = position
		m.markedAt = m.checkedAt
	}
	return max(time.Duration(seconds*float64(time.Second)), m.checkedAt.Sub(m.markedAt)), nil
}

// awaitReplicas waits while the lag exceeds MaxReplicaLag. It returns the reason to stop, if any.
func (r *run) awaitReplicas(ctx context.Context) (string, error) {
	if r.options.MaxReplicaLag == 0 || time.Since(r.replicas.checkedAt) < replicaCheckInterval {
		return "", nil
	}
	for {
		lag, err := r.replicas.lag(ctx, r.session)
		if err != nil || lag <= r.options.MaxReplicaLag {
			return "", err
		}
		switch r.stopReason(ctx) {
		case ReasonInterrupted:
			return ReasonInterrupted, nil
		case ReasonTimeLimit:
			return ReasonReplicaLag, nil
		}
		waiting := fmt.Sprintf("a replica that is %s behind", lag.Round(time.Second))
		r.progress(Progress{RowsDeleted: r.report.RowsDeleted, Waiting: waiting})
		r.sleep(ctx, replicaCheckInterval)
	}
}
