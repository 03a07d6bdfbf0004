package database

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// waitersInterval is how often AwaitWaiter looks. PostgreSQL's own vacuum makes way after deadlock_timeout,
// which is a second.
const waitersInterval = 500 * time.Millisecond

// blockedWaiterSQL reports whether the backend $1 blocks a request for a lock that excludes writers.
const blockedWaiterSQL = `SELECT EXISTS (
	SELECT FROM pg_catalog.pg_locks
	WHERE NOT granted AND locktype = 'relation'
		AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
		AND $1::int = ANY (pg_catalog.pg_blocking_pids(pid)))`

// AwaitWaiter returns nil as soon as the backend process blocks a lock request behind which writers
// would queue, such as that of ALTER TABLE. It polls on a connection of its own.
func AwaitWaiter(ctx context.Context, config *pgx.ConnConfig, process uint32) error {
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return fmt.Errorf("watch who waits: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // it only read
	for {
		var waits bool
		err = conn.QueryRow(ctx, blockedWaiterSQL, int64(process)).Scan(&waits)
		switch {
		case err != nil:
			return fmt.Errorf("watch who waits: %w", err)
		case waits:
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(waitersInterval):
		}
	}
}
