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
	// reservationTimeout is how long only the notified owner can take a slot. That owner may never return.
	reservationTimeout = 5 * time.Second
)

// limiter counts the users of one server or one database. Pools.mu guards it.
type limiter struct {
	slots      int
	active     int           // slots in use or reserved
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

// reservation holds a slot for a notified owner, so that a newcomer cannot take the slot first.
type reservation struct {
	scope
	expires time.Time
}

// canPassTo reports whether the reservation has expired, and its slot would let an owner of s proceed.
func (r reservation) canPassTo(s scope, now time.Time) bool {
	expired := !now.Before(r.expires)
	databaseHasRoom := r.database == s.database || s.database.active < s.database.slots
	return expired && r.server == s.server && databaseHasRoom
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
// If no slot is free, TryAcquire queues the owner and returns nil. A slot that becomes free is reserved
// for the owner that has waited longest, and Watch notifies that owner to try again. After 5s, the slot
// goes to whichever owner asks first. Callers must also retry on a timer, in case a notification is lost.
func (p *Pools) TryAcquire(owner string, c *Config) (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.scopeLocked(c)
	if !p.acquireOrQueueLocked(owner, s) {
		return nil
	}
	return sync.OnceFunc(func() {
		p.Trim(owner)
		p.mu.Lock()
		defer p.mu.Unlock()
		s.addActive(-1)
		p.wakeQueueLocked(s.server)
	})
}

// acquireOrQueueLocked reports whether the owner got a slot. Otherwise, the owner is in the queue.
func (p *Pools) acquireOrQueueLocked(owner string, s scope) bool {
	if p.reserved[owner].scope == s {
		delete(p.reserved, owner) // the slot already counts as active
		return true
	}
	if !s.hasFreeSlot() {
		p.cancelExpiredReservationLocked(s)
	}
	request := slotRequest{s, owner}
	if slices.Contains(p.queue, request) && !s.hasFreeSlot() {
		return false
	}
	p.dequeueLocked(owner) // the owner may have waited for another database
	if !s.hasFreeSlot() {
		p.queue = append(p.queue, request)
		return false
	}
	s.addActive(1)
	return true
}

// Dequeue removes an owner that no longer needs a slot from the queue. A slot that was reserved for
// the owner passes to the next one.
func (p *Pools) Dequeue(owner string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dequeueLocked(owner)
}

func (p *Pools) dequeueLocked(owner string) {
	p.queue = slices.DeleteFunc(p.queue, func(r slotRequest) bool { return r.owner == owner })
	if r, found := p.reserved[owner]; found {
		delete(p.reserved, owner)
		r.addActive(-1)
		p.wakeQueueLocked(r.server)
	}
}

// cancelExpiredReservationLocked frees a slot for an owner of s, if an expired reservation holds one.
// The slot is not reserved again: if every notified owner were late, none would ever get it.
func (p *Pools) cancelExpiredReservationLocked(s scope) {
	now := p.options.Clock()
	for owner, r := range p.reserved {
		if r.canPassTo(s, now) {
			delete(p.reserved, owner)
			r.addActive(-1)
			return
		}
	}
}

// offerExpiredReservations notifies the oldest queued owner that could take each expired reservation.
func (p *Pools) offerExpiredReservations() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.options.Clock()
	owners := map[string]bool{}
	for _, r := range p.reserved {
		canTake := func(waiting slotRequest) bool { return !owners[waiting.owner] && r.canPassTo(waiting.scope, now) }
		if i := slices.IndexFunc(p.queue, canTake); i >= 0 {
			owners[p.queue[i].owner] = true
		}
	}
	p.notifyLocked(owners, true)
}

// wakeQueueLocked reserves the server's free slots for the oldest queued owners, and notifies them.
func (p *Pools) wakeQueueLocked(server *limiter) {
	expires := p.options.Clock().Add(reservationTimeout)
	woken := map[string]bool{}
	for _, r := range p.queue {
		if r.server == server && r.hasFreeSlot() {
			r.addActive(1)
			p.reserved[r.owner] = reservation{r.scope, expires}
			woken[r.owner] = true
		}
	}
	p.queue = slices.DeleteFunc(p.queue, func(r slotRequest) bool { return woken[r.owner] })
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
