package queuescan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Outbox describes the messages that an outbox's relay should already have published.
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
}

// ReadOutboxes returns the outboxes, most overdue first. It omits an outbox that it cannot read or
// identify. It returns no error, because Scan reports every problem that matters for renewal.
func ReadOutboxes(ctx context.Context, targets []OutboxTarget) []Outbox {
	var outboxes []Outbox
	for _, target := range targets {
		readOutbox := readTableOutbox
		if target.Type == redelivery.Redis {
			readOutbox = readStreamOutbox
		}
		if outbox, known := readOutbox(ctx, target); known {
			outbox.Transport = target.Transport
			outboxes = append(outboxes, outbox)
		}
	}
	slices.SortStableFunc(outboxes, func(a, b Outbox) int { return cmp.Compare(b.OverdueSeconds, a.OverdueSeconds) })
	return outboxes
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

func readTableOutbox(ctx context.Context, target OutboxTarget) (outbox Outbox, known bool) {
	pool, err := target.open(ctx)
	if err != nil {
		return Outbox{}, false
	}
	defer pool.Close()
	var readable bool
	var rows int64
	err = postgres.Limits{StatementTimeout: Timeout}.Read(ctx, pool, func(tx pgx.Tx) error {
		table, txErr := lockTable(ctx, tx, target.Target)
		if txErr != nil {
			return txErr
		}
		if txErr = tx.QueryRow(ctx, selectCanReadOutbox, table).Scan(&readable); txErr != nil || !readable {
			return txErr
		}
		query := fmt.Sprintf(selectOutbox, table)
		return tx.QueryRow(ctx, query, target.queueNames()).Scan(&rows, &outbox.Waiting, &outbox.OverdueSeconds)
	})
	// A guessed name that matches no row may be wrong, so it does not show that the outbox is empty.
	identified := target.namesQueue() || rows > 0
	return outbox, err == nil && readable && identified
}

// queueNames returns the values of queue_name that count as the outbox's.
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

func readStreamOutbox(ctx context.Context, target OutboxTarget) (outbox Outbox, known bool) {
	if target.assumesDefaultStream() {
		return Outbox{}, false
	}
	client, err := newRedis(target.Target)
	if err != nil {
		return Outbox{}, false
	}
	defer func() { _ = client.Close() }() // nothing was written
	if replica, roleErr := isReplica(ctx, client); replica || roleErr != nil {
		return Outbox{}, false
	}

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
	group, found := relayGroup(groups, target.option("group", "symfony"))
	if err != nil || !found {
		return Outbox{}, false
	}
	if group.Pending > 0 {
		pending, pendingErr := client.XPending(ctx, stream, group.Name).Result()
		if pendingErr != nil {
			return Outbox{}, false
		}
		add(pending.Count, entryTime(pending.Lower))
	}
	_, err = scanEntries(ctx, client, stream, "("+group.LastDeliveredID, func(id, _ string) error {
		add(1, entryTime(id))
		return nil
	})
	if err != nil {
		return Outbox{}, false
	}
	err = scanDelayed(ctx, client, delayed, func(_ string, due time.Time) error {
		add(1, due)
		return nil
	})
	return outbox, err == nil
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
