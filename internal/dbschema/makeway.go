package dbschema

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/database"
)

// executeConcurrently runs a concurrent step, and ends it when another session waits for a lock with which nobody can write. A migration's
// ALTER TABLE does, and behind it every handler that records a message, while the step may have to wait for hours: for
// the oldest transaction of the whole database. Where nobody can watch, as when the role may have one connection only, the step goes on without.
func executeConcurrently(ctx context.Context, conn *pgx.Conn, c Contract, step Step) error {
	if step.index == "" { // it takes a moment
		_, err := conn.Exec(ctx, step.SQL)
		return err
	}
	watched, end := context.WithCancel(ctx)
	defer end()
	madeWay := make(chan bool, 1)
	go func() {
		waits := database.AwaitWaiter(watched, conn.Config(), conn.PgConn().PID()) == nil
		if waits {
			cancelStatement(ctx, conn)
		}
		madeWay <- waits
	}()
	_, err := conn.Exec(ctx, step.SQL)
	end()
	if <-madeWay && hasCode(err, queryCanceled) {
		return &MadeWayError{Table: c.qualifiedTable(), Index: step.index}
	}
	return err
}

// cancelStatement returns only when the server has passed the request on, which would otherwise end the next statement.
func cancelStatement(ctx context.Context, conn *pgx.Conn) {
	request, done := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer done()
	_ = conn.PgConn().CancelRequest(request) // if it fails, the step goes on
}
