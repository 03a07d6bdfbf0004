package pruner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Renewal configures the renewal of records whose messages wait in a queue. Renewing a record sets
// its timestamp to the current time, so that it does not expire before its message is redelivered.
type Renewal struct {
	// Scan streams the waiting messages and returns the sources that it read, like queuescan.Scan.
	// It must not use the run's connection.
	Scan func(ctx context.Context, visit func(queuescan.Message) error) ([]queuestate.Source, error)
	// ScanUndeclared is called after Scan, for the queue tables that are not among the sources that Scan
	// has read, like queuescan.ScanSchema. It may be nil.
	ScanUndeclared func(ctx context.Context, read []string, visit func(queuescan.Message) error) ([]queuestate.Source, error)
	// Policy turns complete scans into a safe cutoff.
	Policy redelivery.RenewalPolicy
	// Scope identifies the scanned queues and the covered transports. It must equal
	// the lease.Claim.Scope that the manager publishes.
	Scope string
	// MaxAge is the shortest declared maxAge of the scanned queues. It matters only if
	// Policy.Declared is set.
	MaxAge time.Duration
	// Recorded are the transports that get a "complete since", and Collected is the age from which Symfony is
	// assumed to delete their records. See lease.Completeness.
	Recorded  []string
	Collected time.Duration
	// MaxDowntime is the age up to which an unreadable message in a work queue is ignored.
	MaxDowntime time.Duration
}

// ScanReport describes the renewal step of a run.
type ScanReport struct {
	// RecordsRenewed is the number of records that were renewed, or would be in a dry run.
	RecordsRenewed int64 `json:"recordsRenewed"`
	// Problem says why the scan is incomplete. If empty, the scan is complete.
	Problem string `json:"problem,omitempty"`
	// Unreadable is the number of messages whose ids could not be read, plus the sources of a
	// queuescan.UnreadError. It is set only if these are the sole reason why the scan is incomplete.
	Unreadable int64 `json:"unreadable,omitempty"`
	// FirstUnreadable names the first such source, or else the row and the queue of the first such message.
	FirstUnreadable string `json:"firstUnreadable,omitempty"`
	// MissedDeadline is the deadline by which the scan should have completed, if it was late.
	MissedDeadline time.Time `json:"missedDeadline,omitzero"`
	// Queues are the scanned queues, oldest message first.
	Queues []queuescan.Queue `json:"queues,omitempty"`
}

// staleSQL matches the records that are due for renewal: those of the ids $1 that are older than $2.
// Adding a zero interval prevents the planner from using an index on the time, so that it uses the
// unique key. The operand is a transport condition.
const staleSQL = `%s AND {id} = ANY ($1::text[]) AND {time} + interval '0' < $2`

// everyTransportSQL is equivalent to leasetable.IsRecord, but lets PostgreSQL search the unique key,
// which starts with the transport.
const everyTransportSQL = `{transport} = ANY (ARRAY(` + withTransportsSQL + `
	SELECT {transport} FROM transports WHERE ` + leasetable.IsRecord + `))`

// renewalSQL completes a statement that contains staleSQL. It matches the records of all transports,
// because Symfony's garbage collection also deletes those that the spec does not declare.
func (t table) renewalSQL(statement string) string {
	return t.sql(fmt.Sprintf(statement, everyTransportSQL))
}

// renewSQL sets the time of the records that are due for renewal to $3. It skips locked records
// instead of waiting, because Symfony's garbage collection holds its locks until the handler ends.
const renewSQL = `
	WITH stale AS MATERIALIZED (
		SELECT tableoid, ctid FROM {table} WHERE ` + staleSQL + ` FOR NO KEY UPDATE SKIP LOCKED
	)
	UPDATE {table} AS record SET {time} = $3
	FROM stale WHERE record.ctid = stale.ctid AND record.tableoid = stale.tableoid`

const countStaleSQL = `SELECT count(*) FROM {table} WHERE ` + staleSQL

