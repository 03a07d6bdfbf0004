//go:build integration

package postgres_test

import (
	"encoding/pem"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/dnstest"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestConnect_SetsSessionLimits(t *testing.T) {
	conn := connect.Limited(t, connect.Config(t, pgtest.Shared(t).NewDatabase(t)),
		postgres.Limits{StatementTimeout: 7 * time.Second, ApplicationName: "drill"})
	for setting, want := range map[string]string{
		"statement_timeout": "7s", "jit": "off", "lock_timeout": "2s", "idle_in_transaction_session_timeout": "30s",
		"TimeZone": "UTC", "client_encoding": "UTF8", "application_name": "drill",
	} {
		must.Equal(t, currentSetting(t, conn, setting), want, setting)
	}
}

func TestConnect_ClassifiesFailures(t *testing.T) {
	s := pgtest.Run(t, pgtest.Options{}) // a separate server, because roles are global
	pgtest.ExecuteAt(t, s.URL("postgres"),
		"CREATE ROLE limited LOGIN PASSWORD 'p' CONNECTION LIMIT 0",
		"CREATE ROLE barred LOGIN PASSWORD 'p'", "CREATE DATABASE private", "REVOKE CONNECT ON DATABASE private FROM PUBLIC",
		"CREATE ROLE expired LOGIN PASSWORD 'hunter22' VALID UNTIL '2020-01-01'", "CREATE ROLE nologin PASSWORD 'p'",
		"CREATE DATABASE closed ALLOW_CONNECTIONS false", "CREATE DATABASE full_up CONNECTION LIMIT 0",
		"CREATE ROLE plain LOGIN PASSWORD 'p'")
	address := strings.TrimPrefix(closedPort(t), "127.0.0.1:")
	tests := []struct {
		name, url string
		class     errclass.Class
		reason    string
		wantText  []string
	}{
		{"wrong password", s.URLFor("postgres", "hunter22", "postgres"), errclass.WaitingOnUser,
			errclass.ReasonAuthenticationFailed,
			[]string{s.Host(), "postgres as postgres: wrong password", "28P01"}},
		{"unknown user", s.URLFor("nobody", "hunter22", "postgres"), errclass.WaitingOnUser,
			errclass.ReasonAuthenticationFailed, []string{"as nobody"}},
		{"unknown database", s.URL("no_such"), errclass.WaitingOnUser, errclass.ReasonDatabaseNotFound,
			[]string{"create it", `no_such`}},
		{"database without CONNECT", s.URLFor("barred", "p", "private"), errclass.WaitingOnUser,
			errclass.ReasonPermissionDenied, []string{"GRANT CONNECT ON DATABASE"}},
		{"expired password", s.URLFor("expired", "hunter22", "postgres"), errclass.WaitingOnUser,
			errclass.ReasonAuthenticationFailed,
			[]string{"wrong password", "expired password (VALID UNTIL)", "server's log"}},
		{"NOLOGIN role", s.URLFor("nologin", "p", "postgres"), errclass.WaitingOnUser,
			errclass.ReasonAuthenticationFailed, []string{"ALTER ROLE ... LOGIN"}},
		{"ALLOW_CONNECTIONS false", s.URL("closed"), errclass.WaitingOnUser,
			errclass.ReasonUnreachable, []string{"ALLOW_CONNECTIONS true"}},
		{"database connection limit", s.URLFor("plain", "p", "full_up"), errclass.Transient,
			errclass.ReasonTooManyConnections, []string{"ALTER DATABASE ... CONNECTION LIMIT"}},
		{"role connection limit", s.URLFor("limited", "p", "postgres"), errclass.Transient,
			errclass.ReasonTooManyConnections, []string{"ALTER ROLE ... CONNECTION LIMIT"}},
		{"server without TLS", withOption(t, s.URL("postgres"), "sslmode", "require"), errclass.WaitingOnUser,
			errclass.ReasonTLSFailed,
			[]string{"does not offer TLS"}},
		{"closed port", "postgresql://u:hunter22@127.0.0.1:" + address + "/d", errclass.Transient,
			errclass.ReasonUnreachable,
			[]string{"127.0.0.1:" + address + "/d as u: cannot reach the server (connection refused)"}},
		{"unresponsive host", "postgresql://u:hunter22@" + unresponsiveHost(t) + "/d?connect_timeout=1", errclass.Transient,
			errclass.ReasonUnreachable,
			[]string{"no answer in time (the connection timeout is 1s): check"}},
		{"unknown host", "postgresql://u:hunter22@no-such-host.invalid/d", errclass.Transient,
			errclass.ReasonUnreachable,
			[]string{"no-such-host.invalid:5432/d as u: "}},
		{"unmet target_session_attrs", withOption(t, s.URL("postgres"), "target_session_attrs", "standby"),
			errclass.WaitingOnUser, errclass.ReasonReadOnly,
			[]string{"target_session_attrs"}},
		{"unknown server option", withOption(t, s.URL("postgres"), "options", "-c no_such=1"),
			errclass.WaitingOnUser,
			errclass.ReasonInvalidURL, []string{"correct the `options`", "42704"}},
		{"invalid option value", withOption(t, s.URL("postgres"), "options", "-c work_mem=hunter22"),
			errclass.WaitingOnUser,
			errclass.ReasonInvalidURL, []string{"correct the `options`", "22023"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := connectFailure(t, connect.Config(t, test.url))
			if f.Class != test.class || f.Reason != test.reason {
				t.Errorf("got %s, %s: %s", f.Class, f.Reason, f.Message)
			}
			must.Contain(t, f.Message, test.wantText...)
			if strings.Contains(f.Message, "hunter22") {
				t.Errorf("the message contains the password: %s", f.Message)
			}
		})
	}
}

