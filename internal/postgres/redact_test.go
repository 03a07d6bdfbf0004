package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/property"
)

// connectErrors are typical errors from servers, poolers and the network.
var connectErrors = []error{
	&pgconn.PgError{Severity: "FATAL", Code: "28P01", Message: `password authentication failed for user "inbox"`},
	&pgconn.PgError{Severity: "FATAL", Code: "28000",
		Message: `no pg_hba.conf entry for host "10.0.0.1", user "inbox", database "shop", no encryption`},
	&pgconn.PgError{Severity: "FATAL", Code: "3D000", Message: `database "shop" does not exist`},
	&pgconn.PgError{Severity: "FATAL", Code: "53300", Message: "sorry, too many clients already"},
	&pgconn.PgError{Severity: "FATAL", Code: "57P03", Message: "the database system is starting up"},
	&pgconn.PgError{Severity: "FATAL", Code: "08P01", Message: "no such user: inbox"},
	&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED},
	&net.DNSError{Name: "db", IsNotFound: true},
	context.DeadlineExceeded, io.ErrUnexpectedEOF,
	&pgconn.PgError{Severity: "FATAL", Code: "XX000", Message: "Tenant or user not found"},
	errors.New("expected AuthenticationSASLFinal message but received unexpected message *pgproto3.DataRow"),
}

// passwords generates arbitrary passwords, including words from the operator's own messages. It
// omits those that look like a variable, because they get a hint.
func passwords() *rapid.Generator[string] {
	return rapid.OneOf(
		rapid.StringN(1, 40, -1),
		rapid.SampledFrom([]string{"a", "e", "wrong", "password", "no such user", "server", "(redacted)", "inbox",
			"shop", "28P01", "pg_hba.conf", "%s", "Xk29-fqLm-77"}),
	).Filter(func(password string) bool { return !unexpandedVariable.MatchString(password) })
}

func messageWith(t *rapid.T, password string, cause error) string {
	t.Helper()
	c, err := Parse("postgresql://inbox:" + url.PathEscape(password) + "@db/shop")
	if err != nil {
		t.Skip("a URL cannot hold this password")
	}
	return Classify(fmt.Errorf("assess: %w", &ConnectError{config: c, cause: cause})).Message
}

// If the message depended on the password, its gaps would reveal the password.
func TestClassify_IsIndependentOfPassword(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		cause := rapid.SampledFrom(connectErrors).Draw(t, "failure")
		one, other := passwords().Draw(t, "one"), passwords().Draw(t, "other")
		if first, second := messageWith(t, one, cause), messageWith(t, other, cause); first != second {
			t.Fatalf("with %q: %s\nwith %q: %s", one, first, other, second)
		}
	})
}

// No error shows an echoed password during login. After login, classes 08 and 28 and the Detail
// field do not.
func TestClassify_OmitsEchoedPassword(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		one, other := passwords().Draw(t, "one"), passwords().Draw(t, "other")
		for _, code := range []string{"28000", "3D000", "42501", "XX000", "P0001", "", "not a code"} {
			echo := func(password string) error {
				return &pgconn.PgError{Code: code, Message: "tenant x" + password + "x not found", Detail: password}
			}
			if first, second := messageWith(t, one, echo(one)), messageWith(t, other, echo(other)); first != second {
				t.Fatalf("with %s: %s\nwith %s: %s", one, first, other, second)
			}
		}
		for _, echo := range []*pgconn.PgError{
			{Code: "08006", Message: one}, {Code: "28P01", Message: one}, {Code: "XX000", Detail: one},
		} {
			if got := Classify(echo); got != Classify(&pgconn.PgError{Code: echo.Code}) {
				t.Fatalf("with %s: %s", one, got.Message)
			}
		}
	})
}

func TestClassify_PointsOutUnexpandedVariable(t *testing.T) {
	message := func(password, code string) string {
		config := must.Get(Parse("postgresql://inbox:" + password + "@db/shop")).Or(t)
		return Classify(&ConnectError{config: config, cause: &pgconn.PgError{Code: code}}).Message
	}
	const hint = ". The URL seems to contain an unexpanded variable: replace that with its value"
	plain := message("hunter2", "28P01")
	for _, password := range []string{"${POSTGRES_PASSWORD}", "a${DB:-!ChangeMe!}b", "$(PASSWORD)", "$DB_PASSWORD"} {
		must.Equal(t, message(password, "28P01"), plain+hint, password)
		must.Equal(t, message(password, "3D000"), message("hunter2", "3D000"), "the password was accepted")
	}
	must.Equal(t, message("pa$$WORD_1", "28P01"), plain)

	config := must.Get(Parse("postgresql://inbox:hunter2@db/${POSTGRES_DB}")).Or(t)
	must.Contain(t, Classify(&ConnectError{config: config, cause: &pgconn.PgError{Code: "3D000"}}).Message, hint)
}

func TestRedactError_KeepsOnlyPrimaryMessage(t *testing.T) {
	t.Cleanup(func() { showRowData.Store(false) })
	for _, test := range []struct{ code, message, inLogs, inCLI string }{
		{"42P01", `relation "audit" does not exist`, `relation "audit" does not exist`, `relation "audit" does not exist`},
		{"42501", "Zugriff\x1b[2J\nverweigert", "Zugriff [2J verweigert", "Zugriff [2J verweigert"},
		{"XX000", strings.Repeat("é", 100_000), strings.Repeat("é", 300) + "...", strings.Repeat("é", 300) + "..."},
		{"22P02", `invalid input syntax: "alice"`, "", `invalid input syntax: "alice"`},
		{"P0001", "alice has too many orders", "", "alice has too many orders"},
		{"28P01", "hunter2 is wrong", "", ""},
		{"08P01", "no such user: hunter2", "no such user", "no such user"},
		{"", "hunter2", "", ""},
	} {
		for rowData, message := range map[bool]string{false: test.inLogs, true: test.inCLI} {
			showRowData.Store(rowData)
			got := redactError(&pgconn.PgError{Severity: "ERROR", Code: test.code, Message: test.message,
				Detail: "hunter2", Hint: "hunter2", Where: "hunter2", TableName: "hunter2", Routine: "hunter2"}, true)
			want := pgconn.PgError{Severity: "ERROR", SeverityUnlocalized: "ERROR", Code: test.code, Message: message}
			must.Equal(t, *got, want, test.code, "with row data:", rowData)
		}
	}
}

func TestRedactError_PreservesClassification(t *testing.T) {
	received := &pgconn.PgError{Severity: "FATAL", Code: "08P01", Message: "xyz: unsupported startup parameter: hunter2"}
	received = redactError(received, false)
	must.Equal(t, received.Severity, "FATAL", "severity")
	if !refusesStartupParameter(received) {
		t.Errorf("the redacted pooler error is not recognized: %s", received.Message)
	}
	if strings.Contains(received.Message, "hunter2") {
		t.Errorf("the error is not redacted: %s", received.Message)
	}
	policy := &pgconn.PgError{Severity: "ERROR", Code: "42501", Message: "x", Routine: "check_enable_rls"}
	if !HidesRows(redactError(policy, true)) {
		t.Error("the redacted row-level security error is not recognized")
	}
}

func TestClassify_RedactsUnexpectedError(t *testing.T) {
	c := must.Get(Parse("postgresql://inbox:hunter22x@db/shop")).Or(t)
	message := Classify(&ConnectError{config: c, cause: errors.New("got hunter22x and a half")}).Message
	if !strings.HasPrefix(message, "db:5432/shop as inbox: unexpected error: ") || strings.Contains(message, "hunter22x") {
		t.Error(message)
	}
}
