package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/messaginginbox/operator/internal/errclass"
)

// maxConnLifetime bounds how long an open session can hide a change that new sessions already see,
// such as a rotated password or a different server behind the same name.
const maxConnLifetime = 5 * time.Minute

// usedKey marks, in a connection's custom data, that the connection has worked before.
const usedKey = "used"

// poolHooks configures a target's pgxpool to report responses and timeouts to Pools.
type poolHooks struct {
	pools  *Pools
	target *target
	config *Config
}

// open creates the pool and verifies it with one connection. Like Config.Connect, it retries without
// the limits if a pooler refuses them as startup parameters.
func (h poolHooks) open() (*pgxpool.Pool, error) {
	limits := h.pools.options.Limits
	ctx, cancel := context.WithTimeout(context.Background(), h.config.dialTimeout(limits))
	defer cancel()
	pool, err := h.openWith(ctx, h.config.connConfig(limits, false))
	if refusesStartupParameter(err) {
		return h.openWith(ctx, h.config.connConfig(limits, true))
	}
	return pool, err
}

func (h poolHooks) openWith(ctx context.Context, connConfig *pgx.ConnConfig) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(connConfig.ConnString())
	if err != nil {
		return nil, invalid("the URL's options are no longer valid: check that the files that it names still exist")
	}
	config.ConnConfig = connConfig
	config.ConnConfig.Tracer = h
	config.MaxConns = h.pools.options.MaxConns
	config.MaxConnLifetime = min(h.pools.options.IdleTimeout, maxConnLifetime)
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	config.PrepareConn = h.prepareConn
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	if err := CheckSearchPath(ctx, pool); err != nil {
		go pool.Close() // blocks while a connection is being opened
		return nil, err
	}
	return pool, nil
}

// prepareConn pings a connection before each use. It replaces pgxpool's own ping, which after a
// timeout would go on to the next connection and wait again.
func (h poolHooks) prepareConn(ctx context.Context, conn *pgx.Conn) (bool, error) {
	data := conn.PgConn().CustomData()
	isNew := data[usedKey] == nil
	switch err := h.ping(ctx, conn, isNew); {
	case err == nil:
		data[usedKey] = true
		return true, nil
	case ctx.Err() == nil && isUnresponsive(err):
		h.onTimeout(err)
		return false, &ConnectError{config: h.config, cause: err, timeout: h.config.ConnectTimeout(h.pools.options.Limits)}
	case ctx.Err() == nil && !isNew:
		return false, nil // lost while idle, as after a server restart: use another connection
	default:
		return false, err
	}
}

// ping makes one round trip. A new connection uses it to read max_connections, which changes only
// when the server restarts.
func (h poolHooks) ping(ctx context.Context, conn *pgx.Conn, isNew bool) error {
	p := h.pools
	ctx, cancel := context.WithTimeout(ctx, h.config.ConnectTimeout(p.options.Limits))
	defer cancel()
	if !isNew {
		return conn.Ping(ctx)
	}
	var maxConnections int
	if err := conn.QueryRow(ctx, "SELECT pg_catalog.current_setting('max_connections')::int").Scan(&maxConnections); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	h.target.server.slots = max(slotsPerDatabase, maxConnections/serverShare/int(p.options.MaxConns))
	p.wakeQueueLocked(h.target.server)
	return nil
}

// onTimeout closes an open pool and starts its backoff, so that its owners fail fast.
func (h poolHooks) onTimeout(err error) {
	p := h.pools
	t := h.target
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.pool != nil {
		t.closePool(err)
		t.backOff(p.options.Clock())
		p.notifyLocked(t.owners, false)
	}
}

// TraceConnectEnd detects connect timeouts, for which pgxpool has no hook. The other Trace methods
// only complete pgx's tracer interfaces.
func (h poolHooks) TraceConnectEnd(_ context.Context, data pgx.TraceConnectEndData) {
	if isUnresponsive(data.Err) {
		h.onTimeout(data.Err)
	}
}

func (poolHooks) TraceConnectStart(ctx context.Context, _ pgx.TraceConnectStartData) context.Context {
	return ctx
}

func (poolHooks) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (poolHooks) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// isUnresponsive reports whether err is a timeout, and no other host of the URL gave a specific error.
func isUnresponsive(err error) bool {
	return timedOut(err) && classify(err).Reason == errclass.ReasonUnreachable
}
