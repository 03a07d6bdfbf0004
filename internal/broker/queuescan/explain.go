package queuescan

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/tlscert"
)

// explainedError says why a queue could not be read, where, and what to do. It contains no credentials,
// and does not quote the server.
type explainedError struct{ message string }

func (e *explainedError) Error() string { return e.message }

func explainf(format string, args ...any) error {
	return &explainedError{message: fmt.Sprintf(format, args...)}
}

// explain converts an error from reading the target into one that is safe to show. The message is the
// same in every run, so that a repeated failure does not change the status.
func explain(target Target, err error) error {
	var (
		explained *explainedError
		reply     redis.Error
	)
	switch {
	case errors.As(err, &explained):
		return explained
	case target.database != nil:
		return explainDoctrine(target, err)
	case errors.As(err, &reply):
		return explainRedis(target, reply.Error())
	default:
		return explainNetwork(target, err)
	}
}

func explainNetwork(target Target, err error) error {
	var (
		node       *nodeError
		operation  *net.OpError
		resolution *net.DNSError
		refused    *egress.RefusedError
		response   *egress.ResponseError
	)
	advice := func(general string) string { return target.Dialer.UnreachableAdvice(target.hostname(), general) }
	where := target.Server()
	if errors.As(err, &node) {
		err = node.cause
		where += node.suffix
	}
	if problem := describeTLSError(err, target.TLSNames); problem != "" {
		return explainf("%s: %s", where, problem)
	}
	switch {
	case errors.As(err, &refused):
		return explainf("%s: %s", where, refused)
	case errors.As(err, &response):
		return explainf("%s: %s", where, response)
	case errors.As(err, &resolution) && !resolution.IsTimeout:
		return explainf("%s: the host name cannot be resolved", where)
	case timedOut(err):
		if master := target.masterName(); master != "" {
			where += ", or the master " + master + " behind it,"
		}
		return explainf("%s did not answer within %s: %s", where, target.timeout, advice("check its address and load"))
	case errors.As(err, &operation) && operation.Op == "dial":
		return explainf("%s: the connection was refused: %s", where, advice("check the host, port and any firewall"))
	case errors.As(err, &operation), errors.Is(err, syscall.ECONNRESET), errors.Is(err, io.EOF),
		errors.Is(err, io.ErrUnexpectedEOF):
		return explainf("%s: the connection was lost: check whether the port requires TLS or a client certificate",
			where)
	case errors.Is(err, context.Canceled):
		return explainf("%s: the scan was canceled", where)
	default:
		return invalidResponse(where)
	}
}

// invalidResponse never quotes the response. That would expose the output of an arbitrary server to
// everyone who can read the resource.
func invalidResponse(where string) error {
	return explainf("%s: the response is invalid: check that the URL points to a Redis server", where)
}

func timedOut(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return true
	}
	var network net.Error
	return errors.As(err, &network) && network.Timeout()
}

// describeTLSError returns a message for a TLS error, or "" for any other error.
func describeTLSError(err error, names tlscert.Names) string {
	problem, found := tlscert.DescribeError(err, names)
	var plain tls.RecordHeaderError
	switch text := err.Error(); {
	case found:
		return problem
	case errors.As(err, &plain):
		return "the port does not use TLS: correct the port or the URL's scheme"
	case strings.Contains(text, "tls: "):
		detail := display.Printable(text[strings.LastIndex(text, "tls: "):])
		return "the TLS handshake failed (" + detail + "): " +
			"check the server's TLS versions, ciphers and client certificate settings"
	}
	return ""
}

