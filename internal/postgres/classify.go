package postgres

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/tlscert"
)

// queryError is a query error together with its target.
type queryError struct {
	config *Config
	cause  error
}

func (e *queryError) Error() string { return Classify(e).Message }

func (e *queryError) Unwrap() error { return e.cause }

// At adds the target to a query error, so that its message names the database. If err is nil or a
// connection error, which already names its target, At returns it unchanged.
func At(c *Config, err error) error {
	var (
		connectErr *ConnectError
		driver     *pgconn.ConnectError
	)
	if err == nil || errors.As(err, &connectErr) || errors.As(err, &driver) {
		return err
	}
	return &queryError{config: c, cause: err}
}

// Classify converts a connection or query error into an errclass.Failure, and nil into the zero value.
// The message names the target if the error carries one, and quotes the server only after login.
func Classify(err error) errclass.Failure {
	if err == nil {
		return errclass.Failure{}
	}
	var (
		connectErr *ConnectError
		driver     *pgconn.ConnectError
		query      *queryError
	)
	switch {
	case errors.As(err, &connectErr):
		return withTarget(classifyConnect(connectErr), connectErr.config.String())
	case errors.As(err, &driver):
		return withTarget(classifyLogin(err, attempt{}), targetOf(driver.Config))
	case errors.As(err, &query):
		return withTarget(classifyQuery(query.cause), query.config.String())
	default:
		return classifyQuery(err)
	}
}

// unexpandedVariable matches ${NAME}, ${NAME:-default}, $(NAME), and $SOME_NAME if it is the whole text.
var unexpandedVariable = regexp.MustCompile(`\$\{\w+[^}]*\}|\$\(\w+\)|^\$[A-Z]+_[A-Z0-9_]+$`)

// attempt holds the facts about a login that its error message depends on. It is the zero value for a
// query, and for a connection that the driver opened by itself.
type attempt struct {
	Options
	host          string
	timeout       time.Duration // zero if the caller stopped waiting first
	lacksPassword bool
}

// classifyCause classifies a failed connection without regard to the names of its user and database.
func (e *ConnectError) classifyCause() errclass.Failure {
	settings := e.config.settings
	return classifyLogin(e.cause, attempt{
		Options: e.config.options, host: settings["host"], timeout: e.timeout, lacksPassword: settings["password"] == "",
	})
}

// classifyConnect is classifyCause, but points out a part of the URL that looks like a variable. The message
// omits the variable's name, which can be part of the password.
func classifyConnect(err *ConnectError) errclass.Failure {
	failure := err.classifyCause()
	isRejected := failure.Reason == errclass.ReasonAuthenticationFailed
	hasVariable := func(setting string) bool { return unexpandedVariable.MatchString(err.config.settings[setting]) }
	inRejectedPassword := isRejected && hasVariable("password")
	if inRejectedPassword || slices.ContainsFunc([]string{"host", "user", "dbname"}, hasVariable) {
		failure.Message += ". The URL seems to contain an unexpanded variable: replace that with its value"
	}
	return failure
}

func withTarget(f errclass.Failure, target string) errclass.Failure {
	f.Message = target + ": " + f.Message
	return f
}

func transient(reason, message string) errclass.Failure {
	return errclass.Failure{Class: errclass.Transient, Reason: reason, Message: message}
}

func waitingOnUser(reason, message string) errclass.Failure {
	return errclass.Failure{Class: errclass.WaitingOnUser, Reason: reason, Message: message}
}

func terminal(reason, message string) errclass.Failure {
	return errclass.Failure{Class: errclass.Terminal, Reason: reason, Message: message}
}

// classifyLogin classifies a connection error. It quotes neither the server nor an unrecognized error of
// the driver, because both could echo the credentials.
func classifyLogin(err error, a attempt) errclass.Failure {
	server, fromServer := errors.AsType[*pgconn.PgError](err)
	if !fromServer {
		return classify(err, a, "the login failed: check the URL's authentication settings and the server's log")
	}
	failure := lookupState(server)
	// Only the server knows whether the role needs a password, so a missing one is no error before the login.
	if failure == states["28P01"] && a.lacksPassword {
		failure.Message = "the server requires a password, but no password was found: put it in " +
			cmp.Or(a.PasswordPlace, "the URL")
	}
	if isState(server.Code) {
		failure.Message += " (SQLSTATE " + server.Code + ")"
	}
	return failure
}

func classifyQuery(err error) errclass.Failure {
	return classify(err, attempt{}, display.Printable(err.Error()))
}

// classify classifies any error. unrecognized describes the error if its kind is unknown.
func classify(err error, a attempt, unrecognized string) errclass.Failure {
	var (
		known  *errclass.Failure
		server *pgconn.PgError
	)
	if failure, found := classifyRejection(err); found {
		return failure
	}
	switch {
	case errors.As(err, &known):
		return *known
	case errors.As(err, &server):
		return classifyState(server)
	case strings.Contains(err.Error(), "require_auth check failed"):
		return waitingOnUser(errclass.ReasonAuthenticationFailed, "the server's authentication method is not allowed "+
			"with spec.database.host or by require_auth: use scram-sha-256 in pg_hba.conf")
	case strings.Contains(err.Error(), "channel binding required"):
		return waitingOnUser(errclass.ReasonAuthenticationFailed, "the server does not offer channel binding, which "+
			"the URL's channel_binding requires: use TLS and scram-sha-256 on the server")
	case strings.Contains(err.Error(), "ValidateConnect failed"):
		return waitingOnUser(errclass.ReasonReadOnly, "no host in the URL satisfies target_session_attrs: "+
			"check the hosts, or wait for the failover to end")
	}
	if failure, found := classifyTLS(err, a.TLSNames); found {
		return failure
	}
	return classifyNetwork(err, a, unrecognized)
}

