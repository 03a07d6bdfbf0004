package postgres

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
)

// states maps SQLSTATEs and their two-character classes to failures. See
// https://www.postgresql.org/docs/current/errcodes-appendix.html.
var states = map[string]errclass.Failure{
	"08": transient(errclass.ReasonUnreachable, "the connection failed: if this persists, check the server's log"),
	"28": waitingOnUser(errclass.ReasonAuthenticationFailed,
		"the server rejected the login: check pg_hba.conf and the credentials "+
			"(a client certificate's common name must match the role)"),
	"28P01": waitingOnUser(errclass.ReasonAuthenticationFailed,
		"wrong password, unknown user, or expired password (VALID UNTIL): "+
			"see the server's log for the cause, then correct the credentials or the role"),
	"3D000": waitingOnUser(errclass.ReasonDatabaseNotFound,
		"the database does not exist: create it, or correct its name in the URL"),
	"42501": waitingOnUser(errclass.ReasonPermissionDenied, "a privilege is missing: GRANT it to the role"),
	"25P04": waitingOnUser(errclass.ReasonStatementTimeout, "the transaction exceeded transaction_timeout: raise it for the role"),
	"25006": waitingOnUser(errclass.ReasonReadOnly,
		"the server accepts no writes: point the URL at the primary, or turn default_transaction_read_only off"),
	"53300": transient(errclass.ReasonTooManyConnections,
		"no connection is available: raise max_connections, or the CONNECTION LIMIT of the role or database"),
	"53": transient(errclass.ReasonUnexpectedError, "the server is out of resources: free disk space or memory there"),
	"55P03": transient(errclass.ReasonLockTimeout,
		"another session held a lock for too long: find it in pg_locks and end its transaction"),
	"57014": transient(errclass.ReasonStatementTimeout,
		"the statement timed out or was canceled: check for load or a missing index"),
	"57": transient(errclass.ReasonUnreachable,
		"the server is starting or shutting down, or the session was terminated: if this persists, check the server's log"),
	"57P04": waitingOnUser(errclass.ReasonDatabaseNotFound,
		"the database was dropped: create it again, or correct its name in the URL"),
	"57P05": transient(errclass.ReasonUnreachable, "the session exceeded idle_session_timeout; the operation can be retried"),
	"25P03": transient(errclass.ReasonUnreachable,
		"the session was idle in a transaction for too long; the operation can be retried"),
	"40": transient(errclass.ReasonUnexpectedError, "the transaction conflicted with another transaction and can be retried"),
	"58": transient(errclass.ReasonUnexpectedError, "the server reported a system error: see its log"),
	"P0": transient(errclass.ReasonUnexpectedError, "a trigger or function raised an error: see the server's log for its name, then fix it"),
	"XX": transient(errclass.ReasonUnexpectedError, "the server has an internal error: see its log"),
	"0A": terminal(errclass.ReasonUnsupportedDatabase, "the server does not support a required feature"),
	"22": terminal(errclass.ReasonUnexpectedError, "the server refuses a value"),
	"23": terminal(errclass.ReasonUnexpectedError, "a constraint of the table refuses a row"),
	"42": terminal(errclass.ReasonUnexpectedError,
		"the server refuses a statement: an object is missing or has an unexpected definition"),
}

// poolerStates classifies PgBouncer errors by text. PgBouncer uses SQLSTATE 08P01 both for its own
// errors and for those that it relays. The first match wins.
var poolerStates = []struct {
	text string
	errclass.Failure
}{
	{"startup parameter", waitingOnUser(errclass.ReasonInvalidURL,
		"the pooler refuses an option: remove `options` from the URL, or let the pooler ignore it")},
	{"statement pooling", waitingOnUser(errclass.ReasonInvalidURL,
		"the pooler is in statement mode, which has no transactions, but an inbox needs them: "+
			"set pool_mode to transaction or session, or point the URL at PostgreSQL itself")},
	{"not currently accepting connections", noConnections},
	{"no such user", states["28P01"]},
	{"auth failed", states["28P01"]},
	{"authentication failed", states["28P01"]},
	{"role \"", states["28P01"]},
	{"pg_hba.conf", states["28"]},
	{"no such database", states["3D000"]},
	{"does not exist", states["3D000"]},
	{"SSL required", waitingOnUser(errclass.ReasonTLSFailed, needsTLS)},
	{"no more connections", states["53300"]},
	{"too many", states["53300"]},
	{"connection slots", states["53300"]},
	{"query_wait_timeout", states["53300"]},
}