const (
	// renewBatchSize is the number of ids per transaction.
	renewBatchSize = 1000
	// renewAttempts is how often a batch is tried while stale records remain in it.
	renewAttempts = 4
	// scanLockWait is how long a batch may wait for locks while the scan is still reading a queue.
	scanLockWait = 2 * time.Second
)

// renewer renews the records of the messages of one scan.
type renewer struct {
	*run
	start time.Time
	// Records before staleBefore are moved to start.
	staleBefore time.Time
	// ignoredAge is the age of the oldest ignored message.
	ignoredAge time.Duration

	pending         []string // ids of the next batch
	queues          queuescan.Summary
	lastBatchDue    bool  // the previous batch renewed records
	exceedsMaxAge   bool  // a message is older than Renewal.MaxAge
	ignored         bool  // a work queue has a young message without a readable id
	undeclared      bool  // the scan is reading undeclared tables, or has found one
	stale           int64 // records that could not be renewed
	unreadable      int64 // messages without a readable id that neither maxAge nor maxDowntime covers
	firstUnreadable string
	advice          string // the next step for firstUnreadable
	unread          queuescan.UnreadError
	renewErr        error // from the inbox table, as opposed to a queue
}

// renew scans the queues, renews the records of their messages and, if every readable message was
// renewed, stores the scan in the lease. An incomplete scan is reported, but is not an error: the old
// safe cutoff stays valid.
func (r *run) renew(ctx context.Context) error {
	// Extend the time limit by the duration of the scan. A scan cannot be continued by the next run, so
	// it does not count towards MaxDuration.
	defer func(started time.Time) { r.until = r.until.Add(time.Since(started)) }(time.Now())
	n, err := r.newRenewer(ctx)
	if err != nil {
		return err
	}
	report := &ScanReport{}
	r.report.Scan = report
	sources, err := n.scan(ctx)
	if err == nil && r.table.scanProblem != "" {
		err = errors.New(r.table.scanProblem)
	}
	if n.renewErr == nil {
		n.renewErr = n.flush(ctx) // also after a failed scan
	}
	report.Queues, report.Problem = n.queues.Queues(sources), n.problem(err)
	if err == nil && n.renewErr == nil && n.stale == 0 {
		report.Unreadable, report.FirstUnreadable = n.unreadable+int64(len(n.unread.Sources)), n.firstUnreadable
		if len(n.unread.Sources) > 0 {
			report.FirstUnreadable = fmt.Sprintf("%.200s", n.unread.Sources[0])
		}
	}
	if err = errors.Join(n.renewErr, ctx.Err()); err != nil {
		return err
	}

	if (report.Problem == "" || report.Unreadable > 0) && !r.options.DryRun {
		if err = n.advanceLease(ctx, sources); errors.Is(err, leasetable.ErrSwallowed) {
			report.Problem, report.Unreadable, report.FirstUnreadable = err.Error(), 0, ""
		} else if err != nil {
			return fmt.Errorf("store the safe cutoff in %s: %w", r.table.name, err)
		}
	}
	if r.options.DryRun {
		r.report.note("would renew %s", display.Count(report.RecordsRenewed, "record"))
	} else {
		r.report.note("renewed %s", display.Count(report.RecordsRenewed, "record"))
	}
	return nil
}

func (r *run) newRenewer(ctx context.Context) (*renewer, error) {
	now, err := readClock(ctx, r.session)
	if skew := (*refusal)(nil); errors.As(err, &skew) {
		// A clock that is ahead only keeps renewed records longer, but must not advance the safe cutoff.
		r.table.scanProblem, err = skew.message, nil
	}
	if err != nil {
		return nil, err
	}
	start := now.Truncate(time.Second)
	return &renewer{run: r, start: start, staleBefore: start.Add(-r.options.Renewal.Policy.Threshold)}, nil
}

