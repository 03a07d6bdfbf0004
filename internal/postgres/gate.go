package postgres

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// slotsPerServer limits the reconciles that use one server at once.
	slotsPerServer = 4
	// slotsPerDatabase is lower, so that a locked database leaves slots for the others on its server.
	slotsPerDatabase = 2
	// slotWait is a compromise. A waiting reconcile occupies one of the controller's workers, but a
	// reconcile that gives up must read its resource and Secrets again.
	slotWait = 5 * time.Second
	// databaseSlotWait is the part of slotWait that may be spent on the database's slot. It is short,
	// so that the resources of one locked database free the workers quickly.
	databaseSlotWait = time.Second
)

// ErrBusy means that other reconciles hold all slots of the server or the database.
var ErrBusy = errors.New("other resources are using the database server")

// Gate admits the manager's reconciles to their databases. It limits the connections to each server,
// and keeps unreachable servers from occupying the controller's workers. It is safe for concurrent use.
type Gate struct {
	limits  Limits
	outages *outages

	mu         sync.Mutex
	semaphores map[string]*semaphore // by server or database
}

// semaphore holds the slots of one server or database.
type semaphore struct {
	slots chan struct{}
	users int // callers that hold a slot or wait for one
}

// NewGate returns a Gate whose connections have the given limits. clock times the backoff.
func NewGate(limits Limits, clock func() time.Time) *Gate {
	return &Gate{limits: limits, outages: newOutages(clock), semaphores: map[string]*semaphore{}}
}

// Open takes a slot of the database and one of its server, and calls Config.Open. Closing the Pool
// frees the slots. Open returns ErrBusy if it gets no slot of the database within a second, or none of
// the server within five.
//
// Other errors are a *ConnectError. After one with the reason Unreachable, Open repeats that error
// without connecting until the backoff ends; see RetryAfter.
func (g *Gate) Open(ctx context.Context, c *Config) (*Pool, error) {
	if err := g.backoffError(c); err != nil {
		return nil, err
	}
	release, admitted := g.admit(ctx, c)
	if !admitted {
		return nil, ErrBusy
	}
	if err := g.backoffError(c); err != nil { // Another attempt may have failed during the wait.
		release()
		return nil, err
	}
	pool, err := c.Open(ctx, g.limits)
	g.outages.record(c, err)
	if err != nil {
		release()
		return nil, err
	}
	pool.releaseSlots = release
	return pool, nil
}

// backoffError returns the error of an outage whose backoff has not ended, or nil.
func (g *Gate) backoffError(c *Config) error {
	remaining, cause := g.outages.find(c)
	if remaining == 0 {
		return nil
	}
	// The outage may be another tenant's. Classify keeps its cause, and adds this caller's target.
	return &ConnectError{config: c, cause: cause}
}

// RetryAfter returns the remaining backoff of c, or 0 if Open would connect. The backoff starts at
// 15s and doubles with each failed retry, up to 1m.
func (g *Gate) RetryAfter(c *Config) time.Duration {
	remaining, _ := g.outages.find(c)
	return remaining
}

// ResetBackoff lets the next Open connect to c at once.
func (g *Gate) ResetBackoff(c *Config) { g.outages.forget(c) }

// admit takes both slots. The database's comes first, so that at most slotsPerDatabase callers for one
// database hold a slot of the server or wait for one.
func (g *Gate) admit(ctx context.Context, c *Config) (release func(), admitted bool) {
	ctx, cancel := context.WithTimeout(ctx, slotWait)
	defer cancel()
	databaseCtx, cancelDatabase := context.WithTimeout(ctx, databaseSlotWait)
	defer cancelDatabase()
	releaseDatabase, admitted := g.acquire(databaseCtx, g.databaseKey(c), slotsPerDatabase)
	if !admitted {
		return nil, false
	}
	releaseServer, admitted := g.acquire(ctx, c.server(), slotsPerServer)
	if !admitted {
		releaseDatabase()
		return nil, false
	}
	return func() {
		releaseServer()
		releaseDatabase()
	}, true
}

// databaseKey names the semaphore of c's database. All unreachable databases of a server count as one.
// Otherwise, the retries of many databases that hang behind a pooler would hold all its slots.
func (g *Gate) databaseKey(c *Config) string {
	if g.outages.has(c) {
		return c.server() + "\x00unreachable"
	}
	return c.server() + "\x00database " + c.Database()
}

// acquire waits for a slot until ctx ends. Go's channels serve waiting senders in order of arrival.
func (g *Gate) acquire(ctx context.Context, key string, size int) (release func(), acquired bool) {
	g.mu.Lock()
	s := g.semaphores[key]
	if s == nil {
		s = &semaphore{slots: make(chan struct{}, size)}
		g.semaphores[key] = s
	}
	s.users++
	g.mu.Unlock()

	leave := func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		s.users--
		if s.users == 0 {
			delete(g.semaphores, key)
		}
	}
	select {
	case s.slots <- struct{}{}:
		return func() {
			<-s.slots
			leave()
		}, true
	case <-ctx.Done():
		leave()
		return nil, false
	}
}