func classifyTLS(err error, names tlscert.Names) (errclass.Failure, bool) {
	message, found := tlscert.DescribeError(err, names)
	if errors.As(err, new(x509.HostnameError)) {
		message += ". If its CA signs only this server, as on Cloud SQL, provide that CA and set sslmode=verify-ca " +
			"in the URL. In spec.database, use caSecretRef with sslMode: require"
	}
	if found {
		return waitingOnUser(errclass.ReasonTLSFailed, message), true
	}
	var header tls.RecordHeaderError
	switch {
	case strings.Contains(err.Error(), "server refused TLS connection"):
		message = "the server does not offer TLS, which the URL or the manifest requires: enable ssl on the server"
	case errors.As(err, &header), strings.Contains(err.Error(), "tls: "):
		message = "the TLS handshake failed (" + display.Printable(rootCause(err)) +
			"): check the TLS settings of the URL and the server"
	default:
		return errclass.Failure{}, false
	}
	return waitingOnUser(errclass.ReasonTLSFailed, message), true
}

func classifyNetwork(err error, a attempt, unrecognized string) errclass.Failure {
	var (
		name    *net.DNSError
		network net.Error
	)
	unreachable := func(message string) errclass.Failure { return transient(errclass.ReasonUnreachable, message) }
	switch {
	case errors.As(err, &name) && name.IsNotFound:
		return unreachable(fmt.Sprintf("the host name %q does not resolve: check the URL and DNS",
			display.Printable(name.Name)))
	case errors.Is(err, context.Canceled):
		return transient(errclass.ReasonUnexpectedError, "the operation was canceled and can be retried")
	case timedOut(err):
		fact := "no answer in time"
		if a.timeout > 0 {
			fact += " (the connection timeout is " + display.Duration(a.timeout) + ")"
		}
		return unreachable(fact + ": " +
			a.Dialer.UnreachableAdvice(a.host, "check the host, port, server load, and any firewall or pooler"))
	case errors.As(err, &network):
		return unreachable("cannot reach the server (" + display.Printable(rootCause(err)) + "): " +
			a.Dialer.UnreachableAdvice(a.host, "check the host, port and any firewall, and that the server is running"))
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, net.ErrClosed),
		errors.Is(err, pgconn.ErrConnClosed):
		return unreachable("the connection was lost: if this persists, check the logs of the server and any proxy")
	default:
		return transient(errclass.ReasonUnexpectedError, "unexpected error: "+unrecognized)
	}
}

func timedOut(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || pgconn.Timeout(err) {
		return true
	}
	var network net.Error
	return errors.As(err, &network) && network.Timeout()
}

// rootCause returns the text of the innermost error. The outer errors only repeat addresses.
func rootCause(err error) string {
	for {
		switch wrapper := err.(type) { //nolint:errorlint // this walks the chain itself
		case interface{ Unwrap() error }:
			if wrapper.Unwrap() == nil {
				return err.Error()
			}
			err = wrapper.Unwrap()
		case interface{ Unwrap() []error }:
			err = wrapper.Unwrap()[0]
		default:
			return err.Error()
		}
	}
}

// targetOf is Config.String for pgx's own configuration.
func targetOf(config *pgconn.Config) string {
	hosts := []string{config.Host}
	ports := []string{fmt.Sprint(config.Port)}
	for _, fallback := range config.Fallbacks {
		host := fallback.Host
		port := fmt.Sprint(fallback.Port)
		// sslmode=prefer has each host twice: with TLS and without.
		if last := len(hosts) - 1; hosts[last] == host && ports[last] == port {
			continue
		}
		hosts = append(hosts, host)
		ports = append(ports, port)
	}
	return Config{settings: map[string]string{
		"host": strings.Join(hosts, ","), "port": strings.Join(ports, ","), "dbname": config.Database, "user": config.User,
	}}.String()
}

// classifyRejection classifies errors with which the operator rejected a server or its response.
func classifyRejection(err error) (errclass.Failure, bool) {
	var (
		response *egress.ResponseError
		refused  *egress.RefusedError
		scan     pgx.ScanArgError
	)
	switch {
	case errors.As(err, &refused):
		return waitingOnUser(errclass.ReasonAddressNotAllowed, refused.Error()), true
	case errors.As(err, &response) && response.Slow:
		return transient(errclass.ReasonUnreachable, response.Problem), true
	case errors.As(err, &response):
		return waitingOnUser(errclass.ReasonProtocolViolation, response.Problem), true
	case errors.As(err, &scan):
		// Do not quote the driver's error, which contains the column's value.
		return waitingOnUser(errclass.ReasonProtocolViolation,
			fmt.Sprintf("column %d of the response has an unexpected type: check that the URL names the right server",
				scan.ColumnIndex+1)), true
	case errors.Is(err, pgx.ErrNoRows),
		strings.Contains(err.Error(), "number of field descriptions must equal"): // pgx has no sentinel
		return waitingOnUser(errclass.ReasonProtocolViolation,
			"the response has unexpected rows or columns: check that the URL names the right server"), true
	}
	return errclass.Failure{}, false
}
