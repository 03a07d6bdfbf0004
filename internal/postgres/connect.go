package postgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Limits bound the time and memory that a session may use. A zero field selects its default.
type Limits struct {
	// ConnectTimeout, if set, limits the login to each host with all its addresses, and the URL's
	// connect_timeout can only shorten it. In Open, it also covers the first query. The manager sets it.
	//
	// If zero, each address gets the URL's connect_timeout, up to a minute, or 5 s if the URL has none.
	ConnectTimeout time.Duration

	StatementTimeout         time.Duration // default 10 s
	LockTimeout              time.Duration // default 2 s
	IdleInTransactionTimeout time.Duration // default 30 s
	ApplicationName          string        // default "messaging-inbox"; one in the URL wins
	// FilteredRows lets row-level security filter rows, as it does for an application. By default
	// such a statement fails, because a hidden row would look like a missing one.
	FilteredRows bool

	ResponseTimeout time.Duration // per command, measured by the client; default unlimited
	MaxMessage      int64         // bytes per protocol message, such as a row; default 16 MiB
	MaxResponse     int64         // bytes per response; default unlimited
}

const (
	defaultConnectTimeout = 5 * time.Second
	// maxConnectTimeout caps the URL's connect_timeout. It lets a database that scales to zero start.
	maxConnectTimeout = time.Minute
	// Without Limits.ConnectTimeout, an attempt may spend one timeout for each host, plus
	// spareConnectTimeouts. One silent address can take four: pgx tries it with and without TLS, and
	// Connect repeats both if a pooler at the next address refuses the startup parameters.
	spareConnectTimeouts = 4
)

// QueryTimeout is how long a command waits for the response to a short query. It exceeds the default
// statement timeout, so it ends only a wait for a server or a proxy that has stopped answering.
const QueryTimeout = 30 * time.Second

// Short returns the limits for the manager, where no single database may exhaust memory or time.
// Catalog queries stay well below them. The response timeout covers servers that ignore
// statement_timeout.
func Short() Limits {
	return Limits{
		ConnectTimeout: defaultConnectTimeout, ResponseTimeout: 15 * time.Second,
		MaxMessage: 1 << 20, MaxResponse: 4 << 20,
	}
}

// withDefaults returns a copy in which unset limits have their defaults. ConnectTimeout stays unset,
// because its default depends on the URL.
func (l Limits) withDefaults() Limits {
	filled := l
	filled.StatementTimeout = positiveOr(l.StatementTimeout, 10*time.Second)
	filled.LockTimeout = positiveOr(l.LockTimeout, 2*time.Second)
	filled.IdleInTransactionTimeout = positiveOr(l.IdleInTransactionTimeout, 30*time.Second)
	filled.MaxMessage = positiveOr(l.MaxMessage, 16<<20)
	if l.ApplicationName == "" {
		filled.ApplicationName = "messaging-inbox"
	}
	return filled
}

func positiveOr[T ~int64](value, fallback T) T {
	if value > 0 {
		return value
	}
	return fallback
}

// parameters returns the server settings that implement the limits.
func (l Limits) parameters() map[string]string {
	limits := l.withDefaults()
	parameters := map[string]string{
		"statement_timeout":                   Milliseconds(limits.StatementTimeout),
		"lock_timeout":                        Milliseconds(limits.LockTimeout),
		"idle_in_transaction_session_timeout": Milliseconds(limits.IdleInTransactionTimeout),
		// Catalog queries run in milliseconds, but their cost estimates trigger JIT compilation,
		// which takes seconds on a busy server.
		"jit": "off",
	}
	if !limits.FilteredRows {
		parameters["row_security"] = "off"
	}
	return parameters
}

// NoTransactionTimeout is a SQL expression that disables transaction_timeout (PostgreSQL 17 and
// later) for the session's following transactions. The timeout would abort a long index build and
// leave an invalid index.
const NoTransactionTimeout = `(SELECT set_config(name, '0', false) FROM pg_catalog.pg_settings WHERE name = 'transaction_timeout')`

// Milliseconds formats a timeout for PostgreSQL. It rounds up, because 0 disables the timeout.
func Milliseconds(d time.Duration) string {
	return strconv.FormatInt(int64((d+time.Millisecond-1)/time.Millisecond), 10) + "ms"
}

// ApplyLocal sets the limits for the current transaction only. Behind a pooler, limits reach the
// server only in this way, so a transaction that relies on a limit calls it first.
func (l Limits) ApplyLocal(ctx context.Context, tx Querier) error {
	_, err := tx.Exec(ctx, l.setLocalSQL())
	return err
}

// setLocalSQL returns the SET LOCAL statements for the limits. They contain no user input.
func (l Limits) setLocalSQL() string {
	var statements []string
	for name, value := range l.parameters() {
		statements = append(statements, fmt.Sprintf("SET LOCAL %s = '%s'", name, value))
	}
	return strings.Join(statements, "; ")
}

