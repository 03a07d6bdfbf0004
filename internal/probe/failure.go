package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/boundary"
	"github.com/messaginginbox/operator/internal/database"
)

// Reasons of a Failure. A doctrine transport can also fail with one of package database.
const (
	ReasonUnreachable          = database.ReasonUnreachable
	ReasonAuthenticationFailed = database.ReasonAuthenticationFailed
	ReasonPermissionDenied     = database.ReasonPermissionDenied
	ReasonTLSFailed            = database.ReasonTLSFailed
	ReasonInvalidURL           = database.ReasonInvalidURL
	ReasonUnexpectedError      = database.ReasonUnexpectedError
	ReasonProtocolViolation    = database.ReasonProtocolViolation
	ReasonAddressNotAllowed    = database.ReasonAddressNotAllowed
	ReasonQueueNotFound        = "QueueNotFound" // no such table, stream, group, queue or virtual host
	ReasonNoAnswer             = "NoAnswer"      // the time limit passed
	ReasonNotObservable        = "NotObservable" // the transport's type has nothing to look at
)

// Failure is why a transport could not be looked at. No credential is in its text.
type Failure struct {
	// Reason is one of the constants.
	Reason string
	// Message says what failed, where, and what to do.
	Message string
}

// Error is the message.
func (f *Failure) Error() string { return f.Message }

func failed(reason, format string, args ...any) *Failure {
	return &Failure{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// asFailure says what an error of the network or of a client means, in words that stay
// the same from one look to the next.
func asFailure(target Target, err error) *Failure {
	var (
		ours       *Failure
		node       *nodeError
		operation  *net.OpError
		resolution *net.DNSError
		refused    *boundary.RefusedError
		answer     *boundary.ResponseError
		reply      redis.Error
	)
	if errors.As(err, &ours) {
		return ours
	}
	where := target.Broker()
	if errors.As(err, &node) {
		if err = node.cause; node.names() {
			where += ", " + node.node
		}
	}
	if problem := encryptionProblem(err); problem != "" {
		return failed(ReasonTLSFailed, "%s: %s", where, problem)
	}
	switch {
	case errors.As(err, &refused):
		return failed(ReasonAddressNotAllowed, "%s: %s", where, refused)
	case errors.As(err, &answer) && !answer.Slow:
		return failed(ReasonProtocolViolation, "%s: %s", where, answer)
	case errors.Is(err, errRedirected):
		return failed(ReasonUnexpectedError, "%s answered with a redirection, which is not followed: name the address that it leads to", where)
	case errors.As(err, &resolution) && !resolution.IsTimeout:
		return failed(ReasonUnreachable, "%s: the host's name is not known", where)
	case errors.Is(err, errNotConnected):
		return failed(ReasonNoAnswer, "%s took longer than %s to connect", where, dialTimeout)
	case timedOut(err):
		if silent := kinds[target.Type].silent; silent != nil {
			where = silent(target, where)
		}
		return failed(ReasonNoAnswer, "%s did not answer within %s", where, DefaultTimeLimit)
	case errors.As(err, &operation) && operation.Op == "dial":
		return failed(ReasonUnreachable, "%s: the connection was refused: check host, port and network policy", where)
	case errors.As(err, &operation), errors.Is(err, syscall.ECONNRESET), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return failed(ReasonUnreachable, "%s: the connection was lost; a port that speaks only TLS does that too to who speaks none", where)
	case errors.As(err, &reply):
		return failed(ReasonUnexpectedError, "%s answered with an error of its own%s: see its log", where, redisCode(reply))
	case errors.Is(err, context.Canceled):
		return failed(ReasonUnexpectedError, "%s: the look was ended", where)
	default:
		// What cannot be understood is not repeated: whatever listens there would speak to whoever
		// may read a resource.
		return failed(ReasonProtocolViolation, "%s: the answer is not understood: check that it is the address of a transport of type %s", where, target.Type)
	}
}

func timedOut(err error) bool {
	var network net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &network) && network.Timeout()
}

// encryptionProblem says why an encrypted connection could not be made; "" when the error
// is about something else.
func encryptionProblem(err error) string {
	problem, found := database.DescribeCertificate(err, "give the authority in a Secret, by observe.caSecretRef",
		"connect by a name in the certificate (a redis DSN can also name it, by ssl[peer_name])")
	certificate, refused := database.DescribeRefusedCertificate(err, "observe.clientCertificateSecretRef")
	var plain tls.RecordHeaderError
	switch text := err.Error(); {
	case found:
		return problem
	case errors.As(err, &plain), errors.Is(err, http.ErrSchemeMismatch):
		return "no TLS is spoken at this port: correct the port or the URL's scheme"
	case strings.Contains(text, `malformed HTTP response "\x15`): // an alert of TLS
		return "TLS is spoken at this port: the URL's scheme must be https"
	case errors.Is(err, errClientCertificate):
		return "the server asks for a certificate of its clients: give it in a Secret of the type kubernetes.io/tls, by observe.clientCertificateSecretRef"
	case errors.Is(err, errCertificateRefused):
		return "the server refuses the client certificate: have it issued, for client authentication, by an authority that the server trusts, and store it in the Secret of observe.clientCertificateSecretRef"
	case refused:
		return certificate
	case strings.Contains(text, "tls: "):
		return "the TLS handshake failed (" + boundary.Printable(text[strings.LastIndex(text, "tls: "):]) + "): check which TLS versions and ciphers the server takes, and whether it asks for a certificate of its clients"
	}
	return ""
}

// redisCodes are the words with which errors of redis begin, as far as they tell something.
var redisCodes = []string{"ERR", "LOADING", "BUSY", "MASTERDOWN", "MISCONF", "OOM", "READONLY", "TRYAGAIN", "ASK", "NOPROTO", "DENIED"}

// redisCode is the error's code in parentheses; "" when it is none that redis has.
func redisCode(reply error) string {
	if code, _, _ := strings.Cut(strings.TrimPrefix(reply.Error(), "-"), " "); slices.Contains(redisCodes, code) {
		return " (" + code + ")"
	}
	return ""
}