func TestConnect_GetsPastSilentAddress(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	port := strconv.Itoa(s.Port())
	silent := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.2:"+port)).Or(t)
	must.Cleanup(t, silent.Close)
	policy := dnstest.InPod(t, egress.Policy{}, map[string]string{"db.test": "127.0.0.2,127.0.0.1"})
	addresses := must.Get(egress.Dialer{Policy: policy}.Lookup(t.Context(), "db.test.")).Or(t)
	must.EqualList(t, addresses, []string{"127.0.0.2", "127.0.0.1"})
	// With sslmode=prefer and a server without TLS, pgx tries the silent address twice.
	rawURL := "postgresql://postgres:" + s.Password() + "@db.test.:" + port + "/postgres?connect_timeout=1"
	c := must.Get(postgres.ParseWith(rawURL, policy)).Or(t)

	// On a busy machine the working address can time out too, so the test repeats each attempt.
	wait.Until(t, "a connection", func() bool {
		conn, err := c.Connect(t.Context(), postgres.Limits{})
		return err == nil && conn.Close(t.Context()) == nil
	})
	wait.Until(t, "a pool", func() bool {
		return readFacts(t.Context(), c, postgres.Limits{}) == nil
	})
}

func TestConnect_EnforcesSSLMode(t *testing.T) {
	s := pgtest.Run(t, pgtest.Options{ListenAddress: "0.0.0.0", TLS: true, HBA: []string{"hostnossl all all all reject"}})
	server := httptest.NewTLSServer(nil)
	t.Cleanup(server.Close)
	wrongCA := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	plain := strings.Split(s.URL("postgres"), "?")[0] + "?sslmode="
	otherName := strings.Replace(plain, "127.0.0.1", "127.0.0.2", 1)

	accepted := []struct {
		name, url string
		ca        []byte
	}{
		{"verify-full with the CA as a file", s.URL("postgres"), nil},
		{"verify-full with the CA", plain + "verify-full", s.CAPEM()},
		{"verify-ca with host name mismatch", otherName + "verify-ca", s.CAPEM()},
		{"require with CA and host name mismatch", otherName + "require", s.CAPEM()},
		{"prefer with the CA", plain + "prefer", s.CAPEM()},
		{"require without a CA", plain + "require", nil},
		{"prefer without a CA", plain + "prefer", nil},
	}
	for _, test := range accepted {
		t.Run(test.name, func(t *testing.T) {
			var encrypted bool
			err := connect.Limited(t, tlsConfig(t, test.url, test.ca, nil), postgres.Limits{}).
				QueryRow(t.Context(), "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()").Scan(&encrypted)
			if err != nil || !encrypted {
				t.Errorf("encrypted %t, %v", encrypted, err)
			}
		})
	}

	refused := []struct {
		name, url string
		ca        []byte
		wantText  string
	}{
		{"no encryption", plain + "disable", nil, "accepts only encrypted connections"},
		{"verify-full with host name mismatch", otherName + "verify-full", s.CAPEM(), "another host name"},
		{"verify-full with the wrong CA", plain + "verify-full", wrongCA, "an untrusted CA"},
		{"verify-ca with the wrong CA", plain + "verify-ca", wrongCA, "an untrusted CA"},
		{"require with the wrong CA", plain + "require", wrongCA, "an untrusted CA"},
		{"prefer with the wrong CA", plain + "prefer", wrongCA, "an untrusted CA"},
		{"verify-full with system CAs", plain + "verify-full&sslrootcert=system", nil,
			"an untrusted CA"},
	}
	for _, test := range refused {
		t.Run(test.name, func(t *testing.T) {
			f := connectFailure(t, tlsConfig(t, test.url, test.ca, nil))
			if f.Class != errclass.WaitingOnUser || f.Reason != errclass.ReasonTLSFailed ||
				!strings.Contains(f.Message, test.wantText) {
				t.Errorf("got %s, %s: %s", f.Class, f.Reason, f.Message)
			}
		})
	}
}

