package queuescan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Outbox describes the messages that are due and not yet published.
type Outbox struct {
	// Transport is the name of the outbox.
	Transport string `json:"transport"`
	// Waiting counts the messages that are due, including those that a relay took and did not acknowledge.
	Waiting int64 `json:"waiting"`
	// OverdueSeconds is how long the oldest of these messages had been due when it was read.
	OverdueSeconds int64 `json:"overdueSeconds"`
}

// OutboxTarget locates an outbox.
type OutboxTarget struct {
	Target
	// SharesTable reports that another transport may use the same Doctrine table.
	SharesTable bool
	// DeclaredQueues are the values of queue_name that are assumed to belong to a transport.
	DeclaredQueues []string
}

// errProbablyEmpty means that an outbox has no known place, and that no message is likely to be its own.
var errProbablyEmpty = errors.New("the outbox is probably empty")

// ReadOutboxes returns the outboxes, most overdue first, and a sentence about each one that it cannot
// measure. These are not errors, because Scan reports every problem that matters for renewal.
func ReadOutboxes(ctx context.Context, targets []OutboxTarget) (outboxes []Outbox, unmeasured []string) {
	for _, target := range targets {
		readOutbox := readTableOutbox
		if target.Type == redelivery.Redis {
			readOutbox = readStreamOutbox
		}
		switch outbox, err := readOutbox(ctx, target); {
		case err == nil:
			outbox.Transport = target.Transport
			outboxes = append(outboxes, outbox)
		case !errors.Is(err, errProbablyEmpty):
			cause := explain(target.Target, err)
			unmeasured = append(unmeasured, fmt.Sprintf("Outbox %q is not measured: %s", target.Transport, cause))
		}
	}
	slices.SortStableFunc(outboxes, func(a, b Outbox) int { return cmp.Compare(b.OverdueSeconds, a.OverdueSeconds) })
	return outboxes, unmeasured
}

// selectCanReadOutbox lets a run skip selectOutbox, whose failure would appear in the server's log.
const selectCanReadOutbox = `
SELECT count(*) = 2 FROM pg_catalog.pg_attribute
WHERE attrelid = $1::text::regclass AND attname IN ('queue_name', 'available_at')
  AND has_column_privilege(attrelid, attnum, 'SELECT')`

// selectOutbox counts all rows and the due rows of the queues $1. Symfony writes available_at in UTC,
// and its epoch does not depend on the session's time zone.
const selectOutbox = `
SELECT count(*), count(*) FILTER (WHERE overdue >= 0), floor(greatest(max(overdue), 0))::bigint
FROM (
    SELECT extract(epoch FROM now()) - greatest(extract(epoch FROM available_at), 0) AS overdue
    FROM %s WHERE queue_name = ANY ($1::text[]) AND available_at IS NOT NULL
) AS messages`

// selectHasOtherQueue finds a row that is neither in the queues $1 nor in Symfony's default queue.
const selectHasOtherQueue = `SELECT EXISTS (SELECT FROM %s WHERE queue_name <> ALL ($1::text[] || 'default'::text))`

func readTableOutbox(ctx context.Context, target OutboxTarget) (Outbox, error) {
	pool, err := target.open(ctx)
	if err != nil {
		return Outbox{}, err
	}
	defer pool.Close()
	var outbox Outbox
	var readable, identified, hasUndeclaredQueue bool
	err = postgres.Limits{StatementTimeout: Timeout}.Read(ctx, pool, func(tx pgx.Tx) error {
		table, txErr := lockTable(ctx, tx, target.Target)
		if txErr != nil {
			return txErr
		}
		if txErr = tx.QueryRow(ctx, selectCanReadOutbox, table).Scan(&readable); txErr != nil || !readable {
			return txErr
		}
		var rows int64
		query := fmt.Sprintf(selectOutbox, table)
		txErr = tx.QueryRow(ctx, query, target.queueNames()).Scan(&rows, &outbox.Waiting, &outbox.OverdueSeconds)
		// A guessed name that matches no row may be wrong, so it does not show that the outbox is empty.
		identified = target.namesQueue() || rows > 0
		if txErr != nil || identified {
			return txErr
		}
		declared := slices.Concat(target.queueNames(), target.DeclaredQueues)
		return tx.QueryRow(ctx, fmt.Sprintf(selectHasOtherQueue, table), declared).Scan(&hasUndeclaredQueue)
	})
	table, _ := target.doctrineTable()
	switch {
	case err != nil:
		return Outbox{}, err
	case !readable:
		return Outbox{}, explainf("available_at of %s cannot be read: check that the column exists, and GRANT SELECT on it",
			table.Sanitize())
	case identified:
		return outbox, nil
	case hasUndeclaredQueue:
		return Outbox{}, explainf("its rows in %s cannot be told from the others: set queue.name to its queue_name",
			table.Sanitize())
	default:
		return Outbox{}, errProbablyEmpty
	}
}

