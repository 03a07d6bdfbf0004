package dbschema

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
)

// executeConcurrently runs a concurrent step and cancels it if another session queues for a lock
// that blocks writers, as ALTER TABLE does. Otherwise every handler would queue behind that session
// while the step waits, possibly for hours, for the oldest transaction in the database.
//
// Monitoring needs a second connection. If that cannot be opened, the step runs unmonitored.
func executeConcurrently(ctx context.Context, conn *pgx.Conn, c Contract, step Step) error {
	if step.index == "" { // not an index operation, so it is fast
		_, err := conn.Exec(ctx, step.SQL)
		return err
	}
	watched, end := context.WithCancel(ctx)
	defer end()
	yielded := make(chan bool, 1)
	go func() {
		waits := postgres.AwaitWaiter(watched, conn.Config(), conn.PgConn().PID()) == nil
		if waits {
			cancelStatement(ctx, conn)
		}
		yielded <- waits
	}()
	_, err := conn.Exec(ctx, step.SQL)
	end()
	if <-yielded && hasCode(err, queryCanceled) {
		return &BuildYieldedError{Table: c.qualifiedTable(), Index: step.index}
	}
	return err
}

// cancelStatement waits until the server has processed the cancel request, so that the request
// cannot hit the next statement.
func cancelStatement(ctx context.Context, conn *pgx.Conn) {
	request, done := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer done()
	_ = conn.PgConn().CancelRequest(request) // on failure, the step continues
}

// progressInterval is the time between two calls of ApplyOptions.Progress.
const progressInterval = time.Second

// BuildProgress is the progress of an index build.
type BuildProgress struct {
	// Phase as PostgreSQL names it, for example "building index: scanning table". Empty when
	// the role may not see another role's progress (it needs pg_read_all_stats).
	Phase string `json:"phase"`
	// BlocksDone is the number of blocks done in this phase; 0 in a phase without blocks.
	BlocksDone int64 `json:"blocksDone"`
	// BlocksTotal is the number of all blocks of this phase; 0 in a phase without blocks.
	BlocksTotal int64 `json:"blocksTotal"`
}

// buildProgressSQL finds an index build on table $2 in schema $1.
const buildProgressSQL = `SELECT coalesce(p.phase, ''), coalesce(p.blocks_done, 0), coalesce(p.blocks_total, 0)
		FROM pg_catalog.pg_stat_progress_create_index p
		JOIN pg_catalog.pg_locks l ON l.pid = p.pid AND l.granted AND l.mode IN ('ShareUpdateExclusiveLock', 'ShareLock')
		JOIN pg_catalog.pg_class t ON t.oid = l.relation
		JOIN pg_catalog.pg_namespace n ON n.oid = t.relnamespace
		WHERE p.datname = current_database() AND n.nspname = $1::name AND t.relname = $2::name
		AND coalesce(p.relid, t.oid) = t.oid
		LIMIT 1`

// IndexBuildProgress returns the progress of an index build on the table, in any session; nil when
// there is none.
func IndexBuildProgress(ctx context.Context, q Querier, c Contract) (*BuildProgress, error) {
	var progress BuildProgress
	err := q.QueryRow(ctx, buildProgressSQL, c.Schema, c.Table).Scan(&progress.Phase, &progress.BlocksDone,
		&progress.BlocksTotal)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil // no build is running
	}
	if err != nil {
		return nil, fmt.Errorf("look for index builds on table %s: %w", c.qualifiedTable(), err)
	}
	return &progress, nil
}

// reportProgress calls report about once a second until stop is called. It opens a second
// connection, because the first one is busy. If that fails, nothing is reported, and the build
// continues.
func reportProgress(ctx context.Context, conn *pgx.Conn, c Contract, step Step, report func(BuildProgress)) (stop func()) {
	if report == nil || step.Kind == DropInvalidIndex {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		observer, err := pgx.ConnectConfig(ctx, conn.Config())
		if err != nil {
			return
		}
		defer func() { _ = observer.Close(context.WithoutCancel(ctx)) }()
		ticker := time.NewTicker(progressInterval)
		defer ticker.Stop()
		for {
			progress, err := IndexBuildProgress(ctx, observer, c)
			if err != nil {
				return
			}
			if progress != nil {
				report(*progress)
			}
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
		}
	})
	return func() {
		cancel()
		reporting.Wait()
	}
}

// SlowBuildError means that a concurrent step timed out.
type SlowBuildError struct {
	// Table, quoted and with its schema.
	Table string
	// Index that the step worked on.
	Index string
	// Limit is the timeout that expired.
	Limit time.Duration
	// Oldest describes the oldest open transaction and its start time. It is empty if unknown.
	Oldest string
	// Cause is PostgreSQL's error.
	Cause error
}

func (e *SlowBuildError) Error() string {
	oldest := "see xact_start in pg_stat_activity, and pg_prepared_xacts"
	if e.Oldest != "" {
		oldest = "the oldest is " + e.Oldest
	}
	return fmt.Sprintf("the build of index %s on %s timed out after %s. It waits for all older transactions: %s. "+
		"End the blocking transaction or wait for the retry", quote(e.Index), e.Table, e.Limit, oldest)
}

// Unwrap returns PostgreSQL's error.
func (e *SlowBuildError) Unwrap() error { return e.Cause }

// oldestTransaction finds the transaction that most likely delays a concurrent step, including
// prepared transactions, which have no session. Start times of other roles' sessions require
// pg_read_all_stats.
const oldestTransaction = `SELECT format('%s, since %s', who,
	to_char(began AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')) FROM (
	SELECT format('in pid %s (role %s, application %s)', pid, usename,
		coalesce(nullif(application_name, ''), '?')) AS who, xact_start AS began
		FROM pg_catalog.pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
	UNION ALL SELECT format('the prepared transaction %L (role %s)', gid, owner), prepared
		FROM pg_catalog.pg_prepared_xacts WHERE database = current_database()
	) AS transactions WHERE began IS NOT NULL ORDER BY began LIMIT 1`

func slowBuild(ctx context.Context, conn *pgx.Conn, c Contract, step Step, limit time.Duration, cause error) error {
	oldest, err := describeSession(ctx, conn, oldestTransaction)
	if err != nil {
		oldest = "" // report the timeout, not this error
	}
	return &SlowBuildError{Table: c.qualifiedTable(), Index: step.index, Limit: limit, Oldest: oldest, Cause: cause}
}
