package queuescan

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/postgres"
)

// scanStream reads a stream and its delayed messages. Symfony writes the next copy of a retried
// message before it removes the old one, so a message that moves is seen at least once. The end of
// the stream is read again for delayed messages that became due during the scan.
func scanStream(ctx context.Context, target probe.Target, visit func(Message) error) (source string, err error) {
	client, err := probe.NewRedis(target)
	if err != nil {
		return "", err
	}
	defer func() { _ = client.Close() }() // nothing was written
	replica, err := probe.IsReplica(ctx, client)
	if err != nil {
		return "", err
	}
	if replica {
		return "", &probe.Failure{
			Reason:  postgres.ReasonReadOnly,
			Message: target.Broker() + " is a replica and may lack messages: point the URL at its master",
		}
	}

	stream, delayed, _ := target.StreamKeys()
	source = "stream " + stream + " at " + target.Broker()
	visitEntry := func(row, entry string) error {
		m := Message{Source: source, Queue: target.Transport, Row: row, Created: entryTime(row)}
		m.IDs, m.Unreadable = identifyEntry(entry)
		return visit(m)
	}
	next, err := scanEntries(ctx, client, stream, "-", visitEntry)
	if err == nil {
		err = scanDelayed(ctx, client, delayed, visitEntry)
	}
	if err == nil {
		_, err = scanEntries(ctx, client, stream, next, visitEntry)
	}
	if err == nil && next == "-" {
		// A wrong name must not read as an empty stream. This command fails for a missing key.
		err = client.XInfoGroups(ctx, stream).Err()
	}
	return source, err
}

type entryVisitor func(row, entry string) error

// scanEntries reads from start to the end of the stream, and returns where to continue.
func scanEntries(ctx context.Context, client redis.UniversalClient, stream, start string, visit entryVisitor) (string, error) {
	for entry, err := range probe.Entries(ctx, client, stream, start, "+") {
		if err != nil {
			return "", err
		}
		message, _ := entry.Values["message"].(string) // an entry without it is unreadable
		if err = visit(entry.ID, message); err != nil {
			return "", err
		}
		start = "(" + entry.ID
	}
	return start, nil
}

// scanDelayed reads the sorted set from its end. Due messages leave at the front, so the unread
// ones keep their ranks.
func scanDelayed(ctx context.Context, client redis.UniversalClient, key string, visit entryVisitor) error {
	pages := &probe.Pages{}
	for start := int64(0); ; {
		page := pages.Next()
		members, err := client.ZRevRange(ctx, key, start, start+page-1).Result()
		if pages.Smaller(err) {
			continue
		}
		if err != nil {
			return err
		}
		for _, member := range members {
			if err = visit("(delayed)", member); err != nil {
				return err
			}
			pages.Saw(len(member))
		}
		if int64(len(members)) < page {
			return nil
		}
		start += page
	}
}

// entryTime returns the time in the id of a stream entry, or the zero time.
func entryTime(id string) time.Time {
	digits, _, _ := strings.Cut(id, "-")
	milliseconds, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(milliseconds)
}

// identifyEntry is Identify for Symfony's field "message": headers and body as JSON, which PHP's
// Redis extension may have serialized again.
func identifyEntry(entry string) (ids []string, unreadable bool) {
	raw := []byte(entry)
	if text, ok := (&phpParser{rest: raw}).str(); ok {
		raw = text
	}
	var message struct {
		Body    string          `json:"body"`
		Headers json.RawMessage `json:"headers"`
	}
	if json.Unmarshal(raw, &message) != nil {
		return nil, true
	}
	return Identify(message.Headers, []byte(message.Body))
}