// Read calls read in a read-only transaction to which the limits apply.
func (l Limits) Read(ctx context.Context, db Beginner, read func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{BeginQuery: "BEGIN READ ONLY; " + l.setLocalSQL()}, read)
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

// ConnectError is a failure to connect. Its text is the redacted message from Classify, and it wraps
// the driver's error or, during a backoff, the remembered cause of the outage.
type ConnectError struct {
	config *Config
	cause  error
	// timeout is the connection timeout that applied. It is zero if the caller stopped waiting first.
	timeout time.Duration
	// dialed is true if a host accepted a TCP connection, so that a later step failed.
	dialed bool
}

func (e *ConnectError) Error() string { return Classify(e).Message }

func (e *ConnectError) Unwrap() error { return e.cause }

// Connect opens one connection. The error is a *ConnectError.
//
// The limits are sent as startup parameters. PgBouncer and RDS Proxy refuse those: then the connection is
// opened without them, and only ApplyLocal sets limits. A SET for the session would stay on the
// pooler's server connection and apply to its next user. The time zone (UTC), the style of dates
// (ISO), the encoding and the application name are always sent: PgBouncer keeps them for each
// client. They override the settings of the role.
//
// Queries use the extended protocol in one round trip without a prepared or described
// statement (pgx.QueryExecModeExec), so they also work in PgBouncer's transaction mode.
// The Go types determine the types of parameters: cast in SQL where another type is wanted.
func (c *Config) Connect(ctx context.Context, limits Limits) (*pgx.Conn, error) {
	return connect(ctx, c, limits, pgx.ConnectConfig)
}

// connect calls open, and once more without the limits if a pooler refuses them.
func connect[T any](
	ctx context.Context, c *Config, limits Limits, open func(context.Context, *pgx.ConnConfig) (*T, error),
) (*T, error) {
	dialCtx, cancel := context.WithTimeout(ctx, c.dialTimeout(limits))
	defer cancel()
	config := c.connConfig(limits, false)
	dialed := watchDials(config)
	opened, err := open(dialCtx, config)
	if refusesStartupParameter(err) {
		opened, err = open(dialCtx, c.connConfig(limits, true))
	}
	if err == nil {
		return opened, nil
	}
	failure := &ConnectError{config: c, cause: err, dialed: dialed.Load()}
	if ctx.Err() == nil {
		failure.timeout = c.ConnectTimeout(limits)
	}
	return nil, failure
}

// watchDials returns a flag that is set once any host of config accepts a TCP connection.
func watchDials(config *pgx.ConnConfig) *atomic.Bool {
	dialed := new(atomic.Bool)
	dial := config.DialFunc
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err == nil {
			dialed.Store(true)
		}
		return conn, err
	}
	return dialed
}

// connConfig returns the pgx configuration. If pooler is true, it omits the startup parameters that
// PgBouncer rejects.
func (c *Config) connConfig(limits Limits, pooler bool) *pgx.ConnConfig {
	limits = limits.withDefaults()
	config := c.pgx.Copy()
	applyEgressLimits(&config.Config, c.options.Dialer, limits)
	config.ConnectTimeout = c.ConnectTimeout(limits) // pgx applies it to each address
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
		config.RuntimeParams["extra_float_digits"] = "1" // full precision, regardless of the role's setting
	}
	return config
}

// ConnectTimeout returns how long Connect waits for one address.
func (c *Config) ConnectTimeout(limits Limits) time.Duration {
	fromURL := c.pgx.ConnectTimeout
	if fromURL <= 0 {
		return positiveOr(limits.ConnectTimeout, defaultConnectTimeout)
	}
	return min(fromURL, positiveOr(limits.ConnectTimeout, maxConnectTimeout))
}

// dialTimeout limits a whole connection attempt, including DNS and all hosts. It does not grow with
// the number of addresses, which a DNS server controls.
func (c *Config) dialTimeout(limits Limits) time.Duration {
	timeouts := len(c.hosts())
	if timeoutIsPerAddress := limits.ConnectTimeout <= 0; timeoutIsPerAddress {
		timeouts += spareConnectTimeouts
	}
	return c.ConnectTimeout(limits) * time.Duration(timeouts)
}

// featureNotSupported is the text with which RDS Proxy is reported to refuse a startup parameter. Its
// SQLSTATE is not documented.
const featureNotSupported = "Feature not supported"

// refusesStartupParameter reports whether PgBouncer or RDS Proxy rejected a startup parameter.
func refusesStartupParameter(err error) bool {
	var server *pgconn.PgError
	if !errors.As(err, &server) {
		return false
	}
	byPgBouncer := server.Code == "08P01" && strings.Contains(server.Message, "startup parameter")
	byRDSProxy := strings.Contains(server.Message, featureNotSupported)
	return byPgBouncer || byRDSProxy
}
