package pace

import "time"

const (
	// firstBatch is the initial batch size, used until the storage speed is known.
	firstBatch = 1000
	// leastBrief is the minimum size of a brief batch. Smaller batches save little, and on an
	// overloaded server every batch is slow.
	leastBrief = 250
)

// batch adapts the batch size to a target duration. Only the per-record cost counts: smaller
// batches would just pay a fixed cost, such as a round trip, more often.
type batch struct {
	size, limit int
	fixed       time.Duration // the estimated cost of a slice, independent of its size
	last        sample        // the previous slice; of several with the same size, the shortest duration
}

// sample is how long a batch of a size took.
type sample struct {
	size int
	took time.Duration
}

func newBatch(limit int) *batch {
	return &batch{size: min(firstBatch, limit), limit: limit}
}

// succeeded adapts the size to the duration of a batch: batches that grow beyond twice idleBatchTime
// get smaller, and those that stay below it larger.
func (b *batch) succeeded(took time.Duration) {
	b.learn(sample{size: b.size, took: took})
	switch growing := took - b.fixed; {
	case growing > 2*idleBatchTime:
		b.size = max(int(int64(b.size)*int64(idleBatchTime)/int64(growing)), 1)
	case growing < idleBatchTime:
		b.size = min(b.size*2, b.limit)
	}
}

// brief sizes the batch for the given work at the best per-record cost. After a failure the size
// grows back to that value.
func (b *batch) brief(perRecord, work time.Duration) {
	wanted := min(max(int(work/max(perRecord, 1)), leastBrief), b.limit)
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

// failed reduces the size to an eighth, so that a few tries isolate the records that are the cause.
func (b *batch) failed() {
	b.size = max(b.size/8, 1)
}
