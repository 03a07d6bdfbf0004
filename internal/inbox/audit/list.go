package audit

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/display"
)

// failureName matches the usual names of failure queues and their tables.
var failureName = regexp.MustCompile(`(?i)fail|dead([^l]|letter|$)|dlq|error`)

// Entry describes one failed message. It has no payload, and all its text is printable.
type Entry struct {
	// Row is the id that messenger:failed:retry takes.
	Row    string `json:"row"`
	Source string `json:"source"`
	Queue  string `json:"queue"`
	Class  string `json:"class,omitempty"`
	// Queued is when the message last entered the queue, or zero if that is unknown.
	Queued    time.Time `json:"queued,omitzero"`
	MessageID string    `json:"messageId,omitempty"`
	// FailedIn is the transport of the latest failure stamp.
	FailedIn string `json:"failedIn,omitempty"`
	Finding
}

// isFailed reports whether a message belongs in the list. A message without a readable failure stamp
// can be recognized only by its queue.
func (a *auditor) isFailed(m queuescan.Message) bool {
	if m.FailedIn != "" {
		return true
	}
	table := m.Source.Name[strings.IndexByte(m.Source.Name, '.')+1:] // without the schema
	namedLikeFailureQueue := failureName.MatchString(m.Queue) || failureName.MatchString(table)
	return slices.Contains(a.options.FailureQueues, m.Queue) || namedLikeFailureQueue
}

// list reports the pending messages that have failed.
func (a *auditor) list(found records, oldest []Transport, scanned scans) error {
	now := a.now()
	for _, m := range a.pending {
		entry := Entry{
			Row: display.Printable(m.Row), Source: display.Printable(m.Source.String()), Queue: display.Printable(m.Queue),
			Class: display.Printable(m.Class), MessageID: display.Printable(m.ID), FailedIn: display.Printable(m.FailedIn),
			Finding: a.finding(m, found, oldest, scanned),
		}
		if year := m.Created.Year(); year > 1 && year < 9999 { // JSON cannot encode every year.
			entry.Queued = m.Created.UTC()
		}
		if err := a.options.List(entry, now); err != nil {
			return err
		}
	}
	return nil
}

// finding gathers the evidence for a message and evaluates it.
func (a *auditor) finding(m queuescan.Message, found records, oldest []Transport, scanned scans) Finding {
	e := evidence{
		now: a.now(), retention: a.options.Retention, record: found[m.ID][m.FailedIn],
		disabled:     slices.Contains(a.options.WithoutInbox, m.FailedIn),
		batched:      slices.Contains(a.options.Batched, m.FailedIn),
		scannedSince: scanned.since(m.Source),
	}
	if i := slices.IndexFunc(oldest, func(t Transport) bool { return t.Name == m.FailedIn }); i >= 0 {
		e.oldest = oldest[i].OldestRecord
	}
	return evaluate(m, e)
}
