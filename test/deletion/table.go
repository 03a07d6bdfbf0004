package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

// templates are databases with a table each, of which every measurement gets a copy.
type templates struct {
	server  *pgtest.Server
	records int
}

const (
	plain       = "plain"
	partitioned = "partitioned"
	// table is the inbox in each database.
	table = "messenger_inbox"
	// retention of the proofs, and half of the time over which they are spread.
	retentionDays = 7
)

// startServer runs PostgreSQL as durable as in production: otherwise the numbers would flatter the way that
// writes more. Like a server that has worked for a while, it has files of the log to use again: to make new
// ones would hold up everybody.
func startServer(ctx context.Context) (*pgtest.Server, error) {
	return pgtest.Start(ctx, pgtest.Options{Settings: map[string]string{
		"fsync": "on", "full_page_writes": "on", "shared_buffers": "2GB", "max_wal_size": "8GB", "min_wal_size": "2GB", "autovacuum": "off",
	}})
}

// fill has the records in the order of time, as an application writes them, with ids like UUIDv7.
const fill = `INSERT INTO %s SELECT 'orders', to_char(n, 'FM000000000000') || left(md5(n::text), 20),
	now() - interval '14 days' + interval '14 days' * n / $1::bigint FROM generate_series(0, $1::bigint - 1) n`

// make makes those that the ways need.
func (t templates) make(ctx context.Context, chosen []way) error {
	days := []string{fmt.Sprintf("CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp(0) NOT NULL) PARTITION BY RANGE (handled_at)", table)}
	for n := range 2*retentionDays + 2 {
		// PostgreSQL wants constants here, so the day is computed first.
		days = append(days, fmt.Sprintf("DO $$ BEGIN EXECUTE format('CREATE TABLE day_%d PARTITION OF %s FOR VALUES FROM (%%L) TO (%%L)', current_date - %d, current_date - %d); END $$",
			n, table, 2*retentionDays-n, 2*retentionDays-n-1))
	}
	for name, statements := range map[string][]string{
		plain:       {fmt.Sprintf("CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp(0) NOT NULL)", table)},
		partitioned: days,
	} {
		if !slices.ContainsFunc(chosen, func(w way) bool { return w.template == name }) {
			continue
		}
		if err := t.server.CreateDatabase(ctx, name); err != nil {
			return err
		}
		key := "consumer, message_id"
		if name == partitioned {
			key += ", handled_at" // a key of a partitioned table has the columns that it is partitioned by
		}
		if err := t.prepare(ctx, name, key, statements); err != nil {
			return fmt.Errorf("make the template %s: %w", name, err)
		}
	}
	return nil
}

func (t templates) prepare(ctx context.Context, name, key string, statements []string) (err error) {
	conn, err := pgx.Connect(ctx, t.server.URL(name))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close(context.WithoutCancel(ctx))) }()
	for _, statement := range statements {
		if _, err = conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	if _, err = conn.Exec(ctx, fmt.Sprintf(fill, table), t.records); err != nil {
		return err
	}
	for _, statement := range []string{
		fmt.Sprintf("ALTER TABLE %s ADD PRIMARY KEY (%s)", table, key), // indexes are built faster than filled
		fmt.Sprintf("CREATE INDEX ON %s (consumer, handled_at)", table),
		fmt.Sprintf("VACUUM (ANALYZE) %s", table),
	} {
		if _, err = conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// copyName is the database of the present measurement.
const copyName = "measured"

// calm is for how long the storage may rest after a copy. Without it, the inserts waited for the copy's
// writes: their p99 on the idle server was from 2 to 125 ms.
const calm = 5 * time.Second

// copyOf makes a fresh copy of a template, reads it once, so that it is in memory, and returns its URL.
func (t templates) copyOf(ctx context.Context, template string) (string, error) {
	if err := t.server.DropDatabase(ctx, copyName); err != nil {
		return "", err
	}
	if err := t.server.CreateDatabase(ctx, copyName, "TEMPLATE "+template); err != nil {
		return "", err
	}
	for _, statement := range []string{fmt.Sprintf("SELECT count(*), max(message_id) FROM %s", table), "CHECKPOINT"} {
		if err := t.server.Exec(ctx, copyName, statement); err != nil {
			return "", err
		}
	}
	syscall.Sync() // also what other programs wrote, and the files of the copy before
	return t.server.URL(copyName), sleep(ctx, calm)
}
