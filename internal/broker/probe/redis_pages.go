package probe

import (
	"context"
	"iter"

	"github.com/redis/go-redis/v9"
)

const (
	// maxPageSize limits the messages per command. Redis blocks other clients while a command runs.
	maxPageSize = 1000
	// pageBytes is the target size of a page, which is held in memory as a whole.
	pageBytes = 1 << 20
)

// Pages chooses how many messages to fetch per command. It starts with one and grows while a page of
// the largest message so far would fit in pageBytes. The zero value is ready to use.
type Pages struct{ size, largest, limit int }

// Next returns the size of the next page.
func (p *Pages) Next() int64 {
	p.size = max(min(max(4*p.size, 1), maxPageSize, pageBytes/max(p.largest, 1)), 1)
	if p.limit > 0 {
		p.size = min(p.size, p.limit)
	}
	return int64(p.size)
}

// Smaller reports whether a failed page should be retried with fewer messages. If so, it also lowers
// the size limit for all later pages.
func (p *Pages) Smaller(err error) bool {
	if !tooLarge(err) || p.size <= 1 {
		return false
	}
	p.limit = p.size / 4
	return true
}

// Saw records the size of a fetched message.
func (p *Pages) Saw(bytes int) { p.largest = max(p.largest, bytes) }

// Entries iterates over a stream from start to end, given in XRANGE syntax. It stops after an error.
func Entries(ctx context.Context, client redis.UniversalClient, stream, start, end string) iter.Seq2[redis.XMessage, error] {
	return func(yield func(redis.XMessage, error) bool) {
		pages := &Pages{}
		for {
			size := pages.Next()
			entries, err := client.XRangeN(ctx, stream, start, end, size).Result()
			if pages.Smaller(err) {
				continue
			}
			if err != nil {
				yield(redis.XMessage{}, err)
				return
			}
			for _, entry := range entries {
				if !yield(entry, nil) {
					return
				}
				pages.Saw(sizeOf(entry))
				start = "(" + entry.ID
			}
			if int64(len(entries)) < size {
				return
			}
		}
	}
}

// sizeOf returns the total length of an entry's fields and values.
func sizeOf(entry redis.XMessage) int {
	size := 0
	for field, value := range entry.Values {
		text, _ := value.(string) // stream values are always strings
		size += len(field) + len(text)
	}
	return size
}
