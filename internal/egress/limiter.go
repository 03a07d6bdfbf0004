package egress

import (
	"net"
	"sync"
	"time"
)

const (
	// largeResponse is the size in bytes above which a response needs a slot.
	largeResponse = 256 << 10
	// slotTimeout is how long a large response waits for a slot.
	slotTimeout = 3 * time.Second
)

// ResponseLimiter limits how many large responses are in memory at once. Limits per response do not
// bound the total over many servers.
type ResponseLimiter struct {
	slots   chan struct{}
	timeout time.Duration
}

// NewResponseLimiter returns a limiter with n slots.
func NewResponseLimiter(n int) *ResponseLimiter {
	return &ResponseLimiter{slots: make(chan struct{}, n), timeout: slotTimeout}
}

// Len returns the number of reserved slots.
func (l *ResponseLimiter) Len() int { return len(l.slots) }

// NewSlot returns an unreserved Slot for one connection.
func (l *ResponseLimiter) NewSlot() *Slot { return &Slot{limiter: l} }

// Slot is one connection's handle on a ResponseLimiter. It is safe for concurrent use.
type Slot struct {
	limiter *ResponseLimiter

	mu     sync.Mutex
	taken  bool
	closed bool
}

// Reserve takes a slot if a response of this size needs one, and returns a *ResponseError if none
// becomes free in time. Call it before buffering the data, from one goroutine at a time.
func (s *Slot) Reserve(bytes int64) error {
	if bytes <= largeResponse || s.isTaken() {
		return nil
	}
	select {
	case s.limiter.slots <- struct{}{}:
	case <-time.After(s.limiter.timeout):
		return &ResponseError{Slow: true,
			Problem: "too many large responses are being read at once; the operation can be retried"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		<-s.limiter.slots
		return net.ErrClosed
	}
	s.taken = true
	return nil
}

func (s *Slot) isTaken() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.taken
}

// Release frees the slot, if reserved. Call it at the end of each response.
func (s *Slot) Release() { s.release(false) }

// Close frees the slot and prevents further reservations.
func (s *Slot) Close() { s.release(true) }

func (s *Slot) release(closing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = s.closed || closing
	if s.taken {
		s.taken = false
		<-s.limiter.slots
	}
}
