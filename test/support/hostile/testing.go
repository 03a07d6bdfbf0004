package hostile

import (
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// Run starts all servers for one test, and returns their addresses by name.
func Run(t testing.TB, servers map[string]Behaviour) map[string]string {
	t.Helper()
	addresses := map[string]string{}
	for name, behave := range servers {
		server := must.Get(Start(t.Context(), "127.0.0.1", behave)).Or(t)
		must.End(t, server.Stop)
		addresses[name] = server.Address()
	}
	return addresses
}

// looksInARow is how many looks must find memory in use: a collection takes for used whatever is allocated while
// it runs, and on a busy machine that can be all that is ever read.
const looksInARow = 3

// Kept runs the function and returns by how many bytes the memory that is in use grew meanwhile,
// at most. Garbage is collected before each look, and only what several collections in a row found to be in
// use counts.
func Kept(run func()) int64 {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	inUse := func() int64 {
		runtime.GC()
		metrics.Read(live)
		return int64(live[0].Value.Uint64()) // #nosec G115 -- no machine has more
	}
	idle := inUse()
	var most int64
	var latest []int64
	stop := make(chan struct{})
	var looking sync.WaitGroup
	looking.Go(func() {
		for {
			if latest = append(latest, inUse()-idle); len(latest) >= looksInARow {
				most = max(most, slices.Min(latest[len(latest)-looksInARow:]))
			}
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	run()
	close(stop)
	looking.Wait()
	if len(latest) < looksInARow {
		return slices.Max(latest)
	}
	return most
}
