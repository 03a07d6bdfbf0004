package boundary

import (
	"net"
	"sync"
	"time"
)

const (
	// large is an answer of which few are read at once, in bytes.
	large = 256 << 10
	// largePatience is how long a large answer waits for its turn.
	largePatience = 3 * time.Second
)

// ResponseLimiter lets few large answers into memory at once, whoever asks for them: each is within its
// limit, but those of many servers together would not be.
type ResponseLimiter struct{ places chan struct{} }

// NewResponseLimiter lets so many in at once.
func NewResponseLimiter(atOnce int) *ResponseLimiter {
	return &ResponseLimiter{places: make(chan struct{}, atOnce)}
}

// Len is how many are in memory.
func (l *ResponseLimiter) Len() int { return len(l.places) }

// Slot returns what one connection needs to ask for a place. It has none yet.
func (l *ResponseLimiter) NewSlot() *Slot { return &Slot{among: l} }

// Slot is that of one connection's answer among the large ones. It is safe for concurrent use.
type Slot struct {
	among *ResponseLimiter

	mutex  sync.Mutex
	taken  bool
	closed bool
}

// Reserve takes the place as soon as the answer is large. It waits for it for 3 s; the error is then an
// *ResponseError. Call it before the bytes are kept, and from one goroutine at a time.
func (p *Slot) Reserve(bytes int64) error {
	if bytes <= large || p.isTaken() {
		return nil
	}
	select {
	case p.among.places <- struct{}{}:
	case <-time.After(largePatience):
		return &ResponseError{Slow: true, Problem: "other large answers were read meanwhile: it is tried again"}
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.closed {
		<-p.among.places
		return net.ErrClosed
	}
	p.taken = true
	return nil
}

func (p *Slot) isTaken() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.taken
}

// Release gives the place to the next, if it was taken: the answer has come to its end.
func (p *Slot) Release() { p.leave(false) }

// Close is Release for a connection that is closed: it gets no place any more.
func (p *Slot) Close() { p.leave(true) }

func (p *Slot) leave(forGood bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.closed = p.closed || forGood
	if p.taken {
		p.taken = false
		<-p.among.places
	}
}
