package pruner

import (
	"context"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"
)

// staleSQL matches the records that are due for renewal: those of the ids $1 that are older than $2.
// Adding a zero interval prevents the planner from using an index on the time, so that it uses the
// unique key. The operand is a transport condition.
const staleSQL = `%s AND "message_id" = ANY ($1::text[]) AND "handled_at" + interval '0' < $2`

// withTransportsSQL defines the CTE "transports": the distinct transport names followed by a NULL,
// found with one index lookup per name. It reads the index backward to land on each transport's
// newest record, which avoids the dead entries that pruning leaves at the old end. It skips
// records without a transport.
const withTransportsSQL = `WITH RECURSIVE transports AS (
		(SELECT "consumer" FROM {table} WHERE "consumer" IS NOT NULL ORDER BY "consumer" DESC LIMIT 1)
		UNION ALL
		SELECT (SELECT r."consumer" FROM {table} r WHERE r."consumer" < t."consumer" ORDER BY 1 DESC LIMIT 1)
		FROM transports t WHERE t."consumer" IS NOT NULL)`

// everyTransportSQL is equivalent to leasetable.IsRecord, but lets PostgreSQL search the unique key,
// which starts with the transport.
const everyTransportSQL = `"consumer" = ANY (ARRAY(` + withTransportsSQL + `
	SELECT "consumer" FROM transports WHERE ` + leasetable.IsRecord + `))`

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
	UPDATE {table} AS record SET "handled_at" = $3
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

// renewalBatcher renews records by message id, in batches.
type renewalBatcher struct {
	*run
	// Records before staleBefore are moved to start.
	start, staleBefore time.Time

	pending      []string // ids of the next batch
	lastBatchDue bool     // the previous batch renewed records
	renewed      int64    // records that were renewed, or would be in a dry run
	leftStale    int64    // records that were due, but that the UPDATE did not change
}

// add queues the ids of a message, and renews the batch once it is full.
func (b *renewalBatcher) add(ctx context.Context, ids []string) error {
	b.pending = append(b.pending, ids...)
	if len(b.pending) < renewBatchSize {
		return nil
	}
	return b.flushDuringScan(ctx)
}

// flushDuringScan is like flush, but waits at most scanLockWait for a lock. The scan holds a lock on
// the queue table through another connection. If a migration has locked the inbox table and waits for
// the queue table, PostgreSQL cannot see that deadlock, and every dispatch waits behind the migration.
func (b *renewalBatcher) flushDuringScan(ctx context.Context) error {
	defer func(until time.Time) { b.until = until }(b.until)
	b.until = time.Now().Add(scanLockWait)
	return b.flush(ctx)
}

// flush renews the records of the pending ids. It then counts the records that are still due, because
// the UPDATE's row count does not reveal records that were locked or that a trigger left unchanged.
func (b *renewalBatcher) flush(ctx context.Context) error {
	if len(b.pending) == 0 {
		return nil
	}
	defer func() { b.pending = b.pending[:0] }()
	var renewed, stale int64
	t := b.table
	count := statement{
		sql:       t.renewalSQL(countStaleSQL),
		arguments: []any{b.pending, t.value(b.staleBefore)},
		row:       []any{&stale},
	}
	update := statement{
		sql:          t.renewalSQL(renewSQL),
		arguments:    []any{b.pending, t.value(b.staleBefore), t.value(b.start)},
		rowsAffected: &renewed,
	}
	// Count first: in most runs no record is due, and no UPDATE is needed. Skip this count if the
	// previous batch renewed records, because this batch is then probably due as well.
	if !b.lastBatchDue {
		if err := b.retry(ctx, func() error { return b.session.transaction(ctx, count) }); err != nil {
			return err
		}
		if stale == 0 || b.options.DryRun {
			b.renewed += stale
			return nil
		}
	}
	for attempt := 1; ; attempt++ {
		if err := b.retry(ctx, func() error { return b.session.transaction(ctx, update, count) }); err != nil {
			return err
		}
		b.renewed += renewed
		b.lastBatchDue = renewed > 0
		// Do not retry if an earlier batch left stale records (b.leftStale > 0). The scan has then already
		// failed, and waiting would only delay the remaining batches.
		if stale == 0 || b.leftStale > 0 || attempt == renewAttempts {
			b.leftStale += stale
			return nil
		}
		b.sleep(ctx, maxBackoff)
	}
}
