package postgres

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/messaginginbox/operator/internal/egress"
)

const (
	// maxLogin limits the bytes that a server sends before login completes. PostgreSQL sends about 1
	// KiB.
	maxLogin = 64 << 10
	// maxDescription and maxErrorSize limit the bytes of a RowDescription and of an error or notice.
	// Decoded, these take several times as much memory.
	maxDescription = 64 << 10
	maxErrorSize   = 256 << 10
	// maxParameter and maxParameters limit the size and number of reported session parameters, all
	// of which pgx keeps.
	maxParameter  = 4 << 10
	maxParameters = 128
	// rowOverhead is an upper bound on the memory that a row takes beyond its data.
	rowOverhead = 128
)

// largeResponses is shared by all connections that set Limits.MaxResponse.
var largeResponses = egress.NewResponseLimiter(4)

// headerSize is the size of a message's type and length.
const headerSize = 5

// The message types of protocol 3 that the parser treats specially.
const (
	authentication  = 'R'
	dataRow         = 'D'
	errorResponse   = 'E'
	noticeResponse  = 'N'
	parameterStatus = 'S'
	readyForQuery   = 'Z'
	rowDescription  = 'T'
)

// The message types that a server may send first, during login, and after login.
const (
	firstTypes   = "ENRv"
	loginTypes   = "EKNRSZv"
	messageTypes = "123ACDEGHIKNRSTVWZcdnstv"
)

// applyEgressLimits applies the egress policy and the response limits to a connection.
func applyEgressLimits(config *pgconn.Config, dialer egress.Dialer, limits Limits) {
	config.LookupFunc = dialer.Lookup
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialResolved(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return newBoundedConn(conn, limits), nil
	}
	config.BuildFrontend = buildFrontend
	// Discard notifications. Without a handler, pgx would buffer them without limit.
	config.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {}
}

// buildFrontend puts the parser between TLS and pgx. Wrapping the TLS connection instead would hide
// the server's certificate from pgx, which needs it for channel binding.
func buildFrontend(decrypted io.Reader, conn io.Writer) *pgproto3.Frontend {
	socket := conn
	if encrypted, isTLS := conn.(*tls.Conn); isTLS {
		socket = encrypted.NetConn()
	}
	bounded, ok := socket.(*boundedConn)
	if !ok {
		panic("postgres: the connection was not dialed by applyEgressLimits")
	}
	return pgproto3.NewFrontend(bounded.parse(decrypted), conn)
}

// boundedConn enforces Limits on one connection. As the socket below TLS, it sees every command and
// the closing of the connection. Its parser, above TLS, checks the server's messages and redacts
// errors before pgx sees them. After a violation, every read fails with the same error.
type boundedConn struct {
	net.Conn
	limits Limits

	// Only the parser uses this group.
	loggedIn  bool
	in        *bufio.Reader
	kind      byte            // type of the current message; 0 before the first
	remaining int64           // unread bytes of the current message, including its header
	message   bytes.Buffer    // received part of a message that is inspected as a whole
	pending   []byte          // inspected bytes not yet returned
	names     map[string]bool // names of the reported parameters
	size      int64           // estimated memory use of the current response

	// The socket shares this group with the parser, and pgx uses it from several goroutines.
	slot        *egress.Slot
	idle        atomic.Bool  // the last response is complete, and no command was sent since
	commandSent atomic.Bool  // a command was sent since the last message
	unparsed    atomic.Int64 // bytes received since the parser last ran

	errMu sync.Mutex // protects err, which the timer can set at any time
	err   error
	timer *time.Timer
}

func newBoundedConn(conn net.Conn, limits Limits) *boundedConn {
	c := &boundedConn{
		Conn: conn, limits: limits.withDefaults(),
		names: map[string]bool{}, slot: largeResponses.NewSlot(),
	}
	if limits.ResponseTimeout > 0 {
		c.timer = time.AfterFunc(limits.ResponseTimeout, c.onTimeout)
		c.timer.Stop()
	}
	return c
}

// Write sends a command and restarts the size and time limits for its response. A write during a
// response restarts nothing, because a server can provoke one with a TLS key update.
func (c *boundedConn) Write(p []byte) (int, error) {
	if c.idle.Swap(false) {
		c.commandSent.Store(true)
		if c.timer != nil {
			c.timer.Reset(c.limits.ResponseTimeout)
		}
	}
	return c.Conn.Write(p)
}

// Read limits the reads that bypass the parser: pgx buffers the server's data during a slow write,
// and drains a connection before closing it.
func (c *boundedConn) Read(p []byte) (int, error) {
	if limit := c.limits.MaxResponse; limit > 0 && c.unparsed.Load() > limit {
		c.fail(egress.TooLarge(limit))
	}
	if err := c.failure(); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(p)
	c.unparsed.Add(int64(n))
	return n, err
}

// parse returns the parser for the connection's decrypted stream.
func (c *boundedConn) parse(decrypted io.Reader) io.Reader {
	c.in = bufio.NewReader(decrypted)
	return parser{conn: c}
}

// parser is the side of a boundedConn from which pgx reads messages.
type parser struct{ conn *boundedConn }

// Read returns the server's messages with errors redacted. It fails as soon as a limit is exceeded.
func (r parser) Read(p []byte) (int, error) {
	c := r.conn
	c.unparsed.Store(0)
	if err := c.failure(); err != nil {
		return 0, err
	}
	n, err := c.readMessage(p)
	if _, isViolation := errors.AsType[*egress.ResponseError](err); isViolation {
		c.fail(err)
	}
	return n, cmp.Or(c.failure(), err)
}

