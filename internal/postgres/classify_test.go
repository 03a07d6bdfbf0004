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

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestClassify_SQLSTATE(t *testing.T) {
	tests := []struct {
		code, message string
		class         errclass.Class
		reason        string
	}{
		{"08006", "connection failure", errclass.Transient, errclass.ReasonUnreachable},
		{"28P01", "password authentication failed", errclass.WaitingOnUser, errclass.ReasonAuthenticationFailed},
		{"28000", "role is not permitted to log in", errclass.WaitingOnUser, errclass.ReasonAuthenticationFailed},
		{"57P05", `terminating connection due to idle-session timeout`, errclass.Transient, errclass.ReasonUnreachable},
		{"28000", `no pg_hba.conf entry for host "10.0.0.1", user "u", database "d", no encryption`, errclass.WaitingOnUser,
			errclass.ReasonTLSFailed},
		{"28000", `no pg_hba.conf entry for host "10.0.0.1", user "u", database "d", SSL off`, errclass.WaitingOnUser,
			errclass.ReasonTLSFailed},
		{"28000", `no pg_hba.conf entry for host "10.0.0.1", user "u", database "d", SSL encryption`, errclass.WaitingOnUser,
			errclass.ReasonAuthenticationFailed},
		{"3D000", "database does not exist", errclass.WaitingOnUser, errclass.ReasonDatabaseNotFound},
		{"57P04", "database was dropped", errclass.WaitingOnUser, errclass.ReasonDatabaseNotFound},
		{"42501", "permission denied for table inbox", errclass.WaitingOnUser, errclass.ReasonPermissionDenied},
		{"25006", "cannot execute DELETE in a read-only transaction", errclass.WaitingOnUser, errclass.ReasonReadOnly},
		{"53300", "too many clients already", errclass.Transient, errclass.ReasonTooManyConnections},
		{"53100", "disk full", errclass.Transient, errclass.ReasonUnexpectedError},
		{"55P03", "lock timeout", errclass.Transient, errclass.ReasonLockTimeout},
		{"57014", "statement timeout", errclass.Transient, errclass.ReasonStatementTimeout},
		{"57P01", "terminating connection due to administrator command", errclass.Transient, errclass.ReasonUnreachable},
		{"57P02", "crash shutdown", errclass.Transient, errclass.ReasonUnreachable},
		{"57P03", "the database system is starting up", errclass.Transient, errclass.ReasonUnreachable},
		{"25P03", "idle-in-transaction timeout", errclass.Transient, errclass.ReasonUnreachable},
		{"40001", "could not serialize access", errclass.Transient, errclass.ReasonUnexpectedError},
		{"40P01", "deadlock detected", errclass.Transient, errclass.ReasonUnexpectedError},
		{"42P01", "relation does not exist", errclass.Terminal, errclass.ReasonUnexpectedError},
		{"42703", "column does not exist", errclass.Terminal, errclass.ReasonUnexpectedError},
		{"23505", "duplicate key", errclass.Terminal, errclass.ReasonUnexpectedError},
		{"0A000", "not supported", errclass.Terminal, errclass.ReasonUnsupportedDatabase},
		{"XX001", "data corrupted", errclass.Transient, errclass.ReasonUnexpectedError},
		{"P0001", "raised by a trigger", errclass.Transient, errclass.ReasonUnexpectedError},
		{"", "no code", errclass.Transient, errclass.ReasonUnexpectedError},
		{"08P01", "unsupported startup parameter: options", errclass.WaitingOnUser, errclass.ReasonInvalidURL},
		{"08P01", "no such user: u", errclass.WaitingOnUser, errclass.ReasonAuthenticationFailed},
		{"08P01", "SASL authentication failed", errclass.WaitingOnUser, errclass.ReasonAuthenticationFailed},
		{"08P01", `role "u" does not exist`, errclass.WaitingOnUser, errclass.ReasonAuthenticationFailed},
		{"08P01", `database "d" does not exist`, errclass.WaitingOnUser, errclass.ReasonDatabaseNotFound},
		{"08P01", "no such database: d", errclass.WaitingOnUser, errclass.ReasonDatabaseNotFound},
		{"08P01", "SSL required", errclass.WaitingOnUser, errclass.ReasonTLSFailed},
		{"08P01", "no more connections allowed (max_client_conn)", errclass.Transient, errclass.ReasonTooManyConnections},
		{"08P01", "query_wait_timeout", errclass.Transient, errclass.ReasonTooManyConnections},
		{"08P01", "transaction blocks not allowed in statement pooling mode", errclass.WaitingOnUser, errclass.ReasonInvalidURL},
		{"08P01", `database "d" is not currently accepting connections`, errclass.WaitingOnUser, errclass.ReasonUnreachable},
		{"08P01", "server login has been failing, try again later", errclass.Transient, errclass.ReasonUnreachable},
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
		class    errclass.Class
		reason   string
		wantText string
	}{
		{"invalid URL", invalid("the URL is empty"), errclass.WaitingOnUser, errclass.ReasonInvalidURL, "the URL is empty"},
		{"MySQL URL", &errclass.Failure{Class: errclass.Terminal, Reason: errclass.ReasonUnsupportedDatabase, Message: "MySQL"}, errclass.Terminal,
			errclass.ReasonUnsupportedDatabase, "MySQL"},
		{"old server", Facts{VersionNum: 120022}.Check(), errclass.Terminal, errclass.ReasonUnsupportedDatabase,
			"PostgreSQL 12, 13 or later is needed"},
		{"replica", Facts{VersionNum: 150000, InRecovery: true, ReadOnly: true}.Check(), errclass.WaitingOnUser,
			errclass.ReasonReadOnly, "read-only replica"},
		{"read-only role", Facts{VersionNum: 150000, ReadOnly: true}.Check(), errclass.WaitingOnUser, errclass.ReasonReadOnly,
			"default_transaction_read_only"},
		{"refused connection", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, errclass.Transient, errclass.ReasonUnreachable,
			"connection refused"},
		{"unknown host", &net.DNSError{Name: "db", IsNotFound: true}, errclass.Transient, errclass.ReasonUnreachable,
			`"db" does not resolve`},
		{"DNS timeout", &net.DNSError{Name: "db", IsTimeout: true}, errclass.Transient,
			errclass.ReasonUnreachable, "no answer in time"},
		{"deadline", context.DeadlineExceeded, errclass.Transient, errclass.ReasonUnreachable, "no answer in time"},
		{"canceled context", context.Canceled, errclass.Transient, errclass.ReasonUnexpectedError, "canceled"},
		{"lost connection", io.ErrUnexpectedEOF, errclass.Transient, errclass.ReasonUnreachable, "the connection was lost"},
		{"closed connection", pgconn.ErrConnClosed, errclass.Transient, errclass.ReasonUnreachable, "the connection was lost"},
		{"expired certificate", x509.CertificateInvalidError{Cert: &x509.Certificate{}, Reason: x509.Expired},
			errclass.WaitingOnUser, errclass.ReasonTLSFailed, "expired"},
		{"TLS alert", errors.New("remote error: tls: protocol version not supported"), errclass.WaitingOnUser,
			errclass.ReasonTLSFailed, "protocol version not supported"},
		{"missing client certificate", errors.New("remote error: tls: certificate required"), errclass.WaitingOnUser,
			errclass.ReasonTLSFailed, "clientCertificateSecretRef"},
		{"revoked client certificate", errors.New("remote error: tls: revoked certificate"), errclass.WaitingOnUser,
			errclass.ReasonTLSFailed, "refuses the client certificate (revoked certificate)"},
		{"unknown error", errors.New("what\nis this"), errclass.Transient, errclass.ReasonUnexpectedError, "what is this"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := Classify(fmt.Errorf("inspect: %w", test.err))
			if f.Class != test.class || f.Reason != test.reason || !strings.Contains(f.Message, test.wantText) {
				t.Errorf("got %s, %s: %s", f.Class, f.Reason, f.Message)
			}
		})
	}
	must.Equal(t, Classify(nil), errclass.Failure{}, "no error")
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
