package postgres

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// slotsPerDatabase is how many owners may use a database at once.
	slotsPerDatabase = 2
	// serverShare limits the pools to 1/serverShare of a server's max_connections.
	serverShare = 4
	// dialsPerServer limits concurrent dials. A starting manager requests all its pools at once, and
	// a server that must start hundreds of sessions together would time out on all of them.
	dialsPerServer = 8
	// dialBypassAfter is how long a server may be unresponsive before dials ignore dialsPerServer.
	dialBypassAfter = 2 * time.Second
)

// limiter counts the users of one server or one database. Pools.mu guards it.
type limiter struct {
	slots      int
	active     int           // slots in use
	pools      int           // open pools
	lastAnswer time.Time     // when the server last answered a dial; servers only
	dials      chan struct{} // semaphore; servers only
}

// scope holds the two limiters that apply to a target.
type scope struct{ server, database *limiter }

func (s scope) hasFreeSlot() bool {
	return s.server.active < s.server.slots && s.database.active < s.database.slots
}

// oversubscribed reports whether there are too many pools for each to keep idle connections.
func (s scope) oversubscribed() bool {
	return s.server.pools > s.server.slots || s.database.pools > s.database.slots
}

func (s scope) addActive(n int) {
	s.server.active += n
	s.database.active += n
}

func (s scope) addPools(n int) {
	s.server.pools += n
	s.database.pools += n
}

type slotRequest struct {
	scope
	owner string
}

func (p *Pools) scopeLocked(c *Config) scope {
	server := c.server()
	database := server + "\x00" + c.Database()
	if p.limiters[server] == nil {
		// The number of slots is provisional until poolHooks.ping has read the server's
		// max_connections.
		p.limiters[server] = &limiter{slots: dialsPerServer, dials: make(chan struct{}, dialsPerServer)}
	}
	if p.limiters[database] == nil {
		p.limiters[database] = &limiter{slots: slotsPerDatabase}
	}
	return scope{server: p.limiters[server], database: p.limiters[database]}
}

func (p *Pools) deleteUnusedLimitersLocked() {
	used := map[*limiter]bool{}
	for _, t := range p.targets {
		used[t.server] = true
		used[t.database] = true
	}
	for _, r := range p.queue {
		used[r.server] = true
		used[r.database] = true
	}
	maps.DeleteFunc(p.limiters, func(_ string, l *limiter) bool { return l.active == 0 && !used[l] })
}

// TryAcquire takes a slot, which permits the owner to use the database of c until it calls release.
// A database has two slots, and a server as many as fit into a quarter of its max_connections.
//
// If no slot is free, TryAcquire returns nil, and Watch notifies the owner when to try again. Callers
// must also retry on a timer: only one owner is notified per free slot, and if that owner does not
// take the slot, the next one is not notified.
func (p *Pools) TryAcquire(owner string, c *Config) (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.scopeLocked(c)
	if !s.hasFreeSlot() {
		if request := (slotRequest{s, owner}); !slices.Contains(p.queue, request) {
			p.queue = append(p.queue, request)
		}
		return nil
	}
	p.dequeueLocked(owner)
	s.addActive(1)
	return sync.OnceFunc(func() {
		p.Trim(owner)
		p.mu.Lock()
		defer p.mu.Unlock()
		s.addActive(-1)
		p.wakeQueueLocked(s.server)
	})
}

func (p *Pools) dequeueLocked(owner string) {
	p.queue = slices.DeleteFunc(p.queue, func(r slotRequest) bool { return r.owner == owner })
}

// wakeQueueLocked dequeues and notifies as many of the server's queued owners as have a free slot.
func (p *Pools) wakeQueueLocked(server *limiter) {
	woken := map[string]bool{}
	perDatabase := map[*limiter]int{}
	p.queue = slices.DeleteFunc(p.queue, func(r slotRequest) bool {
		serverFull := server.active+len(woken) >= server.slots
		databaseFull := r.database.active+perDatabase[r.database] >= r.database.slots
		if r.server != server || serverFull || databaseFull {
			return false
		}
		woken[r.owner] = true
		perDatabase[r.database]++
		return true
	})
	p.notifyLocked(woken, true)
}

// Trim closes the connections of the owner's pool if its database or server has more pools than
// slots. The pool reconnects on its next use. Call Trim after using a pool without a slot.
func (p *Pools) Trim(owner string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t := p.owners[owner]; t != nil {
		t.trim()
	}
}

func (t *target) trim() {
	if t.pool != nil && t.oversubscribed() {
		t.pool.Reset()
	}
}

// limitDial blocks until a dial to the server may start. The caller passes the dial's result to
// release. If the running dials all hang, the limit is skipped so that they block no other database.
func (p *Pools) limitDial(server *limiter) (release func(error)) {
	start := p.options.Clock()
	stalled := func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		now := p.options.Clock()
		return min(now.Sub(start), now.Sub(server.lastAnswer)) >= dialBypassAfter
	}
	acquired := false
	for !acquired && !stalled() {
		select {
		case server.dials <- struct{}{}:
			acquired = true
		case <-time.After(dialBypassAfter / 10):
		}
	}
	return func(err error) {
		if acquired {
			<-server.dials
		}
		if !isUnresponsive(err) {
			p.mu.Lock()
			defer p.mu.Unlock()
			server.lastAnswer = p.options.Clock()
		}
	}
}