// readMessage returns part of one message. It can resume after a read deadline.
func (c *boundedConn) readMessage(p []byte) (int, error) {
	if len(c.pending) == 0 && c.remaining == 0 {
		if err := c.peekHeader(); err != nil {
			return 0, err
		}
	}
	inspected := c.kind == parameterStatus || c.kind == authentication || c.kind == errorResponse
	if !inspected {
		n, err := c.in.Read(p[:min(int64(len(p)), c.remaining)])
		c.remaining -= int64(n)
		return n, err
	}
	if c.remaining > 0 {
		n, err := io.CopyN(&c.message, c.in, c.remaining)
		if c.remaining -= n; err != nil {
			return 0, err
		}
		if c.pending, err = c.inspect(c.message.Bytes()); err != nil {
			return 0, err
		}
		c.message = bytes.Buffer{}
	}
	n := copy(p, c.pending)
	c.pending = c.pending[n:]
	return n, nil
}

func (c *boundedConn) Close() error {
	// Free the slot here and not when a limit is exceeded, because pgx keeps the received data in
	// memory until it closes the connection.
	c.slot.Close()
	if c.timer != nil {
		c.timer.Stop()
	}
	return c.Conn.Close()
}

func (c *boundedConn) failure() error {
	c.errMu.Lock()
	defer c.errMu.Unlock()
	return c.err
}

func (c *boundedConn) fail(err error) {
	c.errMu.Lock()
	defer c.errMu.Unlock()
	if c.err == nil {
		c.err = err
	}
}

// onTimeout fails the connection and interrupts a blocked read.
func (c *boundedConn) onTimeout() {
	c.fail(&egress.ResponseError{Slow: true,
		Problem: "the server did not answer within " + c.limits.ResponseTimeout.String() +
			": check it for load or locks"})
	_ = c.SetReadDeadline(time.Unix(1, 0)) // fails only for a closed connection, which needs no deadline
}

// peekHeader checks the type and length of the next message without consuming them.
func (c *boundedConn) peekHeader() error {
	header, err := c.in.Peek(1)
	if err != nil {
		return err
	}
	if strings.IndexByte(c.allowedTypes(), header[0]) < 0 {
		return egress.WrongProtocol("PostgreSQL")
	}
	if header, err = c.in.Peek(headerSize); err != nil {
		return err
	}
	return c.beginMessage(header[0], int64(binary.BigEndian.Uint32(header[1:])))
}

func (c *boundedConn) allowedTypes() string {
	switch {
	case c.loggedIn:
		return messageTypes
	case c.kind != 0:
		return loginTypes
	default:
		return firstTypes
	}
}

// beginMessage checks a message's announced length before its body is read.
func (c *boundedConn) beginMessage(kind byte, length int64) error {
	if length < 4 || (length == 4 && kind == errorResponse) {
		return egress.WrongProtocol("PostgreSQL")
	}
	maxMessage := c.limits.MaxMessage
	maxResponse := c.limits.MaxResponse
	switch {
	case !c.loggedIn:
		maxMessage = maxLogin
		maxResponse = maxLogin
	case kind == parameterStatus:
		maxMessage = maxParameter
	case kind == rowDescription:
		maxMessage = maxDescription
	case kind == errorResponse || kind == noticeResponse:
		maxMessage = min(maxMessage, maxErrorSize)
	}
	if c.commandSent.Swap(false) {
		c.size = 0
	}
	c.size += length
	if kind == dataRow {
		c.size += rowOverhead
	}
	if length > maxMessage {
		return egress.TooLarge(maxMessage)
	}
	if maxResponse > 0 && c.size > maxResponse {
		return egress.TooLarge(maxResponse)
	}
	if maxResponse > 0 {
		if err := cmp.Or(c.slot.Reserve(c.size), c.failure()); err != nil { // Reserve may outlast the timeout
			return err
		}
	}
	c.kind = kind
	c.remaining = length + 1
	if kind == readyForQuery {
		c.loggedIn = true
		c.slot.Release()
		if c.timer != nil {
			c.timer.Stop()
		}
		c.idle.Store(true)
	}
	return nil
}

// inspect checks an authentication request, error or parameter, and returns the message to forward.
func (c *boundedConn) inspect(message []byte) ([]byte, error) {
	body := message[headerSize:]
	switch c.kind {
	case authentication:
		return message, checkLogin(body)
	case errorResponse:
		return redactErrorResponse(body, c.loggedIn)
	}
	name, _, _ := bytes.Cut(body, []byte{0})
	c.names[string(name)] = true
	if len(c.names) > maxParameters {
		return nil, egress.TooLarge(maxParameters * maxParameter)
	}
	return message, nil
}

// maxIterations limits SCRAM hashing. PostgreSQL defaults to 4096; a million take about a second.
const maxIterations = 1_000_000

// checkLogin rejects an authentication request that would take too much CPU time.
func checkLogin(text []byte) error {
	const saslContinue = 11
	if len(text) < 4 || binary.BigEndian.Uint32(text) != saslContinue {
		return nil
	}
	// Parse the count as pgx does, which accepts a sign and leading zeros.
	_, digits, _ := bytes.Cut(text, []byte(",i="))
	count, err := strconv.Atoi(string(digits))
	if err != nil {
		return egress.WrongProtocol("PostgreSQL")
	}
	if count > maxIterations {
		return &egress.ResponseError{Problem: fmt.Sprintf("the server requests more than %d SCRAM iterations: "+
			"lower its scram_iterations", maxIterations)}
	}
	return nil
}
