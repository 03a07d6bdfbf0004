package database

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/boundary"
)

const (
	// maxLogin is how much a server may send before it accepts a session, in bytes. PostgreSQL
	// sends about one KiB.
	maxLogin = 64 << 10
	// maxDescription limits the description of an answer's columns, and maxWords an error with
	// its details, in bytes. Each takes several times as much in memory.
	maxDescription = 64 << 10
	maxWords       = 256 << 10
	// maxParameter is the largest parameter of a session that the server may report, in bytes,
	// and maxParameters how many of them: pgx keeps the newest value of each.
	maxParameter  = 4 << 10
	maxParameters = 128
	// rowWeight is more than what a row takes in memory in addition to its bytes.
	rowWeight = 128
)

// largeAnswers are those of servers whose answers are limited.
var largeAnswers = boundary.NewResponseLimiter(4)

// The types of messages that a server of protocol 3 may send first, before it accepts a session,
// and afterwards.
const (
	errorResponse = 'E'

	firstTypes   = "ENRv"
	loginTypes   = "EKNRSZv"
	messageTypes = "123ACDEGHIKNRSTVWZcdnstv"
)

// bound makes a connection keep no more of the server's answers than the limits allow, and wait
// no longer for them.
func bound(config *pgconn.Config, limits Limits) {
	policy := boundary.Current()
	config.LookupFunc = policy.Lookup
	config.DialFunc = policy.DialResolved
	config.AfterNetConnect = func(_ context.Context, _ *pgconn.Config, connection net.Conn) (net.Conn, error) {
		return newBoundedConn(connection, limits), nil
	}
	// pgx would keep notifications that nothing reads.
	config.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {}
}

// boundedConn reads the headers of the messages that pass through it. After the first violation
// every read fails with that same error, because the rest of the stream has no meaning.
type boundedConn struct {
	net.Conn
	limits Limits

	reading  sync.Mutex      // protects what follows: pgx reads the rest of a connection that it gives up while an earlier read may still wait
	header   [5]byte         // the type and the length of the present message
	read     int             // how many bytes of the header have arrived
	rest     int             // bytes of its body that have not arrived yet
	text     []byte          // the body so far, of the types that body reads
	replaces bool            // the arrived bytes contain a part of an error
	passed   []byte          // what the reader gets instead of the arrived bytes
	waiting  []byte          // the end of passed, which did not fit into the reader's buffer
	names    map[string]bool // of the reported parameters
	begun    bool            // a first message has arrived
	weight   int64           // of the messages since the last command; before the login, of all
	slot     *boundary.Slot

	// pgx reads in the background while it writes a command for which the network takes long.
	loggedIn  atomic.Bool
	commanded atomic.Bool // since the last message

	mutex sync.Mutex // protects err, which the timer can set at any time
	err   error
	timer *time.Timer
}

func newBoundedConn(connection net.Conn, limits Limits) *boundedConn {
	c := &boundedConn{Conn: connection, limits: limits.withDefaults(), names: map[string]bool{}, slot: largeAnswers.NewSlot()}
	if limits.ResponseTimeout > 0 {
		c.timer = time.AfterFunc(limits.ResponseTimeout, c.timeIsUp)
		c.timer.Stop()
	}
	return c
}

// Write sends a command. From now on its answer is measured and timed.
func (c *boundedConn) Write(p []byte) (int, error) {
	if c.loggedIn.Load() {
		c.commanded.Store(true)
		if c.timer != nil {
			c.timer.Reset(c.limits.ResponseTimeout)
		}
	}
	return c.Conn.Write(p)
}

// Read is net.Conn's. It returns nothing of an answer that breaks a limit. Of an error of the
// server it returns only what cleaned keeps, so that no log and no report can contain other
// words of the server.
func (c *boundedConn) Read(p []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	for len(c.waiting) == 0 {
		n, err := c.Conn.Read(p)
		if failed := c.failure(); failed != nil {
			return 0, failed
		}
		if violation := c.inspect(p[:n]); violation != nil {
			c.fail(violation)
			return 0, violation
		}
		if !c.replaces {
			return n, err
		}
		if c.waiting, c.passed = c.passed, nil; len(c.waiting) == 0 && err != nil {
			return 0, err // an error that came together with bytes comes again with the next read
		}
	}
	n := copy(p, c.waiting)
	c.waiting = c.waiting[n:]
	return n, nil
}

// Close is net.Conn's.
func (c *boundedConn) Close() error {
	c.slot.Close() // not sooner, after a failure: until now the driver has kept what arrived
	if c.timer != nil {
		c.timer.Stop()
	}
	return c.Conn.Close()
}

