package postgres

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/messaginginbox/operator/internal/errclass"
)

// Watch pings every idle pool once per interval until ctx ends. If a server or database has more
// pools than slots (see TryAcquire), each ping needs a free slot, and the pools take turns.
//
// Watch calls notify, in a new goroutine, when an owner should call Get again: its database became
// unreachable or recovered, its dial ended, or a slot became free.
func (p *Pools) Watch(ctx context.Context, interval time.Duration, notify func(owner string, reachable bool)) {
	p.setNotify(notify)
	defer p.setNotify(nil)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			p.offerExpiredReservations()
			p.startHealthChecks(ctx)
		}
	}
}

func (p *Pools) setNotify(notify func(owner string, reachable bool)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.notify = notify
}

func (p *Pools) notifyLocked(owners map[string]bool, reachable bool) {
	if p.notify == nil {
		return
	}
	for owner := range owners {
		go p.notify(owner, reachable)
	}
}

func (p *Pools) startHealthChecks(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	byLastCheck := func(a, b *target) int { return a.lastChecked.Compare(b.lastChecked) }
	for _, t := range slices.SortedFunc(maps.Values(p.targets), byLastCheck) {
		if t.pool == nil || t.checking || t.pool.Stat().AcquiredConns() > 0 {
			continue // the users of a busy pool notice failures themselves
		}
		t.trim() // connections may remain from when there were fewer pools
		needsSlot := t.oversubscribed()
		if needsSlot {
			if !t.hasFreeSlot() {
				continue
			}
			t.addActive(1)
		}
		t.checking = true
		t.lastChecked = time.Now()
		go p.checkHealth(ctx, t, t.pool, needsSlot)
	}
}

func (p *Pools) checkHealth(ctx context.Context, t *target, pool *pgxpool.Pool, holdsSlot bool) {
	// Acquiring is enough: poolHooks pings the connection with a timeout.
	err := pool.AcquireFunc(ctx, func(*pgxpool.Conn) error { return nil })

	p.mu.Lock()
	defer p.mu.Unlock()
	t.checking = false
	if holdsSlot {
		t.trim()
		t.addActive(-1)
		p.wakeQueueLocked(t.server)
	}
	if t.pool == nil || ctx.Err() != nil || Classify(err).Reason == errclass.ReasonTooManyConnections {
		return // already reported, or inconclusive
	}
	if unhealthy := err != nil; unhealthy != t.unhealthy {
		t.unhealthy = unhealthy
		p.notifyLocked(t.owners, !unhealthy)
	}
}
