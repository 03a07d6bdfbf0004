package database

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Limits bound what a session may take. A zero field means its default.
type Limits struct {
	ConnectTimeout           time.Duration // for each host; default 5 s. A shorter connect_timeout of the URL wins
	StatementTimeout         time.Duration // default 10 s
	LockTimeout              time.Duration // default 2 s
	IdleInTransactionTimeout time.Duration // default 30 s
	ApplicationName          string        // default "messaging-inbox"; one in the URL wins
	// FilteredRows lets row-level security leave rows out, as it does for an application. If
	// false, PostgreSQL refuses a statement whose rows it would filter, because filtered rows
	// look like rows that do not exist.
	FilteredRows bool

	ResponseTimeout time.Duration // for the whole answer to one command, by the client's clock; default: none
	MaxMessage      int64         // bytes of one message of the protocol, such as a row; default 16 MiB
	MaxResponse     int64         // bytes of the whole answer to one command; default: any number
}

// Short are the limits of a process that serves many databases: no database may use up its
// memory or its time. No catalogue has answers of this size. The time is longer than
// statement_timeout, which a server may ignore.
func Short() Limits {
	return Limits{ResponseTimeout: 15 * time.Second, MaxMessage: 1 << 20, MaxResponse: 4 << 20}
}

func (l Limits) withDefaults() Limits {
	for _, field := range []struct {
		value    *time.Duration
		byItself time.Duration
	}{
		{&l.ConnectTimeout, 5 * time.Second},
		{&l.StatementTimeout, 10 * time.Second},
		{&l.LockTimeout, 2 * time.Second},
		{&l.IdleInTransactionTimeout, 30 * time.Second},
	} {
		if *field.value <= 0 {
			*field.value = field.byItself
		}
	}
	if l.MaxMessage <= 0 {
		l.MaxMessage = 16 << 20
	}
	if l.ApplicationName == "" {
		l.ApplicationName = "messaging-inbox"
	}
	return l
}

// parameters are the server's settings for the limits.
func (l Limits) parameters() map[string]string {
	l = l.withDefaults()
	parameters := map[string]string{
		"statement_timeout":                   milliseconds(l.StatementTimeout),
		"lock_timeout":                        milliseconds(l.LockTimeout),
		"idle_in_transaction_session_timeout": milliseconds(l.IdleInTransactionTimeout),
		// Queries of the catalogue are estimated to be so expensive that they would be compiled, which
		// takes seconds on a busy server; they run in milliseconds.
		"jit": "off",
	}
	if !l.FilteredRows {
		parameters["row_security"] = "off"
	}
	return parameters
}

// NoTransactionTimeout is an expression that lifts the session's transaction_timeout, from the next
// transaction on. PostgreSQL has it since version 17. Set for a role or a database, it would end each vacuum
// and each build of an index that takes longer, and a build leaves an invalid index then.
const NoTransactionTimeout = `(SELECT set_config(name, '0', false) FROM pg_catalog.pg_settings WHERE name = 'transaction_timeout')`

// milliseconds rounds up: a limit under a millisecond must not become 0, which means no limit.
func milliseconds(d time.Duration) string {
	return strconv.FormatInt(int64((d+time.Millisecond-1)/time.Millisecond), 10) + "ms"
}

// ApplyLocal sets the limits for the current transaction only. Behind a pooler, limits reach the
// server only in this way, so a transaction that relies on a limit calls it first.
func (l Limits) ApplyLocal(ctx context.Context, tx Querier) error {
	_, err := tx.Exec(ctx, l.local())
	return err
}

// local are the statements that set the limits for one transaction. All words and numbers in them are our own.
func (l Limits) local() string {
	var statements []string
	for name, value := range l.parameters() {
		statements = append(statements, fmt.Sprintf("SET LOCAL %s = '%s'", name, value))
	}
	return strings.Join(statements, "; ")
}

// Read calls read in a read-only transaction with the limits. To begin it and to set them takes one round trip.
func (l Limits) Read(ctx context.Context, on Beginner, read func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, on, pgx.TxOptions{BeginQuery: "BEGIN READ ONLY; " + l.local()}, read)
}

// Beginner begins transactions: a connection or a pool.
type Beginner interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// Querier is what a connection, a pool and a transaction of pgx have in common.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// ConnectError is a failure to connect. Its text is the message of Classify: what failed, on
// which target (without the password), and what to do next. Unwrap returns the cause.
type ConnectError struct {
	config *Config
	cause  error
}

// Error is the message of the failure.
func (e *ConnectError) Error() string { return Classify(e).Message }

// Unwrap is the driver's error.
func (e *ConnectError) Unwrap() error { return e.cause }

// Connect opens one connection. The error is a *ConnectError.
//
// The limits are sent as startup parameters. PgBouncer refuses those: then the connection is
// opened without them, and only ApplyLocal sets limits. A SET for the session would stay on the
// pooler's server connection and apply to its next user. The time zone (UTC), the style of dates
// (ISO), the encoding and the application name are always sent: PgBouncer keeps them for each
// client. They override the settings of the role.
//
// Queries use the extended protocol in one round trip without a prepared or described
// statement (pgx.QueryExecModeExec), so they also work in PgBouncer's transaction mode.
// The Go types determine the types of parameters: cast in SQL where another type is wanted.
func (c *Config) Connect(ctx context.Context, limits Limits) (*pgx.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.dialTimeout(limits))
	defer cancel()
	connection, err := pgx.ConnectConfig(ctx, c.connConfig(limits, false))
	if refusesStartupParameter(err) {
		connection, err = pgx.ConnectConfig(ctx, c.connConfig(limits, true))
	}
	if err != nil {
		return nil, &ConnectError{config: c, cause: err}
	}
	return connection, nil
}

// connConfig is pgx's configuration. pooler says that the server refuses limits at startup.
func (c *Config) connConfig(limits Limits, pooler bool) *pgx.ConnConfig {
	limits = limits.withDefaults()
	config := c.pgx.Copy()
	bound(&config.Config, limits)
	config.ConnectTimeout = c.timeoutPerHost(limits)
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	config.StatementCacheCapacity = 0
	config.DescriptionCacheCapacity = 0
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = limits.ApplicationName
	}
	if !pooler {
		for key, value := range limits.parameters() {
			config.RuntimeParams[key] = value
		}
		config.RuntimeParams["extra_float_digits"] = "1" // numbers with all digits, whatever the role's setting
	}
	return config
}

func (c *Config) timeoutPerHost(limits Limits) time.Duration {
	timeout := limits.withDefaults().ConnectTimeout
	if c.connectTimeout > 0 {
		timeout = min(timeout, c.connectTimeout)
	}
	return timeout
}

// patience limits a whole attempt to connect: name resolution and all hosts.
func (c *Config) dialTimeout(limits Limits) time.Duration {
	return c.timeoutPerHost(limits) * time.Duration(len(c.hosts()))
}

// refusesStartupParameter recognises PgBouncer's answer to a parameter that it does not keep.
func refusesStartupParameter(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) && server.Code == "08P01" && strings.Contains(server.Message, "startup parameter")
}
