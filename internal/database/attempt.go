package database

import (
	"context"
	"errors"
	"time"
)

const (
	// glance is how long Await waits for another attempt at a target that gave no answer before.
	glance = time.Second
	// shortWait is how long Get waits for a first attempt while Watch runs: most servers answer
	// sooner, and a thousand that do not answer at all still delay nobody else.
	shortWait = 50 * time.Millisecond
)

// ErrConnecting says that the first attempt at a target is still under way. The owner is told
// when it has ended.
var ErrConnecting = errors.New("still connecting")

// attempt is a pool that is being checked. Callers of Get wait for its end.
type attempt struct {
	done   chan struct{}
	err    error // to be read after done is closed
	former error // of the attempt before, if the target gave no answer then
	// left are the owners that did not wait for the end. The mutex of Pools guards it.
	left map[string]bool
}

// wait returns when the attempt has ended, or when an owner that is told of its end has waited
// for long enough.
func (p *Pools) wait(ctx context.Context, owner string, a *attempt) error {
	p.mutex.Lock()
	unheard := p.told == nil
	p.mutex.Unlock()
	switch {
	case unheard:
		return p.await(ctx, owner, a)
	case a.former == nil:
		return a.within(ctx, shortWait, func() error { return p.leave(owner, a) })
	default:
		return a.within(ctx, 0, func() error { return p.leave(owner, a) })
	}
}

// await returns when the attempt has ended, or, where the target gave no answer before, after a
// glance.
func (p *Pools) await(ctx context.Context, _ string, a *attempt) error {
	if a.former != nil {
		return a.within(ctx, glance, func() error { return a.former })
	}
	select {
	case <-a.done: // an attempt has a time limit of its own
		return a.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// within is how the attempt ended, or after a time what late says.
func (a *attempt) within(ctx context.Context, patience time.Duration, late func() error) error {
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-a.done:
		return a.err
	case <-timer.C:
		return late()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// leave has the owner told of the attempt's end, unless it has ended just now.
func (p *Pools) leave(owner string, a *attempt) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	select {
	case <-a.done:
		return a.err
	default:
	}
	a.left[owner] = true
	if a.former != nil {
		return a.former
	}
	return ErrConnecting
}

// Wait is how long nothing new can be learned of a target by calling Get, because it gave no
// answer, or a late refusal, and is left alone, or because the owner is told how the attempt
// under way ends. 0: Get may be called at any time.
func (p *Pools) RetryAfter(c *Config) time.Duration {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	fingerprint := c.Fingerprint()
	if p.attempts[fingerprint] != nil && p.told != nil {
		return c.patience(p.options.Limits)
	}
	return max(0, p.silences[fingerprint].until.Sub(p.options.Clock()))
}

// tell tells the owners that left of the attempt's end, unless the answer is the one that they
// got. The caller holds the mutex.
func (p *Pools) tell(a *attempt) {
	if p.told == nil || a.isAsBefore() {
		return
	}
	told := p.told
	for owner := range a.left {
		go told(owner, a.err == nil)
	}
}

// isAsBefore compares what an owner is shown: the driver's errors for one silence differ, because
// either the connection or the pool notices first that the time is over.
func (a *attempt) isAsBefore() bool {
	return a.err != nil && a.former != nil && classifyLogin(a.err) == classifyLogin(a.former)
}

// listen has told called for each owner that does not wait for an attempt, until the returned
// function is called.
func (p *Pools) listen(told func(owner string, answers bool)) (stop func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.told = told
	return func() {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		p.told = nil
	}
}