func (c *boundedConn) failure() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.err
}

func (c *boundedConn) fail(err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.err == nil {
		c.err = err
	}
}

// timeIsUp ends the read that waits.
func (c *boundedConn) timeIsUp() {
	c.fail(&boundary.ResponseError{Slow: true, Problem: "the server did not answer within " + c.limits.ResponseTimeout.String() +
		": look for load or locks there; it is tried again"})
	_ = c.SetReadDeadline(time.Unix(1, 0)) // fails only for a closed connection, which needs no deadline
}

// inspect reads the arrived bytes. When they contain a part of an error, it sets passed to what
// the reader gets instead.
func (c *boundedConn) inspect(arrived []byte) error {
	whole := arrived
	c.replaces = c.header[0] == errorResponse && (c.read > 0 || c.rest > 0)
	for len(arrived) > 0 {
		if c.read == 0 && c.rest == 0 && arrived[0] == errorResponse && !c.replaces {
			c.passed = append(c.passed, whole[:len(whole)-len(arrived)]...)
			c.replaces = true
		}
		if c.rest > 0 {
			part := arrived[:min(c.rest, len(arrived))]
			if err := c.body(part); err != nil {
				return err
			}
			c.pass(part)
			arrived = arrived[len(part):]
			continue
		}
		taken := copy(c.header[c.read:], arrived)
		c.read += taken
		c.pass(arrived[:taken])
		arrived = arrived[taken:]
		if !strings.ContainsRune(c.types(), rune(c.header[0])) {
			return boundary.WrongProtocol("PostgreSQL")
		}
		if c.read == len(c.header) {
			c.read = 0
			if err := c.begin(c.header[0], int64(binary.BigEndian.Uint32(c.header[1:]))); err != nil {
				return err
			}
		}
	}
	return nil
}

// pass adds bytes of the present message to passed, unless it is an error: body adds that as a
// whole.
func (c *boundedConn) pass(part []byte) {
	if c.replaces && c.header[0] != errorResponse {
		c.passed = append(c.passed, part...)
	}
}

// types of messages that may come now.
func (c *boundedConn) types() string {
	switch {
	case c.loggedIn.Load():
		return messageTypes
	case c.begun:
		return loginTypes
	default:
		return firstTypes
	}
}

// begin checks the length in a message's header against the limits, before its body is read.
func (c *boundedConn) begin(kind byte, length int64) error {
	if length < 4 || (length == 4 && kind == errorResponse) {
		return boundary.WrongProtocol("PostgreSQL")
	}
	largest, most := c.limits.MaxMessage, c.limits.MaxResponse
	switch {
	case !c.loggedIn.Load():
		largest, most = maxLogin, maxLogin
	case kind == 'S':
		largest = maxParameter
	case kind == 'T':
		largest = maxDescription
	case kind == errorResponse || kind == 'N':
		largest = min(largest, maxWords)
	}
	if c.commanded.Swap(false) {
		c.weight = 0
	}
	c.weight += length
	if kind == 'D' {
		c.weight += rowWeight
	}
	if length > largest {
		return boundary.TooLarge(largest)
	}
	if most > 0 && c.weight > most {
		return boundary.TooLarge(most)
	}
	if most > 0 {
		if err := cmp.Or(c.slot.Reserve(c.weight), c.failure()); err != nil { // the time may have ended during the wait
			return err
		}
	}
	c.rest, c.text, c.begun = int(length)-4, nil, true
	if kind == 'Z' {
		c.loggedIn.Store(true)
		c.slot.Release()
		if c.timer != nil {
			c.timer.Stop()
		}
	}
	return nil
}

// body takes a part of a message's body. Only the bodies of parameters, of errors and of the
// login are read.
func (c *boundedConn) body(part []byte) error {
	c.rest -= len(part)
	kind := c.header[0]
	if kind != 'S' && kind != 'R' && kind != errorResponse {
		return nil
	}
	if c.text = append(c.text, part...); c.rest > 0 {
		return nil
	}
	text := c.text
	c.text = nil
	switch kind {
	case 'R':
		return checkLogin(text)
	case errorResponse:
		clean, err := cleanedMessage(text)
		c.passed = append(c.passed, clean...)
		return err
	}
	name, _, _ := bytes.Cut(text, []byte{0})
	c.names[string(name)] = true
	if len(c.names) > maxParameters {
		return boundary.TooLarge(maxParameters * maxParameter)
	}
	return nil
}