const needsTLS = "the server accepts only encrypted connections: " +
	"remove sslmode=disable from the URL, or set sslmode=require or stronger"

func classifyState(e *pgconn.PgError) errclass.Failure {
	failure := lookupState(e)
	if e.ConstraintName != "" {
		failure.Message += fmt.Sprintf(" (constraint %q)", display.Printable(e.ConstraintName))
	}
	if e.Message != "" && showsMessage(e.Code) {
		failure.Message = fmt.Sprintf("%s; the server says: %s", failure.Message, display.Printable(e.Message))
	}
	failure.Message += fmt.Sprintf(" (SQLSTATE %s)", display.Printable(e.Code))
	return failure
}

func lookupState(e *pgconn.PgError) errclass.Failure {
	if e.Code == "08P01" {
		for _, state := range poolerStates {
			if strings.Contains(e.Message, state.text) {
				return state.Failure
			}
		}
	}
	if hidesRows(e) {
		return waitingOnUser(errclass.ReasonRowLevelSecurity,
			"row-level security applies to this role, so it may not see every row: "+
				RowSecurityAdvice("ROLE", "TABLE", false))
	}
	// No rule of pg_hba.conf matches: the message reports whether the connection was encrypted.
	if e.Code == "28000" && (strings.Contains(e.Message, "no encryption") || strings.Contains(e.Message, "SSL off")) {
		return waitingOnUser(errclass.ReasonTLSFailed, needsTLS+"; or pg_hba.conf has no rule for this client at all")
	}
	if refusal, found := refusalOf(e); found {
		return refusal
	}
	if state, found := states[e.Code]; found {
		return state
	}
	if len(e.Code) == 5 {
		if state, found := states[e.Code[:2]]; found {
			return state
		}
	}
	return transient(errclass.ReasonUnexpectedError, "unexpected server error: see the server's log")
}

// refusals are causes that share a SQLSTATE and differ only in their message (see InitPostgres,
// InitializeSessionUserId and ProcArray in PostgreSQL). Non-English messages fall back to states.
var refusals = []struct {
	code, text string
	errclass.Failure
}{
	{"28000", "is not permitted to log in",
		waitingOnUser(errclass.ReasonAuthenticationFailed, "the role may not log in: run ALTER ROLE ... LOGIN")},
	{"28000", "channel binding", waitingOnUser(errclass.ReasonTLSFailed,
		"channel binding failed, because TLS ends before the server or its certificate is signed with Ed25519: "+
			"if you trust that proxy or certificate, set channel_binding=disable in the URL")},
	{"55000", "not currently accepting connections", noConnections},
	{"42501", "permission denied for database", waitingOnUser(errclass.ReasonPermissionDenied,
		"the role may not connect to the database: run GRANT CONNECT ON DATABASE ... TO the role")},
	{"53300", "too many connections for role", transient(errclass.ReasonTooManyConnections,
		"the role has reached its connection limit: raise it with ALTER ROLE ... CONNECTION LIMIT")},
	{"53300", "too many connections for database", transient(errclass.ReasonTooManyConnections,
		"the database has reached its connection limit: raise it with ALTER DATABASE ... CONNECTION LIMIT")},
	{"42704", "unrecognized configuration parameter", unknownOption},
	{"22023", "invalid value for parameter", unknownOption},
}

var unknownOption = waitingOnUser(errclass.ReasonInvalidURL,
	"the server refuses a parameter that the URL sets: correct the `options` of the URL")

var noConnections = waitingOnUser(errclass.ReasonUnreachable,
	"the database accepts no connections: run ALTER DATABASE ... ALLOW_CONNECTIONS true")

func refusalOf(e *pgconn.PgError) (errclass.Failure, bool) {
	for _, refusal := range refusals {
		if e.Code == refusal.code && strings.Contains(e.Message, refusal.text) {
			return refusal.Failure, true
		}
	}
	return errclass.Failure{}, false
}
