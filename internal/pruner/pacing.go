package pruner

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/pruner/pace"
)

// Values of Report.YieldedTo.
const (
	YieldedToOthers   = "OtherSessions" // other sessions were active
	YieldedToPace     = "Pace"          // a fixed pace is configured
	YieldedToLocks    = "Locks"         // another session held a lock
	YieldedToReplicas = "Replicas"      // a replica lagged
)

// Intervals at which a run samples the server.
const (
	activityInterval     = 500 * time.Millisecond
	replicaCheckInterval = 200 * time.Millisecond
)

// activitySQL returns the number of other active clients, the number of sessions that wait for a
// lock on the table, and the WAL since the last checkpoint as a fraction of max_wal_size. An
// unprivileged role cannot see the state of other roles' sessions, but can see their backend_xmin.
const activitySQL = `SELECT
		(SELECT count(*) FROM pg_stat_activity
			WHERE usesysid IS NOT NULL AND datid IS NOT NULL AND pid <> pg_backend_pid()
				AND backend_xmin IS NOT NULL AND coalesce(state, 'active') = 'active'),
		(SELECT count(*) FROM pg_locks
			WHERE relation = $1::bigint::oid AND NOT granted
				AND database = (SELECT oid FROM pg_database WHERE datname = current_database())),
		((pg_current_wal_insert_lsn() - redo_lsn) / pg_size_bytes(current_setting('max_wal_size')))::float8
	FROM pg_control_checkpoint()`

// pacer holds the state that determines batch sizes and pauses.
type pacer struct {
	*pace.Controller
	fixed     bool      // the pause is configured, so server activity is irrelevant
	sampledAt time.Time // time of the last activity sample
	replicas  replicaMonitor
}

func newPacer(o Options) *pacer {
	const percent = 100
	return &pacer{fixed: o.Pace != nil, Controller: pace.New(pace.Limits{
		Records: o.BatchSize,
		Pause:   o.Pace,
		Least:   float64(o.MinSharePercent) / percent,
		Most:    float64(o.MaxSharePercent) / percent,
	})}
}

// cause returns the value of Report.YieldedTo for a pause between batches.
func (p *pacer) cause() string {
	if p.fixed {
		return YieldedToPace
	}
	return YieldedToOthers
}

// sampleActivity updates the pacer if a sample is due. It fails only if the connection is lost: a
// role that may not run activitySQL is paced by the writeCounter alone.
func (r *run) sampleActivity(ctx context.Context, p *pacer) error {
	if p.fixed || time.Since(p.sampledAt) < activityInterval {
		return nil
	}
	activity, err := r.readActivity(ctx)
	if err == nil {
		err = r.session.measureRoundTrip(ctx) // the server may have been busy at the start
	}
	p.sampledAt = time.Now()
	switch {
	case err == nil:
		p.Saw(activity)
	case r.conn.IsClosed():
		return fmt.Errorf("sample server activity: %w", err)
	}
	return nil
}

func (r *run) readActivity(ctx context.Context) (activity pace.View, err error) {
	err = r.session.transaction(ctx, statement{
		sql:       activitySQL,
		arguments: []any{int64(r.table.oid)},
		row:       []any{&activity.Active, &activity.Waiting, &activity.Log},
	})
	activity.At = time.Now()
	return activity, err
}

// pauseAfter records a successful batch and returns the pause that follows it.
func (r *run) pauseAfter(p *pacer, took time.Duration, rows int64) time.Duration {
	return p.Succeeded(pace.Slice{
		Ended: time.Now(), Took: took, RoundTrip: r.session.roundTrip, Rows: rows, Others: r.session.writes.take(),
	})
}

// sleep waits for d, at most until the time limit, and attributes the wait to a cause.
func (r *run) sleep(ctx context.Context, cause string, d time.Duration) {
	d = min(d, time.Until(r.until))
	if d <= 0 {
		return
	}
	started := time.Now()
	sleepContext(ctx, d)
	r.yielded[cause] += time.Since(started)
}

// describePace adds the total waiting time and its main cause to the report.
func (r *run) describePace() {
	var total, longest time.Duration
	for cause, yielded := range r.yielded {
		total += yielded
		if yielded > longest {
			longest, r.report.YieldedTo = yielded, cause
		}
	}
	r.report.YieldedSeconds = total.Seconds()
}

// writeCounter counts the write transactions of other sessions on the whole server. Each consumes a
// transaction id, and every role can read the next id.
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
		m.mark, m.markedAt = position, m.checkedAt
	}
	return max(time.Duration(seconds*float64(time.Second)), m.checkedAt.Sub(m.markedAt)), nil
}

// awaitReplicas waits while the lag exceeds MaxReplicaLag. It returns the reason to stop, if any.
func (r *run) awaitReplicas(ctx context.Context, m *replicaMonitor) (string, error) {
	if r.options.MaxReplicaLag == 0 || time.Since(m.checkedAt) < replicaCheckInterval {
		return "", nil
	}
	for {
		lag, err := m.lag(ctx, r.session)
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
		r.sleep(ctx, YieldedToReplicas, replicaCheckInterval)
	}
}
