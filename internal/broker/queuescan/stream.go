package queuescan

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sort"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/egress"
)

// errNoStream reports a missing stream. Symfony creates a failure stream only at the first failure.
var errNoStream = errors.New("the stream does not exist")

// scanStream reads a stream and its delayed messages. Symfony writes the next copy of a retried
// message before it removes the old one, so a message that moves is seen at least once. The end of
// the stream is read again for delayed messages that became due during the scan.
func scanStream(ctx context.Context, target Target, details bool, visit func(Message) error) (queuesource.Source, error) {
	client, err := newRedis(target)
	if err != nil {
		return queuesource.Source{}, err
	}
	defer func() { _ = client.Close() }() // nothing was written
	replica, err := isReplica(ctx, client)
	if err != nil {
		return queuesource.Source{}, err
	}

	stream, delayed := target.streamKeys()
	source := queuesource.Stream(stream, target.keyspace())
	visitEntry := func(row, entry string) error {
		m := Message{Source: source, Queue: target.Transport, Transport: target.Transport, Row: row, Created: entryTime(row)}
		readEntry(entry).fill(&m, details)
		return visit(m)
	}
	next, err := scanEntries(ctx, client, stream, "-", visitEntry)
	if err == nil {
		err = scanDelayed(ctx, client, delayed, func(member string, _ time.Time) error { return visitEntry("(delayed)", member) })
	}
	if err == nil {
		_, err = scanEntries(ctx, client, stream, next, visitEntry)
	}
	if replica {
		return source, explainf("%s is a replica and may lack messages: point the URL at its master", target.Server())
	}
	// Symfony's default stream is usually the work queue. It exists, so its scan would look complete,
	// and permit deleting the records of the failed messages.
	if err == nil && target.Role != WorkQueue && target.assumesDefaultStream() {
		return source, explainf("the DSN selects Symfony's default stream %s, which is usually the work queue: "+
			"set queue.name to the name of the transport's stream", stream)
	}
	if err == nil && next == "-" {
		// No entry was found, but XRANGE also returns nothing for a misspelled stream name. XINFO
		// GROUPS tells the two cases apart, because it fails for a missing key.
		if err = client.XInfoGroups(ctx, stream).Err(); redis.HasErrorPrefix(err, "no such key") {
			err = errNoStream
		}
	}
	return source, err
}

type entryVisitor func(row, entry string) error

// scanEntries reads from start to the end of the stream, and returns where to continue.
func scanEntries(ctx context.Context, client redis.UniversalClient, stream, start string, visit entryVisitor) (string, error) {
	pages := &pager{}
	for {
		page := pages.next()
		entries, err := client.XRangeN(ctx, stream, start, "+", page).Result()
		if pages.shrink(err) {
			continue
		}
		if pages.skip(err) {
			if id := findOversized(ctx, client, stream, start); id != "" {
				entries = []redis.XMessage{{ID: id}}
				err = nil
			}
		}
		if err != nil {
			return "", err
		}
		for _, entry := range entries {
			message, _ := entry.Values["message"].(string) // an entry without it is unreadable
			if err = visit(entry.ID, message); err != nil {
				return "", err
			}
			pages.largest = max(pages.largest, len(message))
			start = "(" + entry.ID
		}
		if int64(len(entries)) < page {
			return start, nil
		}
	}
}

// Upper bounds for the two parts of an entry id: Unix milliseconds and a sequence number.
const (
	maxEntryTime     = 1 << 43
	maxEntrySequence = 10_000
)

// findOversized returns the id of the first entry from start on, which is too large to read, or "" if
// the search fails. Redis has no read-only command that returns an id without its entry, so the
// function searches for the shortest range whose reply is too large.
func findOversized(ctx context.Context, client redis.UniversalClient, stream, start string) string {
	failed := false
	includes := func(end string) bool {
		if failed {
			return true
		}
		entries, err := client.XRangeN(ctx, stream, start, end, 1).Result()
		otherError := err != nil && !isOversized(err)
		failed = len(entries) > 0 || otherError
		return failed || err != nil
	}
	millis := sort.Search(maxEntryTime, func(millis int) bool { return includes(strconv.Itoa(millis)) })
	for sequence := range maxEntrySequence {
		if id := fmt.Sprintf("%d-%d", millis, sequence); includes(id) {
			if failed || id == "0-0" { // No entry can have the id 0-0.
				break
			}
			return id
		}
	}
	return ""
}

// scanDelayed pages through the sorted set of delayed messages from its end. Workers remove due
// messages from the front, which would shift offsets counted from there and skip messages. The due
// time is zero for a message that is too large to read.
func scanDelayed(
	ctx context.Context, client redis.UniversalClient, key string, visit func(member string, due time.Time) error,
) error {
	pages := &pager{}
	for start := int64(0); ; {
		page := pages.next()
		members, err := client.ZRevRangeWithScores(ctx, key, start, start+page-1).Result()
		if pages.shrink(err) {
			continue
		}
		if pages.skip(err) {
			members = []redis.Z{{}}
			err = nil
		}
		if err != nil {
			return err
		}
		for _, scored := range members {
			member, _ := scored.Member.(string)
			var due time.Time
			if scored.Score > 0 { // Symfony's score is in Unix milliseconds.
				due = time.UnixMilli(int64(min(scored.Score, maxEntryTime)))
			}
			if err = visit(member, due); err != nil {
				return err
			}
			pages.largest = max(pages.largest, len(member))
		}
		if int64(len(members)) < page {
			return nil
		}
		start += page
	}
}

// readEntry is read for Symfony's field "message": headers and body as JSON, which PHP's
// Redis extension may have serialized again.
func readEntry(entry string) *reading {
	raw := []byte(entry)
	if text, ok := (&phpParser{rest: raw}).str(); ok {
		raw = text
	}
	var message struct {
		Body    string          `json:"body"`
		Headers json.RawMessage `json:"headers"`
	}
	if json.Unmarshal(raw, &message) != nil {
		return &reading{}
	}
	return read(message.Headers, []byte(message.Body))
}

const (
	// maxPageSize limits the messages per command. Redis blocks other clients while a command runs.
	maxPageSize = 1000
	// pageBytes is the target size of a page, which is held in memory as a whole.
	pageBytes = 1 << 20
	// maxSkipped limits the oversized messages that one pass skips. Each costs the server several copies.
	maxSkipped = 100
)

// pager chooses how many messages to fetch per command. It starts with one and grows while a page of
// the largest message so far would fit in pageBytes.
type pager struct{ size, largest, limit, skipped int }

func (p *pager) next() int64 {
	p.size = max(min(4*p.size, cmp.Or(p.limit, maxPageSize), pageBytes/max(p.largest, 1)), 1)
	return int64(p.size)
}

// shrink reports whether a failed page should be retried, and if so makes all later pages smaller.
func (p *pager) shrink(err error) bool {
	if !isOversized(err) || p.size <= 1 {
		return false
	}
	p.limit = max(p.size/4, 1)
	return true
}

// skip reports whether a page that cannot shrink should count as one unreadable message.
func (p *pager) skip(err error) bool {
	if !isOversized(err) {
		return false
	}
	p.skipped++
	return p.skipped <= maxSkipped
}

func isOversized(err error) bool {
	var response *egress.ResponseError
	return errors.As(err, &response)
}
