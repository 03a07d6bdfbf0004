package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/dbschema"
)

// DefaultInbox describes the inbox table that the operator creates by default.
var DefaultInbox = dbschema.Contract{
	Schema: "public", Table: "messenger_inbox",
}

const (
	// defaultRetention is the default of Symfony's inbox.retention.
	defaultRetention = 7 * 24 * time.Hour
	// uniqueViolation is the SQLSTATE of a duplicate key.
	uniqueViolation = "23505"
)

// now returns the time that Symfony writes: the worker's clock in UTC, in whole seconds.
func now() time.Time { return time.Now().UTC().Truncate(time.Second) }

// record inserts an inbox record in a savepoint and reports whether the message is new. It blocks
// while another transaction holds an uncommitted record of the same message.
func record(ctx context.Context, tx pgx.Tx, transport, messageID string) (bool, error) {
	err := pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error {
		_, err := savepoint.Exec(ctx,
			`INSERT INTO messenger_inbox (consumer, message_id, handled_at) VALUES ($1, $2, $3)`,
			transport, messageID, now())
		return err
	})
	var pgErr *pgconn.PgError
	if errors.As(err, &pgErr) && pgErr.Code == uniqueViolation {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("record message %s of transport %s in the inbox: %w", messageID, transport, err)
	}
	return true, nil
}

// collectGarbage deletes the transport's records that are older than the retention.
func collectGarbage(ctx context.Context, tx pgx.Tx, transport string, retention time.Duration) error {
	_, err := tx.Exec(ctx, `DELETE FROM messenger_inbox WHERE consumer = $1 AND handled_at < $2`,
		transport, now().Add(-retention))
	if err != nil {
		return fmt.Errorf("delete expired records of transport %s: %w", transport, err)
	}
	return nil
}

// forget deletes a record in the transaction that inserted it.
func forget(ctx context.Context, tx pgx.Tx, transport, messageID string) error {
	_, err := tx.Exec(ctx, `DELETE FROM messenger_inbox WHERE consumer = $1 AND message_id = $2`, transport, messageID)
	if err != nil {
		return fmt.Errorf("forget message %s of transport %s: %w", messageID, transport, err)
	}
	return nil
}