// scan reads the declared queues and then, even if one has failed, the undeclared tables.
func (n *renewer) scan(ctx context.Context) ([]queuestate.Source, error) {
	limited, cancel := context.WithTimeout(ctx, queuescan.Timeout)
	defer cancel()
	renewal, visit := n.options.Renewal, func(m queuescan.Message) error { return n.visit(ctx, m) }
	sources, err := renewal.Scan(limited, visit)
	if err = n.tolerateUnread(err); renewal.ScanUndeclared == nil || n.renewErr != nil {
		return sources, err
	}
	var read []string // unlike sources, it includes a table that was read in part
	for _, queue := range n.queues.Queues(sources) {
		read = append(read, queue.Source.String())
	}
	n.undeclared = true
	found, foundErr := renewal.ScanUndeclared(limited, read, visit)
	n.undeclared = len(found) > 0 || foundErr != nil // also an empty table, which a message may just have left
	return append(sources, found...), cmp.Or(err, n.tolerateUnread(foundErr))
}

// tolerateUnread records a *queuescan.UnreadError, and returns any other error. An unread source counts
// like an unreadable message: it holds the safe cutoff, but the scan meets its deadline.
func (n *renewer) tolerateUnread(err error) error {
	unread, ok := errors.AsType[*queuescan.UnreadError](err)
	if !ok {
		return err
	}
	n.unread.Sources, n.unread.Problem = append(n.unread.Sources, unread.Sources...), cmp.Or(n.unread.Problem, unread.Problem)
	return nil
}

func (n *renewer) visit(ctx context.Context, m queuescan.Message) error {
	n.queues.Add(m)
	renewal := n.options.Renewal
	exceedsMaxAge := !m.Created.IsZero() && n.start.Sub(m.Created) > renewal.MaxAge
	n.exceedsMaxAge = n.exceedsMaxAge || exceedsMaxAge
	// The record of an unreadable message cannot be renewed. That is safe in a work queue for as long as the
	// window allows, or within a maxAge that the retention covers. Only a declared queue has a maxAge.
	switch {
	case !m.Unreadable:
	case m.InWorkQueue && n.start.Sub(m.Created).Abs() < renewal.MaxDowntime: // false if Created is unknown
		n.ignored, n.ignoredAge = true, max(n.ignoredAge, n.start.Sub(m.Created))
	case m.InWorkQueue:
		n.countUnreadable(m, "That row is older than maxDowntime: unless it is delayed, check the workers of its queue")
	case n.undeclared:
		n.countUnreadable(m, "If it is a work queue, set observe.table on its transport. "+queuescan.ExclusionAdvice(m.Source.String()))
	case renewal.Policy.Declared == 0 || exceedsMaxAge:
		n.countUnreadable(m, redelivery.UnreadableAdvice)
	}
	n.pending = append(n.pending, m.IDs...)
	if len(n.pending) >= renewBatchSize {
		n.renewErr = n.flushDuringScan(ctx)
	}
	return n.renewErr
}

func (n *renewer) countUnreadable(m queuescan.Message, advice string) {
	if n.unreadable++; n.unreadable == 1 {
		n.firstUnreadable, n.advice = fmt.Sprintf("row %.40s of queue %.60q in %.200s", m.Row, m.Queue, m.Source), advice
	}
}

// flushDuringScan is like flush, but waits at most scanLockWait for a lock. The scan holds a lock on
// the queue table through another connection. If a migration has locked the inbox table and waits for
// the queue table, PostgreSQL cannot see that deadlock, and every dispatch waits behind the migration.
func (n *renewer) flushDuringScan(ctx context.Context) error {
	defer func(until time.Time) { n.until = until }(n.until)
	n.until = time.Now().Add(scanLockWait)
	return n.flush(ctx)
}

