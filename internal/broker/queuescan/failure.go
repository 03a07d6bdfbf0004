package queuescan

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/tlscert"
)

// Reasons of a Failure. Doctrine transports can also fail with any reason of package errclass.
const (
	ReasonUnreachable          = errclass.ReasonUnreachable
	ReasonAuthenticationFailed = errclass.ReasonAuthenticationFailed
	ReasonPermissionDenied     = errclass.ReasonPermissionDenied
	ReasonTLSFailed            = errclass.ReasonTLSFailed
	ReasonInvalidURL           = errclass.ReasonInvalidURL
	ReasonUnexpectedError      = errclass.ReasonUnexpectedError
	ReasonProtocolViolation    = errclass.ReasonProtocolViolation
	ReasonAddressNotAllowed    = errclass.ReasonAddressNotAllowed
	ReasonQueueNotFound        = "QueueNotFound" // no such table, stream, group, queue or virtual host
	ReasonNoAnswer             = "NoAnswer"      // the probe timed out
)

// Failure describes why a queue could not be read. It never contains credentials.
type Failure struct {
	Reason string
	// Message says what failed, where, and what to do.
	Message string
}

// Error returns the message.
func (f *Failure) Error() string { return f.Message }

func failed(reason, format string, args ...any) *Failure {
	return &Failure{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// Explain converts an error from reading the target into a *Failure. The message is stable between
// probes, so a repeated failure causes no status update.
func Explain(target Target, err error) error {
	var (
		failure *Failure
		reply   redis.Error
	)
	switch {
	case errors.As(err, &failure):
		return failure
	case target.database != nil:
		return explainDoctrine(target, err)
	case errors.As(err, &reply):
		return explainRedis(target, reply.Error())
	default:
		return explainNetwork(target, err)
	}
}

func explainNetwork(target Target, err error) *Failure {
	var (
		node       *nodeError
		operation  *net.OpError
		resolution *net.DNSError
		refused    *egress.RefusedError
		response   *egress.ResponseError
	)
	advice := func(general string) string { return egress.Current().UnreachableAdvice(target.hostname(), general) }
	where := target.Broker()
	if errors.As(err, &node) {
		err = node.cause
		where += node.suffix
	}
	if problem := describeTLSError(err); problem != "" {
		return failed(ReasonTLSFailed, "%s: %s", where, problem)
	}
	switch {
	case errors.As(err, &refused):
		return failed(ReasonAddressNotAllowed, "%s: %s", where, refused)
	case errors.As(err, &response) && !response.Slow:
		return failed(ReasonProtocolViolation, "%s: %s", where, response)
	case errors.As(err, &resolution) && !resolution.IsTimeout:
		return failed(ReasonUnreachable, "%s: the host name cannot be resolved", where)
	case timedOut(err):
		if master := target.masterName(); master != "" {
			where += ", or the master " + master + " behind it,"
		}
		return failed(ReasonNoAnswer, "%s did not answer within %s: %s", where, target.Timeout, advice("check its address and load"))
	case errors.As(err, &operation) && operation.Op == "dial":
		return failed(ReasonUnreachable, "%s: the connection was refused: %s", where, advice("check the host, port and any firewall"))
	case errors.As(err, &operation), errors.Is(err, syscall.ECONNRESET), errors.Is(err, io.EOF),
		errors.Is(err, io.ErrUnexpectedEOF):
		return failed(ReasonUnreachable,
			"%s: the connection was lost: check whether the port requires TLS or a client certificate", where)
	case errors.Is(err, context.Canceled):
		return failed(ReasonUnexpectedError, "%s: the probe was canceled", where)
	default:
		// Never quote an unknown response. It would expose the output of an arbitrary server to
		// everyone who can read the resource.
		return failed(ReasonProtocolViolation,
			"%s: the response is invalid: check that the URL points to a transport of type %s", where, target.Type)
	}
}

func timedOut(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return true
	}
	var network net.Error
	return errors.As(err, &network) && network.Timeout()
}

// describeTLSError returns a message for a TLS error, or "" for any other error.
func describeTLSError(err error) string {
	problem, found := tlscert.DescribeError(err, "queue.")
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