func tlsConfig(t *testing.T, rawURL string, ca []byte, client *tlscert.ClientCertificate) *postgres.Config {
	t.Helper()
	settings := must.Get(postgres.ParseURL(rawURL)).Or(t)
	options := postgres.Options{Dialer: egress.Dialer{Policy: connect.Policy()}, CA: tlscert.ParseCABundle(ca), Client: client}
	return must.Get(postgres.NewConfig(settings, options)).Or(t)
}

func TestClassify_QueryErrors(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	owner := connect.Open(t, url)
	pgtest.Execute(t, owner, "CREATE TABLE inbox (id int)", "CREATE TABLE private (id int)")
	reader := connect.Open(t, pgtest.NewRole(t, url).URL)
	limited := connect.Limited(t, connect.Config(t, url),
		postgres.Limits{StatementTimeout: 500 * time.Millisecond, LockTimeout: 50 * time.Millisecond})
	readOnly := connect.Open(t, withOption(t, url, "options", "-c default_transaction_read_only=on"))
	lock := must.Get(owner.Begin(t.Context())).Or(t)
	pgtest.Execute(t, lock, "LOCK TABLE inbox")

	tests := []struct {
		name, sql string
		conn      postgres.Querier
		class     errclass.Class
		reason    string
	}{
		{"statement timeout", "SELECT pg_sleep(30)", limited, errclass.Transient,
			errclass.ReasonStatementTimeout},
		{"lock timeout", "DELETE FROM inbox", limited, errclass.Transient, errclass.ReasonLockTimeout},
		{"missing privilege", "SELECT * FROM private", reader, errclass.WaitingOnUser, errclass.ReasonPermissionDenied},
		{"read-only session", "CREATE TABLE other (id int)", readOnly, errclass.WaitingOnUser, errclass.ReasonReadOnly},
		{"missing table", "SELECT * FROM no_such", limited, errclass.Terminal, errclass.ReasonUnexpectedError},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := test.conn.Exec(t.Context(), test.sql)
			if f := postgres.Classify(err); f.Class != test.class || f.Reason != test.reason {
				t.Errorf("got %s, %s: %s", f.Class, f.Reason, f.Message)
			}
		})
	}
	must.Succeed(t, lock.Rollback(t.Context()))
}

func TestApplyLocal_EndsWithTransaction(t *testing.T) {
	conn := connect.Open(t, pgtest.Shared(t).NewDatabase(t))
	tx := must.Get(conn.Begin(t.Context())).Or(t)
	must.Succeed(t, (postgres.Limits{LockTimeout: 123 * time.Millisecond}).ApplyLocal(t.Context(), tx))
	if got := currentSetting(t, tx, "lock_timeout"); got != "123ms" {
		t.Errorf("lock_timeout is %s in the transaction", got)
	}
	must.Succeed(t, tx.Commit(t.Context()))
	if got := currentSetting(t, conn, "lock_timeout"); got != "2s" {
		t.Errorf("lock_timeout is %s after the transaction", got)
	}
}

func TestConnect_RedactsQueryErrors(t *testing.T) {
	conn := connect.Open(t, pgtest.Shared(t).NewDatabase(t))
	for _, query := range []func() error{
		func() error {
			_, err := conn.Exec(t.Context(), // the Detail field quotes the key
				"CREATE TABLE keys (id text PRIMARY KEY); INSERT INTO keys VALUES ('hunter22'), ('hunter22')")
			return err
		},
		func() error {
			_, err := conn.Exec(t.Context(),
				"DO $$BEGIN RAISE EXCEPTION 'hunter22' USING DETAIL = 'hunter22', HINT = 'hunter22', "+
					"TABLE = 'hunter22'; END$$")
			return err
		},
		func() error { var n int; return conn.QueryRow(t.Context(), "SELECT 'hunter22'::int").Scan(&n) },
	} {
		err := query()
		if err == nil {
			t.Fatal("no error")
		}
		var server *pgconn.PgError
		if !errors.As(err, &server) || !strings.Contains(err.Error(), "SQLSTATE "+server.Code) {
			t.Errorf("the code is missing: %v", err)
		}
		if text := fmt.Sprintf("%v %+v %+v", err, err, server) +
			postgres.Classify(err).Message; strings.Contains(text, "hunter22") {
			t.Errorf("the error is not redacted: %s", text)
		}
	}
	if _, err := conn.Exec(t.Context(), "SELECT 1"); err != nil {
		t.Errorf("the session ended after ordinary errors: %v", err)
	}
}

func TestConnect_KeepsFloatPrecision(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	admin := connect.Open(t, url)
	pgtest.Execute(t, admin, fmt.Sprintf("ALTER ROLE postgres IN DATABASE %q SET extra_float_digits = -15",
		connect.Config(t, url).Database()))
	var pi float64
	if err := connect.Open(t, url).QueryRow(t.Context(), "SELECT pi()").Scan(&pi); err != nil || pi != math.Pi {
		t.Errorf("got %v, %v", pi, err)
	}
}
