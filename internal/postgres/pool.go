package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Pool holds one connection for the duration of one task, such as a reconcile or a scan. It is a
// pool because a timeout closes a connection, and the task's next query then needs a new one.
//
// While a transaction or a result is open, another query on the Pool waits for it.
type Pool struct {
	*pgxpool.Pool
	// releaseSlots is nil unless a Gate opened the Pool.
	releaseSlots func()
}

// Open is like Connect, but returns a Pool and calls CheckSearchPath. The caller must close the Pool.
func (c *Config) Open(ctx context.Context, limits Limits) (*Pool, error) {
	return connect(ctx, c, limits, openPool)
}

func openPool(ctx context.Context, connConfig *pgx.ConnConfig) (*Pool, error) {
	config, err := pgxpool.ParseConfig(connConfig.ConnString())
	if err != nil {
		return nil, invalid("the URL's options are no longer valid: check that the files that it names still exist")
	}
	config.ConnConfig = connConfig
	config.MaxConns = 1
	lazy, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	pool := &Pool{Pool: lazy}
	err = pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
		// A pooler accepts the login itself, so only this query shows whether the server answers.
		queryCtx, cancel := context.WithTimeout(ctx, connConfig.ConnectTimeout)
		defer cancel()
		return CheckSearchPath(queryCtx, conn)
	})
	if err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}

// Close closes the connection. Call it once.
func (p *Pool) Close() {
	// Close a working connection before returning, so that it never overlaps with the caller's next one.
	ctx := context.Background()
	for _, conn := range p.AcquireAllIdle(ctx) {
		_ = conn.Hijack().Close(ctx) // no transaction is open
	}
	// Close the rest in the background, because pgxpool waits up to 15s for a broken connection.
	go p.Pool.Close()
	if p.releaseSlots != nil {
		p.releaseSlots()
	}
}
