package boundary

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/must"
)

func mustReserve(t *testing.T, place *Slot, bytes int64) {
	t.Helper()
	must.Succeed(t, slot.Reserve(bytes))
}

func TestFewLargeAnswersAreReadAtOnce(t *testing.T) {
	answers := NewResponseLimiter(1)
	first, second := answers.NewSlot(), answers.NewSlot()
	mustReserve(t, first, large)
	must.Equal(t, answers.Len(), 0, "a small answer took a place")
	mustReserve(t, first, large+1)
	mustReserve(t, first, 2*large) // has its place already
	var slow *ResponseError
	if err := second.Reserve(large + 1); !errors.As(err, &slow) || !slow.Slow {
		t.Errorf("beside a large answer: %v", err)
	}
	first.Release()
	mustReserve(t, second, large+1)
	second.Close()
	second.Close()
	must.Equal(t, answers.Len(), 0, "a closed connection has a place")
}

// The driver may close a connection while its reader still waits.
func TestAClosedConnectionKeepsNoPlace(t *testing.T) {
	answers := NewResponseLimiter(1)
	first, second := answers.NewSlot(), answers.NewSlot()
	mustReserve(t, first, large+1)
	waited := make(chan error)
	go func() { waited <- second.Reserve(large + 1) }()
	time.Sleep(10 * time.Millisecond)
	second.Close()
	first.Release()
	if err := <-waited; !errors.Is(err, net.ErrClosed) || answers.Len() != 0 {
		t.Errorf("%v, and %d places are taken", err, answers.Len())
	}
}
