package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// dialTimeout is shorter than the probe timeout, so that a probe fails with the dial error, which
// identifies the node.
const dialTimeout = DefaultTimeLimit - time.Second

// errDialTimeout is returned when dialTimeout expires.
var errDialTimeout = errors.New("no connection in time")

// redisDialer opens connections with response limits. It uses TLS if tlsOptions is set.
type redisDialer struct {
	tlsOptions *tlsOptions
	maxReply   int64 // in bytes
}

func (d redisDialer) dial(ctx context.Context, _, address string) (net.Conn, error) {
	var connection net.Conn
	var err error
	switch isSocket := strings.HasPrefix(address, "/"); {
	case isSocket:
		connection, err = egress.Current().Dial(ctx, "unix", address)
	case d.tlsOptions != nil:
		connection, err = d.tlsOptions.dial(ctx, address)
	default:
		connection, err = egress.Current().Dial(ctx, "tcp", address)
	}
	switch {
	case err != nil && timedOut(err):
		return nil, errDialTimeout
	case err != nil:
		return nil, err
	}
	return newRESPConn(connection, d.maxReply), nil
}

// nodeError is a dial error for a cluster node or a Sentinel-managed master. It has no Unwrap method,
// because the client library would then redial until the probe times out.
type nodeError struct {
	node     string
	showNode func() bool // whether messages should include the node
	cause    error
}

// Error returns the node and the cause.
func (e *nodeError) Error() string { return e.node + ": " + e.cause.Error() }

// clusterDialer dials cluster nodes. Its errors identify the node only if some node was reachable.
// The client tries seed nodes in random order, so the message would otherwise vary between probes.
type clusterDialer struct {
	redisDialer
	connected atomic.Bool
}

func (c *clusterDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if err := checkNode(address); err != nil {
		return nil, &nodeError{showNode: func() bool { return false }, cause: err}
	}
	connection, err := c.redisDialer.dial(ctx, network, address)
	if err != nil {
		return nil, &nodeError{node: "the node " + address, showNode: c.connected.Load, cause: err}
	}
	c.connected.Store(true)
	return connection, nil
}

// sentinelDialer discovers the master through Redis Sentinel.
type sentinelDialer struct {
	redisDialer
	addresses  []string
	masterName string
	broker     string
	login      sentinelLogin
}

// dial connects to the current master.
func (s *sentinelDialer) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	address, err := s.master(ctx)
	if err != nil {
		return nil, err
	}
	connection, err := s.redisDialer.dial(ctx, network, address)
	if err != nil {
		always := func() bool { return true }
		return nil, &nodeError{node: fmt.Sprintf("the master %s at %s", s.masterName, address), showNode: always,
			cause: err}
	}
	return connection, nil
}

// master queries all sentinels concurrently, since some may be down, and returns the first address it
// gets. If all fail, it joins their errors in DSN order.
func (s *sentinelDialer) master(ctx context.Context) (string, error) {
	type reply struct {
		position int
		address  string
		err      error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan reply, len(s.addresses))
	for position, sentinel := range s.addresses {
		go func() {
			address, err := s.ask(ctx, sentinel)
			answers <- reply{position, address, err}
		}()
	}
	failures := make([]error, len(s.addresses))
	for range s.addresses {
		given := <-answers
		if given.err == nil {
			return given.address, nil
		}
		failures[given.position] = given.err
	}
	return "", errors.Join(failures...)
}

func (s *sentinelDialer) ask(ctx context.Context, address string) (string, error) {
	client := redis.NewSentinelClient(&redis.Options{
		Addr: address, Username: s.login.username, Password: s.login.password, Dialer: s.redisDialer.dial,
		DialTimeout: dialTimeout, ReadTimeout: dialTimeout, MaxRetries: -1,
		PoolSize: 1, DialerRetries: 1, DisableIdentity: true, Protocol: 2, ContextTimeoutEnabled: true,
	})
	defer func() { _ = client.Close() }()
	found, err := client.GetMasterAddrByName(ctx, s.masterName).Result()
	if err != nil {
		return "", s.explain(err)
	}
	if len(found) != 2 {
		return "", failed(ReasonUnexpectedError, "%s: a sentinel gave no address of the master %s", s.broker, s.masterName)
	}
	master := net.JoinHostPort(found[0], found[1])
	return master, checkNode(master)
}

// explain converts a known Sentinel error into a Failure. Other errors are returned unchanged.
func (s *sentinelDialer) explain(err error) error {
	var reply redis.Error
	switch {
	case errors.Is(err, redis.Nil):
		return failed(ReasonQueueNotFound,
			"%s: the sentinels know no master named %s: correct sentinel_master in the DSN", s.broker, s.masterName)
	case !errors.As(err, &reply):
		return err
	case strings.Contains(reply.Error(), "unknown command"):
		return failed(ReasonInvalidURL,
			"%s is not a sentinel: use the Sentinel port, usually 26379, or remove sentinel_master from the DSN",
			s.broker)
	}
	if refused := s.login.authFailure(s.broker, reply); refused != nil {
		return refused
	}
	return err
}

// sentinelLogin holds the Sentinel credentials. They are never sent to data nodes, and the DSN's
// credentials are never sent to sentinels.
type sentinelLogin struct{ username, password string }

// maxPasswordBytes limits the Sentinel password, which Jobs receive in an environment variable.
const maxPasswordBytes = 4096

// WithSentinelLogin returns a copy of t that authenticates to its sentinels. username is optional,
// and trailing newlines are trimmed from password. It returns a *Failure if the DSN does not use
// Sentinel or if the password is empty or too long.
func (t Target) WithSentinelLogin(username, password string) (Target, error) {
	if t.Type != redelivery.Redis || t.masterName() == "" {
		return Target{}, failed(ReasonInvalidURL,
			"the URL names no sentinels, which leaves their password unused: "+
				"add sentinel_master=NAME to the URL, or remove observe.sentinelPasswordSecretRef")
	}
	password = strings.TrimRight(password, "\r\n")
	if password == "" || len(password) > maxPasswordBytes {
		return Target{}, failed(ReasonInvalidURL, "the sentinels' password has %d bytes: expected 1 to %d",
			len(password), maxPasswordBytes)
	}
	t.sentinel = sentinelLogin{username, password}
	return t, nil
}

// authFailure converts a Sentinel authentication or ACL error into a Failure, and returns nil for
// other errors. It never quotes the reply, which could echo the password.
func (l sentinelLogin) authFailure(broker string, reply redis.Error) *Failure {
	text := reply.Error()
	switch {
	case strings.HasPrefix(text, "NOAUTH"):
		return failed(ReasonAuthenticationFailed,
			"%s: the sentinels ask for a password: name its Secret in observe.sentinelPasswordSecretRef", broker)
	case strings.HasPrefix(text, "WRONGPASS"), strings.Contains(text, "invalid password"):
		return failed(ReasonAuthenticationFailed,
			"%s: the sentinels refuse the login: correct the Secret of observe.sentinelPasswordSecretRef, "+
				"or observe.sentinelUsername", broker)
	case strings.HasPrefix(text, "NOPERM"):
		return failed(ReasonPermissionDenied,
			"%s: the sentinels' user may not ask for the master: allow it +sentinel|get-master-addr-by-name", broker)
	}
	return nil
}