// flush renews the records of the pending ids. It then counts the records that are still due, because
// the UPDATE's row count does not reveal records that were locked or that a trigger left unchanged.
func (n *renewer) flush(ctx context.Context) error {
	if len(n.pending) == 0 {
		return nil
	}
	defer func() { n.pending = n.pending[:0] }()
	var renewed, stale int64
	t := n.table
	count := statement{
		sql:       t.renewalSQL(countStaleSQL),
		arguments: []any{n.pending, t.value(n.staleBefore)},
		row:       []any{&stale},
	}
	update := statement{
		sql:          t.renewalSQL(renewSQL),
		arguments:    []any{n.pending, t.value(n.staleBefore), t.value(n.start)},
		rowsAffected: &renewed,
	}
	// Count first: in most runs no record is due, and no UPDATE is needed. Skip this count if the
	// previous batch renewed records, because this batch is then probably due as well.
	if !n.lastBatchDue {
		if err := n.retry(ctx, func() error { return n.session.transaction(ctx, count) }); err != nil {
			return err
		}
		if stale == 0 || n.options.DryRun {
			n.report.Scan.RecordsRenewed += stale
			return nil
		}
	}
	for attempt := 1; ; attempt++ {
		if err := n.retry(ctx, func() error { return n.session.transaction(ctx, update, count) }); err != nil {
			return err
		}
		n.report.Scan.RecordsRenewed += renewed
		n.lastBatchDue = renewed > 0
		// Do not retry if an earlier batch left stale records (n.stale > 0). The scan is then already
		// incomplete, and waiting would only delay the remaining batches.
		if stale == 0 || n.stale > 0 || attempt == renewAttempts {
			n.stale += stale
			return nil
		}
		n.sleep(ctx, maxBackoff)
	}
}

// problem says why the scan is incomplete, or returns "".
func (n *renewer) problem(scanErr error) string {
	var early *stopped
	switch {
	case errors.As(n.renewErr, &early) && early.reason == ReasonLockTimeout:
		return fmt.Sprintf("another session has locked %s. Find it in pg_locks if this persists", n.table.name)
	case n.renewErr != nil:
		return fmt.Sprintf("the UPDATE of %s failed: %s", n.table.name, postgres.Classify(n.renewErr).Message)
	case scanErr != nil:
		return scanErr.Error()
	case n.stale > 0:
		return fmt.Sprintf("%s of %s may be locked, or a trigger discards the UPDATE. "+
			"Check the table's triggers if this persists", display.Count(n.stale, "record"), n.table.name)
	case n.unread.Problem != "":
		return n.unread.Problem
	case n.unreadable > 0:
		return fmt.Sprintf("it found %s with no readable id, starting at %s. %s",
			display.Count(n.unreadable, "message"), n.firstUnreadable, n.advice)
	}
	return ""
}

func (n *renewer) advanceLease(ctx context.Context, sources []queuestate.Source) error {
	if err := n.session.checkUnchanged(ctx, n.table); err != nil {
		return err
	}
	renewal := n.options.Renewal
	advance := func(state redelivery.ScanState, now time.Time) redelivery.ScanState {
		policy := renewal.Policy
		next := policy.Advance(state, redelivery.Scan{
			Start: n.start, End: now, Unreadable: n.report.Scan.Unreadable > 0,
			ExceedsMaxAge: n.exceedsMaxAge, Ignored: n.ignored, IgnoredAge: n.ignoredAge, UndeclaredTable: n.undeclared,
		})
		if next.LastLate.After(state.LastLate) {
			n.report.Scan.MissedDeadline = policy.Deadline(state, policy.ApplicationPeriod).Truncate(time.Second)
		}
		return next
	}
	complete := lease.Completeness{
		Transports: renewal.Recorded, Policy: renewal.Policy, Collected: renewal.Collected, Pruned: n.options.Retention,
	}
	// Reset the write counter, which does not observe the following lease update. The pacer would
	// otherwise attribute that write to another session, and slow the deletion down.
	n.session.writes = writeCounter{}
	return n.retry(ctx, func() error {
		request, done := n.session.requestContext(ctx, n.session.timeFor(preflightStatements))
		defer done()
		return n.table.leases.AdvanceScan(request, n.conn, n.options.Lease, renewal.Scope, sources, advance, complete)
	})
}
