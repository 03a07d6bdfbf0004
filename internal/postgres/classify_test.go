package postgres

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/puddle/v2"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestClassify_SQLSTATE(t *testing.T) {
	tests := []struct {
		code, message string
		class         Class
		reason        string
	}{
		{"08006", "connection failure", Transient, ReasonUnreachable},
		{"28P01", "password authentication failed", WaitingOnUser, ReasonAuthenticationFailed},
		{"28000", "role is not permitted to log in", WaitingOnUser, ReasonAuthenticationFailed},
		{"57P05", `terminating connection due to idle-session timeout`, Transient, ReasonUnreachable},
		{"28000", `no pg_hba.conf entry for host "10.0.0.1", user "u", database "d", no encryption`, WaitingOnUser,
			ReasonTLSFailed},
		{"28000", `no pg_hba.conf entry for host "10.0.0.1", user "u", database "d", SSL off`, WaitingOnUser,
			ReasonTLSFailed},
		{"28000", `no pg_hba.conf entry for host "10.0.0.1", user "u", database "d", SSL encryption`, WaitingOnUser,
			ReasonAuthenticationFailed},
		{"3D000", "database does not exist", WaitingOnUser, ReasonDatabaseNotFound},
		{"57P04", "database was dropped", WaitingOnUser, ReasonDatabaseNotFound},
		{"42501", "permission denied for table inbox", WaitingOnUser, ReasonPermissionDenied},
		{"25006", "cannot execute DELETE in a read-only transaction", WaitingOnUser, ReasonReadOnly},
		{"53300", "too many clients already", Transient, ReasonTooManyConnections},
		{"53100", "disk full", Transient, ReasonUnexpectedError},
		{"55P03", "lock timeout", Transient, ReasonLockTimeout},
		{"57014", "statement timeout", Transient, ReasonStatementTimeout},
		{"57P01", "terminating connection due to administrator command", Transient, ReasonUnreachable},
		{"57P02", "crash shutdown", Transient, ReasonUnreachable},
		{"57P03", "the database system is starting up", Transient, ReasonUnreachable},
		{"25P03", "idle-in-transaction timeout", Transient, ReasonUnreachable},
		{"40001", "could not serialize access", Transient, ReasonUnexpectedError},
		{"40P01", "deadlock detected", Transient, ReasonUnexpectedError},
		{"42P01", "relation does not exist", Terminal, ReasonUnexpectedError},
		{"42703", "column does not exist", Terminal, ReasonUnexpectedError},
		{"23505", "duplicate key", Terminal, ReasonUnexpectedError},
		{"0A000", "not supported", Terminal, ReasonUnsupportedDatabase},
		{"XX001", "data corrupted", Transient, ReasonUnexpectedError},
		{"P0001", "raised by a trigger", Transient, ReasonUnexpectedError},
		{"", "no code", Transient, ReasonUnexpectedError},
		{"08P01", "unsupported startup parameter: options", WaitingOnUser, ReasonInvalidURL},
		{"08P01", "no such user: u", WaitingOnUser, ReasonAuthenticationFailed},
		{"08P01", "SASL authentication failed", WaitingOnUser, ReasonAuthenticationFailed},
		{"08P01", `role "u" does not exist`, WaitingOnUser, ReasonAuthenticationFailed},
		{"08P01", `database "d" does not exist`, WaitingOnUser, ReasonDatabaseNotFound},
		{"08P01", "no such database: d", WaitingOnUser, ReasonDatabaseNotFound},
		{"08P01", "SSL required", WaitingOnUser, ReasonTLSFailed},
		{"08P01", "no more connections allowed (max_client_conn)", Transient, ReasonTooManyConnections},
		{"08P01", "query_wait_timeout", Transient, ReasonTooManyConnections},
		{"08P01", "transaction blocks not allowed in statement pooling mode", WaitingOnUser, ReasonInvalidURL},
		{"08P01", `database "d" is not currently accepting connections`, WaitingOnUser, ReasonUnreachable},
		{"08P01", "server login has been failing, try again later", Transient, ReasonUnreachable},
	}
	for _, test := range tests {
		t.Run(test.code+" "+test.message, func(t *testing.T) {
			f := Classify(fmt.Errorf("prune: %w", &pgconn.PgError{Code: test.code, Message: test.message}))
			if f.Class != test.class || f.Reason != test.reason {
				t.Errorf("got %+v", f)
			}
			must.Contain(t, f.Message, "(SQLSTATE "+test.code+")")
			withheld := regexp.MustCompile(`^(08|28|P0|$)`).MatchString(test.code)
			must.Equal(t, strings.Contains(f.Message, "the server says: "+test.message), !withheld, f.Message)
		})
	}
}

