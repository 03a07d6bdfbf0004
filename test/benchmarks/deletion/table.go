package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/symfony"
)

const (
	// retention is the default of Symfony's inbox.retention.
	retention = 7 * 24 * time.Hour
	// measured is the database of the current measurement.
	measured = "measured"
)

var transports = []string{"orders", "billing", "mails", "search"}

// fillSQL spreads $1 records over 14 days, in time order, alternating between the transports $2. The
// ids ascend, like UUIDv7.
const fillSQL = `
	INSERT INTO messenger_inbox
	SELECT ($2::text[])[1 + n % cardinality($2::text[])], lpad(n::text, 12, '0') || left(md5(n::text), 24),
		now() AT TIME ZONE 'UTC' - interval '14 days' + interval '14 days' * n / $1::bigint
	FROM generate_series(0, $1::bigint - 1) n`

// template returns a database with a filled table, which it creates on first use.
func (b *benchmark) template(ctx context.Context, transportCount int) (string, error) {
	if name, found := b.templates[transportCount]; found {
		return name, nil
	}
	name := fmt.Sprintf("transports_%d", transportCount)
	if err := b.server.CreateDatabase(ctx, name); err != nil {
		return "", err
	}
	if err := b.exec(ctx, name, symfony.InboxTable); err != nil {
		return "", err
	}
	if err := b.server.Exec(ctx, name, fillSQL, b.records, transports[:transportCount]); err != nil {
		return "", err
	}
	b.templates[transportCount] = name
	return name, b.exec(ctx, name, symfony.InboxIndex, "VACUUM (ANALYZE) messenger_inbox")
}

// freshTable replaces the measured database with a cached, checkpointed copy of a template.
func (b *benchmark) freshTable(ctx context.Context, transportCount int) (*pgx.Conn, error) {
	template, err := b.template(ctx, transportCount)
	if err != nil {
		return nil, err
	}
	if err = b.server.DropDatabase(ctx, measured); err != nil {
		return nil, err
	}
	if err = b.server.CreateDatabase(ctx, measured, "TEMPLATE "+template, "STRATEGY file_copy"); err != nil {
		return nil, err
	}
	if err = b.exec(ctx, measured, "SELECT count(*) FROM messenger_inbox", "CHECKPOINT"); err != nil {
		return nil, err
	}
	return b.connect(ctx, measured)
}

func (b *benchmark) exec(ctx context.Context, database string, statements ...string) error {
	for _, statement := range statements {
		if err := b.server.Exec(ctx, database, statement); err != nil {
			return err
		}
	}
	return nil
}

func (b *benchmark) connect(ctx context.Context, database string) (*pgx.Conn, error) {
	config, err := connect.Parse(b.server.URL(database))
	if err != nil {
		return nil, err
	}
	return config.Connect(ctx, postgres.Limits{StatementTimeout: time.Hour, LockTimeout: time.Hour})
}

func disconnect(ctx context.Context, conn *pgx.Conn) {
	_ = conn.Close(context.WithoutCancel(ctx)) // The server is disposable.
}

// ago returns the value of handled_at for a record of the given age.
func ago(age time.Duration) time.Time { return time.Now().UTC().Add(-age).Truncate(time.Second) }

func pruneOptions(transportCount int, limit time.Duration) pruner.Options {
	return pruner.Options{
		Contract:    consumer.DefaultInbox,
		Transports:  transports[:transportCount],
		Retention:   retention,
		MaxDuration: limit,
	}
}

// prune returns the number of deleted records. A refusal is an error.
func prune(ctx context.Context, conn *pgx.Conn, options pruner.Options) (int64, error) {
	report, err := pruner.Prune(ctx, conn, options, nil)
	if report.Result == pruner.ResultRefused {
		return 0, fmt.Errorf("pruning was refused: %s", report.Message)
	}
	return report.RowsDeleted, err
}
