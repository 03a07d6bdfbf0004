package pace

import "time"

const (
	// firstBatch is the initial batch size, used until the storage speed is known.
	firstBatch = 1000
	// minBusyBatch is the minimum target size on a busy server. Smaller batches save little, and on
	// an overloaded server every batch is slow.
	minBusyBatch = 250
)

// batch adapts the batch size to a target duration. Only the per-record cost counts: smaller
// batches would just pay a fixed cost, such as a round trip, more often.
type batch struct {
	size, limit int
	fixed       time.Duration // estimated cost of a batch, independent of its size
	last        sample        // previous batch size and its shortest duration
}

// sample is the size and duration of a batch.
type sample struct {
	size int
	took time.Duration
}

func newBatch(limit int) *batch {
	return &batch{size: min(firstBatch, limit), limit: limit}
}

// succeeded adapts the size to a batch's duration, excluding the fixed cost. The size shrinks above
// twice idleBatchTime and doubles below idleBatchTime.
func (b *batch) succeeded(took time.Duration) {
	b.learn(sample{size: b.size, took: took})
	switch growing := took - b.fixed; {
	case growing > 2*idleBatchTime:
		b.size = max(int(int64(b.size)*int64(idleBatchTime)/int64(growing)), 1)
	case growing < idleBatchTime:
		b.size = min(b.size*2, b.limit)
	}
}

// fitTo sizes the batch to take the duration work at the given per-record cost. The size at most
// doubles per call, so it recovers gradually after a failure.
func (b *batch) fitTo(perRecord, work time.Duration) {
	wanted := min(max(int(work/max(perRecord, 1)), minBusyBatch), b.limit)
	b.size = min(b.size*2, wanted)
}

// learn estimates the fixed cost by extrapolating two batches of different sizes to size 0. The
// estimate never exceeds the shortest batch duration.
func (b *batch) learn(now sample) {
	b.fixed = min(b.fixed, now.took)
	if b.last.size == now.size {
		b.last.took = min(b.last.took, now.took)
		return
	}
	if b.last.size > 0 {
		perRecord := (now.took - b.last.took) / time.Duration(now.size-b.last.size)
		b.fixed = min(max(now.took-perRecord*time.Duration(now.size), 0), now.took, b.last.took)
	}
	b.last = now
}

// failed divides the size by eight, so that a few retries isolate the failing records.
func (b *batch) failed() {
	b.size = max(b.size/8, 1)
}