func TestClassify_OtherErrors(t *testing.T) {
	tests := []struct {
		name     string
		err      error
		class    Class
		reason   string
		wantText string
	}{
		{"invalid URL", invalid("the URL is empty"), WaitingOnUser, ReasonInvalidURL, "the URL is empty"},
		{"MySQL URL", &Failure{Class: Terminal, Reason: ReasonUnsupportedDatabase, Message: "MySQL"}, Terminal,
			ReasonUnsupportedDatabase, "MySQL"},
		{"old server", Facts{VersionNum: 120022}.Check(), Terminal, ReasonUnsupportedDatabase,
			"PostgreSQL 12, 13 or later is needed"},
		{"replica", Facts{VersionNum: 150000, InRecovery: true, ReadOnly: true}.Check(), WaitingOnUser,
			ReasonReadOnly, "read-only replica"},
		{"read-only role", Facts{VersionNum: 150000, ReadOnly: true}.Check(), WaitingOnUser, ReasonReadOnly,
			"default_transaction_read_only"},
		{"refused connection", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, Transient, ReasonUnreachable,
			"connection refused"},
		{"unknown host", &net.DNSError{Name: "db", IsNotFound: true}, Transient, ReasonUnreachable,
			`"db" does not resolve`},
		{"DNS timeout", &net.DNSError{Name: "db", IsTimeout: true}, Transient,
			ReasonUnreachable, "no answer in time"},
		{"deadline", context.DeadlineExceeded, Transient, ReasonUnreachable, "no answer in time"},
		{"canceled context", context.Canceled, Transient, ReasonUnexpectedError, "canceled"},
		{"lost connection", io.ErrUnexpectedEOF, Transient, ReasonUnreachable, "the connection was lost"},
		{"closed connection", pgconn.ErrConnClosed, Transient, ReasonUnreachable, "the connection was lost"},
		{"all pooled connections lost",
			errors.New("pgxpool: too many failed attempts acquiring connection; likely bug in PrepareConn, " +
				"BeforeAcquire, or ShouldPing hook"),
			Transient, ReasonUnreachable, "several connections in a row were lost"},
		{"closed pool", puddle.ErrClosedPool, Transient, ReasonUnreachable, "pool was closed"},
		{"expired certificate", x509.CertificateInvalidError{Cert: &x509.Certificate{}, Reason: x509.Expired},
			WaitingOnUser, ReasonTLSFailed, "expired"},
		{"TLS alert", errors.New("remote error: tls: protocol version not supported"), WaitingOnUser,
			ReasonTLSFailed, "protocol version not supported"},
		{"missing client certificate", errors.New("remote error: tls: certificate required"), WaitingOnUser,
			ReasonTLSFailed, "clientCertificateSecretRef"},
		{"revoked client certificate", errors.New("remote error: tls: revoked certificate"), WaitingOnUser,
			ReasonTLSFailed, "refuses the client certificate (revoked certificate)"},
		{"unknown error", errors.New("what\nis this"), Transient, ReasonUnexpectedError, "what is this"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := Classify(fmt.Errorf("inspect: %w", test.err))
			if f.Class != test.class || f.Reason != test.reason || !strings.Contains(f.Message, test.wantText) {
				t.Errorf("got %s, %s: %s", f.Class, f.Reason, f.Message)
			}
		})
	}
	must.Equal(t, Classify(nil), Failure{}, "no error")
}

func TestClassify_TruncatesServerText(t *testing.T) {
	f := Classify(&pgconn.PgError{Code: "XX000", Message: strings.Repeat("x", 10_000)})
	if len(f.Message) > 500 {
		t.Errorf("%d characters", len(f.Message))
	}
}

func TestTargetOf_MatchesConfigString(t *testing.T) {
	for _, raw := range []string{"postgresql://u:p@h/d", "postgresql://u:p@a,b:5433/d",
		"postgresql://u:p@[::1]/d?sslmode=disable"} {
		c := must.Get(Parse(raw)).Or(t)
		if got := targetOf(&c.pgx.Config); got != c.String() {
			t.Errorf("got %s, want %s", got, c)
		}
	}
}
