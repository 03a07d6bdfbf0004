package postgres

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// firstDialWait is how long Get waits for a first dial while Watch runs. Most servers respond
	// sooner.
	firstDialWait = 50 * time.Millisecond
	// redialWait is how long Await waits for a dial to a target that failed before.
	redialWait = time.Second

	minBackoff = 15 * time.Second
	maxBackoff = time.Minute
)

// ErrConnecting means that the first dial to a target is still in progress. Watch notifies the owner
// when it ends.
var ErrConnecting = errors.New("still connecting")

var errClosed = errors.New("the connection pool is closed")

// PoolOptions configure Pools.
type PoolOptions struct {
	// MaxConns is the size of each pool. The default is 2.
	MaxConns int32
	// IdleTimeout is how long a pool may be unused before CloseIdle closes it. The default is 10m.
	IdleTimeout time.Duration
	// Limits apply to every connection.
	Limits Limits
	// Clock defaults to time.Now.
	Clock func() time.Time
}

// Pools keeps one pgxpool per target, that is, per distinct Config. Callers identify themselves by
// an owner key, such as a resource name, and owners with the same target share a pool.
//
// Pools is safe for concurrent use. Methods whose names end in Locked require mu, which is never
// held during I/O.
type Pools struct {
	options PoolOptions

	mu       sync.Mutex
	closed   bool
	targets  map[string]*target     // by fingerprint
	owners   map[string]*target     // the last target that worked for each owner
	limiters map[string]*limiter    // by server or database address
	queue    []slotRequest          // oldest first
	reserved map[string]reservation // by owner

	notify func(owner string, reachable bool) // nil unless Watch runs
}

// target tracks one pool, which is first dialing, then open, then closed. A failed dial skips the
// open state. A redial replaces the target, so that late errors of an old pool cannot close a new one.
type target struct {
	scope
	fingerprint string
	owners      map[string]bool
	lastUsed    time.Time

	dialing  bool
	dialDone chan struct{}
	waiters  map[string]bool // owners to notify when the dial ends

	pool        *pgxpool.Pool // nil unless open
	checking    bool
	lastChecked time.Time
	unhealthy   bool

	err     error // why the target is closed; during a redial, the previous error
	backoff time.Duration
	retryAt time.Time
}

