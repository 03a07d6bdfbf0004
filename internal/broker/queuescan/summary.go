package queuescan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuesource"
)

// maxQueues limits the queues that a Summary distinguishes.
const maxQueues = 1000

// Queue describes the messages of one queue.
type Queue struct {
	// Source and Name are Message.Source and Message.Queue. Name is empty if the table or stream has
	// no messages.
	Source queuesource.Source `json:"source"`
	Name   string             `json:"queue,omitempty"`
	// Messages is the number of messages.
	Messages int64 `json:"messages"`
	// WithoutID is the number of those messages that are known to have no id.
	WithoutID int64 `json:"withoutID,omitempty"`
	// Oldest is the earliest Message.Created, or zero if none is known.
	Oldest time.Time `json:"oldestMessage,omitzero"`
}

// Summary counts messages by queue. The zero value is ready for use.
type Summary struct {
	queues map[queueKey]Queue
}

type queueKey struct {
	source queuesource.Source
	name   string
}

// Add counts a message. Beyond 1000 queues, it is counted under the name "(other)".
func (s *Summary) Add(m Message) {
	if s.queues == nil {
		s.queues = map[queueKey]Queue{}
	}
	key := queueKey{source: m.Source, name: m.Queue}
	q, found := s.queues[key]
	if !found && len(s.queues) >= maxQueues {
		key.name = "(other)"
		q = s.queues[key]
	}
	q.Source = key.source
	q.Name = key.name
	q.Messages++
	if len(m.IDs) == 0 && !m.Unreadable {
		q.WithoutID++
	}
	// Ignore the zero time, and years that time.Time may fail to encode as JSON.
	encodable := m.Created.Year() > 1 && m.Created.Year() < 9999
	isOldest := q.Oldest.IsZero() || m.Created.Before(q.Oldest)
	if encodable && isOldest {
		q.Oldest = m.Created.UTC().Truncate(time.Second)
	}
	s.queues[key] = q
}

// Queues returns the queues, oldest message first, followed by the sources that had no message.
func (s *Summary) Queues(sources []queuesource.Source) []Queue {
	queues := slices.SortedFunc(maps.Values(s.queues), func(a, b Queue) int {
		return cmp.Or(a.Oldest.Compare(b.Oldest), a.Source.Compare(b.Source), cmp.Compare(a.Name, b.Name))
	})
	for _, source := range sources {
		if !slices.ContainsFunc(queues, func(q Queue) bool { return q.Source == source }) {
			queues = append(queues, Queue{Source: source})
		}
	}
	return queues
}