// explainDoctrine converts a database error into a message that names the table where possible.
func explainDoctrine(target Target, err error) error {
	name, _ := target.doctrineTable()
	table := name.Sanitize()
	var response *pgconn.PgError
	if errors.As(err, &response) && !postgres.HidesRows(err) {
		switch response.Code {
		case "42703": // undefined_column
			fact := table + " lacks " + missingColumn(response.Message) + " of a Symfony Doctrine transport table"
			if target.Undeclared {
				return explainf("%s", fact)
			}
			return explainf("%s: add it, or correct queue.table", fact)
		case "42501": // insufficient_privilege
			if len(name) == 2 && strings.Contains(response.Message, "for schema") {
				return explainf("the role may not read the messages: GRANT USAGE ON SCHEMA %s and GRANT SELECT ON %s to it",
					name[:1].Sanitize(), table)
			}
			return explainf("the role may not read the messages: GRANT SELECT ON %s to it", table)
		case "57014": // query_canceled
			return explainf("reading %s took too long: check the table's size and the server's load", table)
		}
	}
	failure := postgres.Classify(err)
	_, inLogin := errors.AsType[*postgres.ConnectError](err)
	isWrongTable := failure.Reason == errclass.ReasonSchemaMismatch || failure.Reason == errclass.ReasonAmbiguousTable
	switch {
	case errors.Is(err, postgres.ErrNotFound) && target.Undeclared:
		return explainf("%s has no table %s", target.Server(), table)
	case errors.Is(err, postgres.ErrNotFound):
		return explainf("%s has no table %s: run the application's migrations or messenger:setup-transports, or check queue.table",
			target.Server(), table)
	case errors.Is(err, context.DeadlineExceeded) && !inLogin:
		return explainf("%s did not answer in time: check its load", target.Server())
	case isWrongTable && !target.Undeclared:
		return explainf("%s (see queue.table)", failure.Message)
	}
	return explainf("%s", failure.Message)
}

var quotedColumn = regexp.MustCompile(`"(id|body|headers|queue_name|created_at|available_at|delivered_at)"`)

// missingColumn names the column in the server's undefined_column message, and repeats nothing else of it.
func missingColumn(message string) string {
	if match := quotedColumn.FindStringSubmatch(message); match != nil {
		return "the column " + match[1]
	}
	return "a column"
}

// The commands and error codes that may appear in messages. Other server text is never displayed.
var (
	deniedCommand = regexp.MustCompile(
		`'(xinfo|xinfo\|groups|xpending|xrange|zrevrange|cluster|cluster\|shards|cluster\|slots|command|select)' command`)
	redisCode = regexp.MustCompile(`^(LOADING|BUSY|MASTERDOWN|MISCONF|OOM|READONLY|TRYAGAIN|DENIED)\b`)
)

// explainRedis converts the text of an error reply into a message.
func explainRedis(target Target, reply string) error {
	server := target.Server()
	stream, delayed := target.streamKeys()
	code, _, _ := strings.Cut(reply, " ")
	switch command := deniedCommand.FindStringSubmatch(reply); {
	case code == "WRONGTYPE":
		return explainf("%s: the key %s or %s has another type than Symfony uses: check queue.name",
			server, stream, delayed)
	case code == "WRONGPASS", code == "NOAUTH", strings.HasPrefix(reply, "ERR AUTH"):
		return explainf("%s refused the user or the password: correct the DSN", server)
	case code == "NOPERM" && command != nil:
		return explainf("%s: a command is denied: grant it with ACL SETUSER (+%s)", server, command[1])
	case code == "NOPERM":
		return explainf("%s: a key is denied: grant it with ACL SETUSER (~%s ~%s)", server, stream, delayed)
	case code == "CLUSTERDOWN":
		return explainf("%s: some cluster slots have no node: check redis-cli cluster info", server)
	case strings.Contains(reply, "cluster support disabled"):
		return explainf("%s is not a cluster: use a single host in the DSN", server)
	case code == "MOVED":
		return explainf("%s is a cluster node: list several hosts in the DSN, as in redis://a:6379,redis://b:6379/stream",
			server)
	default:
		return explainf("%s returned %s: see its log", server, cmp.Or(redisCode.FindString(reply), "an error"))
	}
}