// NewPools returns an empty set of pools.
func NewPools(o PoolOptions) *Pools {
	if o.MaxConns <= 0 {
		o.MaxConns = 2
	}
	if o.IdleTimeout <= 0 {
		o.IdleTimeout = 10 * time.Minute
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	o.Limits = o.Limits.withDefaults()
	return &Pools{
		options:  o,
		targets:  map[string]*target{},
		owners:   map[string]*target{},
		limiters: map[string]*limiter{},
		reserved: map[string]reservation{},
	}
}

// Get returns the pool for c, and dials in the background if there is none. Call Get for each use
// instead of keeping the pool. The owner's previous pool is released only once the new one works.
//
// While Watch runs, Get blocks for at most 50ms. If the dial takes longer, Get returns the target's
// previous error or ErrConnecting, and Watch notifies the owner later. Without Watch, Get is Await.
//
// After a timeout or another slow failure, Get returns the same *ConnectError without dialing for
// 15s. This backoff doubles with each failure, up to 1m.
func (p *Pools) Get(ctx context.Context, owner string, c *Config) (*pgxpool.Pool, error) {
	p.mu.Lock()
	async := p.notify != nil
	p.mu.Unlock()
	return p.get(ctx, owner, c, async)
}

// Await is like Get, but waits until a first dial ends, and up to 1s for a redial. It never returns
// ErrConnecting.
func (p *Pools) Await(ctx context.Context, owner string, c *Config) (*pgxpool.Pool, error) {
	return p.get(ctx, owner, c, false)
}

func (p *Pools) get(ctx context.Context, owner string, c *Config, async bool) (*pgxpool.Pool, error) {
	fingerprint := c.Fingerprint()
	p.mu.Lock()
	defer p.mu.Unlock()
	for !p.closed {
		t := p.targetLocked(fingerprint, c)
		if t.dialing {
			p.waitForDialLocked(ctx, t, async)
		}
		if t.dialing && async {
			t.waiters[owner] = true
		}
		switch {
		case t.pool != nil:
			if p.owners[owner] != t {
				p.removeOwnerLocked(owner)
				p.owners[owner] = t
				t.owners[owner] = true
			}
			return t.pool, nil
		case errors.Is(t.err, errClosed):
			continue // another owner closed the new pool before this goroutine woke up
		case t.err != nil:
			return nil, &ConnectError{config: c, cause: t.err, timeout: c.ConnectTimeout(p.options.Limits)}
		case ctx.Err() != nil:
			return nil, &ConnectError{config: c, cause: ctx.Err()}
		default:
			return nil, ErrConnecting
		}
	}
	return nil, &ConnectError{config: c, cause: errClosed}
}

// targetLocked returns the target for c. It starts a dial if c is new or its backoff has expired.
func (p *Pools) targetLocked(fingerprint string, c *Config) *target {
	now := p.options.Clock()
	existing := p.targets[fingerprint]
	if existing != nil && !existing.needsRedial(now) {
		existing.lastUsed = now
		return existing
	}
	t := &target{
		scope:       p.scopeLocked(c),
		fingerprint: fingerprint,
		owners:      map[string]bool{},
		dialing:     true,
		dialDone:    make(chan struct{}),
		waiters:     map[string]bool{},
	}
	if existing != nil {
		t.err = existing.err
		t.backoff = existing.backoff
	}
	p.targets[fingerprint] = t
	// The dial occupies a database slot of its own, because it may continue after the caller has
	// released the slot that it got from TryAcquire.
	t.database.active++
	go p.dial(t, c)
	return t
}

// waitForDialLocked waits until the target's dial ends, ctx ends, or the time limit of Get (async) or
// Await expires. It unlocks mu while it waits.
func (p *Pools) waitForDialLocked(ctx context.Context, t *target, async bool) {
	var timeout <-chan time.Time
	switch redial := t.err != nil; {
	case async && redial:
		return
	case async:
		timeout = time.After(firstDialWait)
	case redial:
		timeout = time.After(redialWait)
	}
	p.mu.Unlock()
	defer p.mu.Lock()
	select {
	case <-t.dialDone:
	case <-timeout:
	case <-ctx.Done():
	}
}

// dial opens the target's pool. Callers share the dial, so it does not use their contexts.
func (p *Pools) dial(t *target, c *Config) {
	release := p.limitDial(t.server)
	pool, err := poolHooks{pools: p, target: t, config: c}.open()
	release(err)

	p.mu.Lock()
	defer p.mu.Unlock()
	// Notify the waiters unless the dial failed in the same way as the previous one. Compare
	// classified errors, because the driver reports the same timeout in several ways.
	if err == nil || t.err == nil || classifyLogin(err) != classifyLogin(t.err) {
		p.notifyLocked(t.waiters, err == nil)
	}
	t.dialing = false
	t.err = err
	t.lastUsed = p.options.Clock()
	switch {
	case err == nil:
		t.pool = pool
		t.backoff = 0
		t.addPools(1)
		if p.closed {
			p.removeLocked(t)
		} else if len(t.waiters) > 0 {
			t.trim()
		}
	case isUnresponsive(err) || len(t.waiters) > 0:
		// Keep the error for the backoff period. Otherwise, each notified waiter would call Get, start
		// another dial and be notified again, without ever seeing the error.
		t.backOff(p.options.Clock())
	default:
		// A fast failure, such as a wrong password, is cheap to repeat.
		delete(p.targets, t.fingerprint)
	}
	close(t.dialDone)
	t.database.active--
	p.wakeQueueLocked(t.server)
}

// needsRedial reports whether the target is closed and its backoff has expired.
func (t *target) needsRedial(now time.Time) bool {
	closed := !t.dialing && t.pool == nil
	return closed && !now.Before(t.retryAt)
}

// busy reports whether the target is dialing or has a connection in use.
func (t *target) busy() bool {
	if t.dialing {
		return true
	}
	return t.pool != nil && t.pool.Stat().AcquiredConns() > 0
}

func (t *target) backOff(now time.Time) {
	t.backoff = max(minBackoff, min(2*t.backoff, maxBackoff))
	t.retryAt = now.Add(t.backoff)
}

func (t *target) closePool(cause error) {
	if t.pool == nil {
		return
	}
	go t.pool.Close() // blocks until all connections are released
	t.pool = nil
	t.err = cause
	t.addPools(-1)
}

// RetryAfter returns how long to wait before calling Get for c again: the remaining backoff, or the
// timeout of a dial whose result Watch will report. It returns 0 if there is no reason to wait.
func (p *Pools) RetryAfter(c *Config) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch t := p.targets[c.Fingerprint()]; {
	case t == nil:
		return 0
	case t.dialing && p.notify != nil:
		return c.dialTimeout(p.options.Limits)
	default:
		return max(0, t.retryAt.Sub(p.options.Clock()))
	}
}

// Forget removes an owner and the owners below it, such as "shop/orders/failed" for "shop/orders".
// It closes their pools unless other owners share them.
func (p *Pools) Forget(owner string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for other := range p.owners {
		if other == owner || strings.HasPrefix(other, owner+"/") {
			p.removeOwnerLocked(other)
		}
	}
	p.dequeueLocked(owner)
}

func (p *Pools) removeOwnerLocked(owner string) {
	t := p.owners[owner]
	if t == nil {
		return
	}
	delete(p.owners, owner)
	delete(t.owners, owner)
	if t.pool != nil && len(t.owners) == 0 {
		p.removeLocked(t)
	}
}

func (p *Pools) removeLocked(t *target) {
	t.closePool(errClosed)
	delete(p.targets, t.fingerprint)
}

// CloseIdle closes pools that have been unused for IdleTimeout and frees their state. A long-running
// process must call it periodically.
func (p *Pools) CloseIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	cutoff := p.options.Clock().Add(-p.options.IdleTimeout)
	for _, t := range p.targets {
		if !t.busy() && t.lastUsed.Before(cutoff) {
			p.removeLocked(t)
		}
	}
	p.deleteUnusedLimitersLocked()
}

// Close closes all pools in the background. Later calls to Get fail.
func (p *Pools) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, t := range p.targets {
		p.removeLocked(t)
	}
}
