package database

import (
	"slices"
	"sync"
)

// turnsAtOnce is how many owners use one database at the same time.
const turnsAtOnce = 2

// home is one database, whatever its targets are. The mutex of Pools guards all but the answer.
type home struct {
	place    string
	server   *server
	answer   answer
	pools    openPools // one for each target: they differ in the role, for example
	attempts int       // pools that are being checked
	turns    int       // owners that use it now
	waiting  int       // owners whose turn it is not yet
}

// homeOf is the home of a target. The caller holds the mutex.
func (p *Pools) homeOf(c *Config) *home {
	place := c.place()
	if p.homes[place] == nil {
		p.homes[place] = &home{place: place, server: p.serverOf(c), pools: openPools{}}
		p.homes[place].server.homes++
	}
	return p.homes[place]
}

// abandon forgets a home that nobody uses. The caller holds the mutex.
func (p *Pools) abandon(h *home) {
	if p.homes[h.place] != h || len(h.pools) > 0 || h.free() < turnsAtOnce || h.waiting > 0 {
		return
	}
	delete(p.homes, h.place)
	if h.server.homes--; h.server.homes == 0 {
		delete(p.servers, h.server.name)
	}
}

// free is for how many more owners there is room. One whose pool is being checked may have left: its
// connection counts all the same.
func (h *home) free() int { return max(0, turnsAtOnce-h.turns-h.attempts) }

// closeSpare closes connections of crowded pools that Rest did not: they were opened just before there were so many
// pools, or by the watch.
func (p *Pools) closeSpare() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, e := range p.byTarget {
		if e.pool.Stat().IdleConns() > 0 && e.isCrowded() {
			e.pool.Reset()
		}
	}
}

// Turn lets an owner use its database until it calls end. Two owners of a database do so at the same time,
// and on a server as many as a quarter of its max_connections allows, so that the number of connections
// does not follow from the number of owners. When it is
// not the owner's turn, end is nil: while Watch runs, the owner is told when to ask again. Ask again
// after some time, too, because who is told and does not ask keeps the others waiting.
func (p *Pools) TryAcquire(owner string, c *Config) (end func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	h := p.homeOf(c)
	if h.free() == 0 || h.server.free() == 0 {
		if !slices.ContainsFunc(h.server.waiting, func(w waiter) bool { return w.owner == owner && w.home == h }) {
			h.server.waiting = append(h.server.waiting, waiter{owner, h})
			h.waiting++
		}
		return nil
	}
	h.turns++
	h.server.turns++
	p.stopWaiting(owner)
	return sync.OnceFunc(func() {
		p.Trim(owner)
		p.mutex.Lock()
		defer p.mutex.Unlock()
		h.turns--
		h.server.turns--
		p.callNext(h.server)
		p.abandon(h)
	})
}

// Rest says that the owner does not use its pool for now. Where many pools share a database or a server, its
// connections are closed; the pool opens new ones when it is used again.
func (p *Pools) Trim(owner string) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if e := p.byOwner[owner]; e != nil && e.isCrowded() {
		e.pool.Reset()
	}
}
