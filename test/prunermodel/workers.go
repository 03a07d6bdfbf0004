package prunermodel

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// workerLog lists the records that workers inserted or renewed during a run. The outcome is
// uncertain if their connection was lost.
type workerLog struct {
	inserted, renewed, uncertain map[key]bool
}

// runWorkers inserts and renews records until ctx ends or the connection is lost.
func runWorkers(ctx context.Context, url string, t table, before records, d random) (workerLog, error) {
	l := workerLog{inserted: map[key]bool{}, renewed: map[key]bool{}, uncertain: map[key]bool{}}
	background := context.WithoutCancel(ctx) // never abandon a statement
	conn, err := pgx.Connect(background, url)
	if err != nil {
		return l, nil // PostgreSQL is being restarted
	}
	defer func() { _ = conn.Close(background) }() // it may be lost
	keys := make([]key, 0, len(before))
	for k := range before.withoutLeases() {
		keys = append(keys, k)
	}
	for ctx.Err() == nil && err == nil {
		if d.chance(50) && len(keys) > 0 {
			some := make([]key, d.between(1, 10))
			for n := range some {
				some[n] = keys[d.IntN(len(keys))]
			}
			err = l.renew(background, conn, t, some, d.within(10*time.Millisecond))
		} else {
			err = l.insert(background, conn, t, d)
		}
		time.Sleep(d.within(3 * time.Millisecond))
	}
	if conn.IsClosed() {
		err = nil
	}
	return l, err
}

func (l *workerLog) insert(ctx context.Context, conn *pgx.Conn, t table, d random) error {
	k := key{transport: pick(d, transports...), id: randomID(d, t)}
	err := conn.QueryRow(ctx,
		t.sql(`INSERT INTO {table} ("consumer", "message_id", "handled_at") `+
			`VALUES ($1, $2, clock_timestamp() AT TIME ZONE 'UTC') RETURNING "message_id"::text`),
		k.transport, k.id).Scan(&k.id)
	if err != nil {
		l.uncertain[k] = true
		return err
	}
	l.inserted[k] = true
	return nil
}

// renew updates the records' time in a slow transaction, so that the pruner runs into its locks.
func (l *workerLog) renew(ctx context.Context, conn *pgx.Conn, t table, some []key, work time.Duration) error {
	var found []key
	err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		for _, k := range some {
			tag, err := tx.Exec(ctx,
				t.sql(`UPDATE {table} SET "handled_at" = clock_timestamp() AT TIME ZONE 'UTC' WHERE "consumer" IS NOT DISTINCT `+
					`FROM $1 AND "message_id"::text IS NOT DISTINCT FROM $2`),
				optional(k.transport, k.noTransport), optional(k.id, k.noID))
			if err != nil {
				return err
			}
			if tag.RowsAffected() > 0 {
				found = append(found, k)
			}
		}
		time.Sleep(work)
		return nil
	})
	var refused interface{ SQLState() string }
	switch {
	case err == nil:
		for _, k := range found {
			l.renewed[k] = true
		}
	case !conn.IsClosed() && errors.As(err, &refused):
		return nil // a deadlock with the pruner: nothing was done
	default:
		for _, k := range some {
			l.uncertain[k] = true
		}
	}
	return err
}
