// Package samedatabase checks whether two connections reach the same running database and inbox
// table. An inbox gives no protection if the handlers commit to another database.
//
// Names and addresses are not reliable: a server can have several, and a restored backup keeps its
// names. Advisory locks are, because they exist only in one server's memory, for one database. Each
// connection takes a lock that the other then requests. The database is the same only if both
// requests are refused. The locks are transaction-scoped, so the check also works through PgBouncer
// in transaction mode.
package samedatabase

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
)

// Beginner begins transactions: a connection or a pool.
type Beginner interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// compareTimeout limits Compare. A pooler without a free server connection can stall for minutes.
const compareTimeout = 10 * time.Second

// ErrNoAnswer is returned if the handlers' connection is open but times out.
var ErrNoAnswer = errors.New("no answer")

// Side describes the database as seen through one connection.
type Side struct {
	// SystemIdentifier of the cluster; empty when the role may not read it.
	SystemIdentifier string
	// Database is the name of the database.
	Database string
	// DatabaseOID of the database.
	DatabaseOID uint32
	// Address of the server, as it sees itself; empty through a Unix socket.
	Address string
	// InRecovery is true if the server is a replica.
	InRecovery bool
	// ReadOnly is true if transactions cannot write.
	ReadOnly bool
	// Table is the OID of the inbox table, or 0 if it does not exist.
	Table uint32
	// Found is the OID that the unqualified table name resolves to through search_path, or 0.
	Found uint32
	// FoundName is the name of Found, with its schema.
	FoundName string
}

// Observation holds the facts gathered through both connections.
type Observation struct {
	// Inbox is the connection of the inbox.
	Inbox Side
	// Handler is the handlers' connection.
	Handler Side
	// LockRefused is true if neither connection could take the lock held by the other.
	LockRefused bool
}

// Compare checks whether both connections reach the same table. It opens a transaction on both at the
// same time and writes nothing. Errors can be passed to postgres.Classify.
func Compare(ctx context.Context, inbox Beginner, handler *pgx.Conn, schema, table string) (Verdict, error) {
	observation, err := observe(ctx, inbox, handler, schema, table)
	if err != nil {
		return Verdict{}, err
	}
	return Evaluate(observation), nil
}

func observe(ctx context.Context, inbox Beginner, handler *pgx.Conn, schema, table string) (o Observation, err error) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	// The transactions end with a rollback, because they only take a lock.
	holder, err := begin(ctx, inbox)
	if err != nil {
		return o, fmt.Errorf("begin a transaction on the inbox's connection: %w", err)
	}
	defer rollback(ctx, holder)
	key, granted, err := takeLock(ctx, holder)
	if err == nil && !granted {
		err = errors.New("the server refused an unused lock")
	}
	if err != nil {
		return o, fmt.Errorf("take an advisory lock on the inbox's connection: %w", err)
	}
	if o.Inbox, err = readSide(ctx, holder, schema, table); err != nil {
		return o, fmt.Errorf("query through the inbox's connection: %w", err)
	}

	other, err := begin(ctx, handler)
	if err != nil {
		return o, handlerError(ctx, err)
	}
	defer rollback(ctx, other)
	if o.Handler, err = readSide(ctx, other, schema, table); err != nil {
		return o, handlerError(ctx, err)
	}
	if granted, err = tryLock(ctx, other, key); err != nil {
		return o, handlerError(ctx, err)
	}
	if granted {
		return o, nil
	}
	// Check the reverse direction too: a hostile server could pass the first test by refusing every
	// lock.
	if key, granted, err = takeLock(ctx, other); err != nil {
		return o, handlerError(ctx, err)
	}
	if granted {
		granted, err = tryLock(ctx, holder, key)
		o.LockRefused = !granted
	}
	return o, err
}

// begin starts a READ COMMITTED transaction, so that each statement gets a new snapshot. It sets
// limits locally, because poolers do not support session settings.
func begin(ctx context.Context, on Beginner) (pgx.Tx, error) {
	tx, err := on.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	if err != nil {
		return nil, err
	}
	if err := (postgres.Limits{}).ApplyLocal(ctx, tx); err != nil {
		rollback(ctx, tx)
		return nil, err
	}
	return tx, nil
}

func rollback(ctx context.Context, tx pgx.Tx) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = tx.Rollback(ctx) // nothing was written; a lost connection rolls back by itself
}

// takeLock requests an advisory lock with a random key.
func takeLock(ctx context.Context, tx pgx.Tx) (key int64, granted bool, err error) {
	var random [8]byte
	_, _ = rand.Read(random[:]) // never fails: crypto/rand crashes the process instead
	key = int64(binary.BigEndian.Uint64(random[:]) >> 1)
	granted, err = tryLock(ctx, tx, key)
	return key, granted, err
}

func tryLock(ctx context.Context, tx pgx.Tx, key int64) (granted bool, err error) {
	err = tx.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($1)`, key).Scan(&granted)
	return granted, err
}

// sideSQL identifies the database and the table $1.$2. It joins the catalog because to_regclass
// fails on a qualified name without USAGE on the schema.
const sideSQL = `SELECT d.oid::bigint, coalesce(host(inet_server_addr()) || ':' || inet_server_port(), ''),
		coalesce((SELECT c.oid::bigint FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
			WHERE n.nspname = $1::text AND c.relname = $2::text), 0),
		coalesce(f.oid::bigint, 0), coalesce(quote_ident(fn.nspname) || '.' || quote_ident(f.relname), '')
	FROM pg_catalog.pg_database d
	LEFT JOIN pg_catalog.pg_class f ON f.oid = to_regclass(quote_ident($2::text))
	LEFT JOIN pg_catalog.pg_namespace fn ON fn.oid = f.relnamespace
	WHERE d.datname = current_database()`

func readSide(ctx context.Context, tx pgx.Tx, schema, table string) (Side, error) {
	facts, err := postgres.ReadFacts(ctx, tx)
	if err != nil {
		return Side{}, err
	}
	side := Side{SystemIdentifier: facts.SystemIdentifier, Database: facts.Database, InRecovery: facts.InRecovery,
		ReadOnly: facts.ReadOnly}
	err = tx.QueryRow(ctx, sideSQL, schema, table).
		Scan(&side.DatabaseOID, &side.Address, &side.Table, &side.Found, &side.FoundName)
	return side, err
}

// handlerError wraps an error from the handlers' connection. The connection was already open, so the
// most likely cause of a timeout is an exhausted pooler.
func handlerError(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return fmt.Errorf("query through the handlers' connection: %w", err)
	}
	return fmt.Errorf("%w through the handlers' connection within %s; "+
		"a pooler that also serves the inbox needs two server connections in its pool: %w",
		ErrNoAnswer, compareTimeout, err)
}
