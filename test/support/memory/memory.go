// Package memory measures what a test's own process uses.
package memory

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// Highest runs the function and returns by how many bytes the memory for Go's objects, garbage included, grew
// meanwhile at most.
func Highest(run func()) uint64 {
	runtime.GC()
	before, done, highest := heap(), make(chan struct{}), make(chan uint64)
	go func() {
		most := before
		for {
			select {
			case <-done:
				highest <- most
				return
			case <-time.After(time.Millisecond):
				most = max(most, heap())
			}
		}
	}()
	run()
	close(done)
	return <-highest - before
}

// heap is the memory for Go's objects, those that are no longer used included, in bytes.
func heap() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() + samples[1].Value.Uint64()
}
