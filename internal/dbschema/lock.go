package dbschema

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// lockPollInterval is the delay between lock attempts. A blocking wait would hold a snapshot, and
// the lock holder's concurrent index build waits for older snapshots, so the two would deadlock.
const lockPollInterval = 100 * time.Millisecond

// lockKey returns the key of the advisory lock that serializes schema changes of the table.
func lockKey(c Contract) int64 {
	sum := sha256.Sum256([]byte("messaginginbox.dev/schema\x00" + c.Schema + "\x00" + c.Table))
	return int64(binary.BigEndian.Uint64(sum[:8])) //nolint:gosec // any 64 bits will do
}

// acquireLock takes the table's advisory lock for the session, within the timeout.
func acquireLock(ctx context.Context, conn *pgx.Conn, c Contract, timeout time.Duration) (release func(), err error) {
	key := lockKey(c)
	start := time.Now()
	for {
		var granted bool
		if err := conn.QueryRow(ctx, "SELECT pg_try_advisory_lock($1)", key).Scan(&granted); err != nil {
			return nil, fmt.Errorf("take the advisory lock of table %s: %w", c.QualifiedTable(), err)
		}
		if granted {
			return func() { releaseLock(ctx, conn, key) }, nil
		}
		if time.Since(start) >= timeout {
			return nil, failf(errclass.Transient, errclass.ReasonLockTimeout,
				"Another migration of %s is running in %s. Wait for it to finish.",
				c.QualifiedTable(), describeSession(ctx, conn, advisoryLockHolderSQL, key))
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for the advisory lock of table %s: %w", c.QualifiedTable(), ctx.Err())
		case <-time.After(min(lockPollInterval, timeout)):
		}
	}
}

// releaseLock releases the lock. If that fails, it closes the session, which releases it too.
func releaseLock(ctx context.Context, conn *pgx.Conn, key int64) {
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if _, err := conn.Exec(cleanup, "SELECT pg_advisory_unlock($1)", key); err != nil {
		_ = conn.Close(cleanup)
	}
}

// lockHoldersSQL describes the sessions that hold locks in the current database.
const lockHoldersSQL = `SELECT format('%s (role %s, application %s)', ` + postgres.LockOwner + `)
	FROM pg_catalog.pg_locks l` + postgres.LockOwners + `
	WHERE l.granted AND l.database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())`

// advisoryLockHolderSQL describes the holder of the advisory lock $1.
const advisoryLockHolderSQL = lockHoldersSQL + `
	AND l.locktype = 'advisory' AND l.objsubid = 1 AND (l.classid::bigint << 32 | l.objid::bigint) = $1 LIMIT 1`

// tableLockHolderSQL describes a session whose lock on the table $1 prevents an index build.
const tableLockHolderSQL = lockHoldersSQL + `
	AND l.pid IS DISTINCT FROM pg_backend_pid() AND l.relation = to_regclass($1)
	AND l.mode IN ('ShareUpdateExclusiveLock', 'ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
	LIMIT 1`

// describeSession runs a query that describes a lock holder. If the query fails, it returns "another
// session".
func describeSession(ctx context.Context, conn *pgx.Conn, query string, argument any) string {
	var holder string
	if err := conn.QueryRow(ctx, query, argument).Scan(&holder); err != nil {
		return "another session"
	}
	return holder
}