// queueNames returns the values of queue_name that count as the outbox's. Without a stated name, it
// guesses the transport's name, and also Symfony's default if no other transport uses the table.
func (t OutboxTarget) queueNames() []string {
	_, name := t.doctrineTable()
	switch {
	case t.namesQueue():
		return []string{name}
	case t.SharesTable: // Symfony's default queue is then probably a work queue.
		return []string{t.Transport}
	default:
		return []string{t.Transport, name}
	}
}

func readStreamOutbox(ctx context.Context, target OutboxTarget) (Outbox, error) {
	if target.assumesDefaultStream() {
		return Outbox{}, explainf("the stream %s is usually the work queue: set queue.name", defaultStream)
	}
	client, err := newRedis(target.Target)
	if err != nil {
		return Outbox{}, err
	}
	defer func() { _ = client.Close() }() // nothing was written
	replica, err := isReplica(ctx, client)
	if err != nil {
		return Outbox{}, err
	}
	if replica {
		return Outbox{}, explainf("%s is a replica: point the URL at its master", target.Server())
	}

	var outbox Outbox
	now := time.Now()
	add := func(messages int64, due time.Time) {
		if due.IsZero() || due.After(now) {
			return
		}
		outbox.Waiting += messages
		outbox.OverdueSeconds = max(outbox.OverdueSeconds, int64(now.Sub(due).Seconds()))
	}

	// With delete_after_ack=false, published entries stay in the stream. Only the group tells them apart.
	stream, delayed := target.streamKeys()
	groups, err := client.XInfoGroups(ctx, stream).Result()
	if redis.HasErrorPrefix(err, "no such key") {
		return Outbox{}, errProbablyEmpty // Scan reports the missing stream.
	}
	if err != nil {
		return Outbox{}, err
	}
	groupName := target.option("group", "symfony")
	group, found := relayGroup(groups, groupName)
	if !found {
		return Outbox{}, explainf("the stream %s has several groups, and none is named %s: name the relay's group in the DSN",
			stream, groupName)
	}
	if group.Pending > 0 {
		pending, pendingErr := client.XPending(ctx, stream, group.Name).Result()
		if pendingErr != nil {
			return Outbox{}, pendingErr
		}
		add(pending.Count, entryTime(pending.Lower))
	}
	_, err = scanEntries(ctx, client, stream, "("+group.LastDeliveredID, func(id, _ string) error {
		add(1, entryTime(id))
		return nil
	})
	if err != nil {
		return Outbox{}, err
	}
	err = scanDelayed(ctx, client, delayed, func(_ string, due time.Time) error {
		add(1, due)
		return nil
	})
	return outbox, err
}

// relayGroup returns the consumer group of an outbox's relay. The application can name the group
// outside of the DSN, so a stream's only group is accepted under any name.
func relayGroup(groups []redis.XInfoGroup, name string) (group redis.XInfoGroup, found bool) {
	switch len(groups) {
	case 0: // No relay has ever started.
		return redis.XInfoGroup{LastDeliveredID: "0-0"}, true
	case 1:
		return groups[0], true
	}
	index := slices.IndexFunc(groups, func(g redis.XInfoGroup) bool { return g.Name == name })
	if index < 0 {
		return redis.XInfoGroup{}, false
	}
	return groups[index], true
}
