package postgres

import (
	"context"
	"time"
)

// LargeResponses returns the number of reserved response slots.
func LargeResponses() int { return largeResponses.Len() }

// Watched reports whether Watch is running.
func (p *Pools) Watched() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.notify != nil
}

// Len returns the number of open pools.
func (p *Pools) Len() int {
	return p.count(func(t *target) bool { return t.pool != nil })
}

// Dials returns the number of dials in progress.
func (p *Pools) Dials() int {
	return p.count(func(t *target) bool { return t.dialing })
}

// SetConnectTimeout changes the timeout of later dials. No dial may be in progress.
func (p *Pools) SetConnectTimeout(timeout time.Duration) {
	p.options.Limits.ConnectTimeout = timeout
}

// CheckHealth runs rounds of health checks, and waits for each to finish.
func (p *Pools) CheckHealth(ctx context.Context, rounds int) {
	for range rounds {
		p.startHealthChecks(ctx)
		for p.count(func(t *target) bool { return t.checking }) > 0 {
			time.Sleep(time.Millisecond)
		}
	}
}

// StateSize returns the total number of owners, targets, limiters, queued requests and reservations.
func (p *Pools) StateSize() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.owners) + len(p.targets) + len(p.limiters) + len(p.queue) + len(p.reserved)
}

func (p *Pools) count(matches func(*target) bool) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.targets {
		if matches(t) {
			n++
		}
	}
	return n
}
