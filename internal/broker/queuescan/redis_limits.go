package queuescan

import (
	"bytes"
	"net"
	"strconv"

	"github.com/messaginginbox/operator/internal/egress"
)

// respConn enforces response limits on a Redis (RESP2) connection. It validates responses as they are
// read, before the client library allocates memory for the lengths that they announce.
type respConn struct {
	net.Conn
	line   []byte
	body   int64   // unread bytes of the current body
	err    error   // first violation, returned by every later Read
	limit  int64   // maximum weight of a reply
	weight int64   // estimated memory use of the current reply, in bytes
	open   []int64 // remaining elements of each unfinished array
}

func newRESPConn(connection net.Conn, limit int64) *respConn {
	if limit == 0 {
		limit = maxReplyBytes
	}
	return &respConn{Conn: connection, limit: limit}
}

// Read implements net.Conn. It returns no more data once a response violates a limit.
func (c *respConn) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.Conn.Read(p)
	if c.err = c.inspect(p[:n]); c.err != nil {
		return 0, c.err
	}
	return n, err
}

// inspect returns an error if the bytes violate the protocol or a limit.
func (c *respConn) inspect(arrived []byte) (err error) {
	for len(arrived) > 0 {
		if c.body > 0 {
			part := min(c.body, int64(len(arrived)))
			arrived = arrived[part:]
			c.body -= part
			if c.body == 0 {
				c.endValue()
			}
			continue
		}
		end := bytes.IndexByte(arrived, '\n') + 1
		part := arrived[:end]
		if end == 0 {
			part = arrived
		}
		c.line = append(c.line, part...)
		arrived = arrived[len(part):]
		if err = c.checkPrefix(c.line); err != nil {
			return err
		}
		if end > 0 {
			if c.body, err = c.parseLine(c.line); err != nil {
				return err
			}
			c.line = c.line[:0]
		}
	}
	return nil
}

const (
	// maxReplyBytes limits a Redis reply, and so the largest message that a scan reads.
	maxReplyBytes = 16 << 20
	// maxRESPLineBytes limits a RESP line: an error, status, integer or length.
	maxRESPLineBytes = 8 << 10
	// maxRESPDepth limits the nesting of arrays.
	maxRESPDepth = 16
	// elementWeight is an upper estimate of the memory overhead per array element, in bytes.
	elementWeight = 64
)

// checkPrefix validates a line that may still be incomplete.
func (c *respConn) checkPrefix(line []byte) error {
	switch {
	case bytes.IndexByte([]byte("+-:$*"), line[0]) < 0:
		return egress.WrongProtocol("redis")
	case len(line) > maxRESPLineBytes:
		return egress.TooLarge(maxRESPLineBytes)
	}
	return nil
}

// parseLine adds the weight of the value that the line contains or announces. It returns the
// length of the body that follows, including the line ending, or 0 if there is no body.
func (c *respConn) parseLine(line []byte) (body int64, err error) {
	kind := line[0]
	text := string(bytes.TrimRight(line[1:], "\r\n"))
	if kind != '$' && kind != '*' {
		if err = c.add(int64(len(text)) + elementWeight); err == nil {
			c.endValue()
		}
		return 0, err
	}
	announced, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil || announced < -1:
		return 0, egress.WrongProtocol("redis")
	case announced > c.limit: // also prevents an overflow below
		return 0, egress.TooLarge(c.limit)
	case kind == '$' && announced >= 0:
		return announced + 2, c.add(announced)
	case kind == '*' && announced > 0:
		if len(c.open) == maxRESPDepth {
			return 0, egress.WrongProtocol("redis")
		}
		c.open = append(c.open, announced)
		return 0, c.add(announced * elementWeight)
	}
	c.endValue()
	return 0, nil
}

func (c *respConn) add(weight int64) error {
	if c.weight += weight; c.weight > c.limit {
		return egress.TooLarge(c.limit)
	}
	return nil
}

// endValue is called after each value. At the end of a reply it resets the weight.
func (c *respConn) endValue() {
	for len(c.open) > 0 {
		last := len(c.open) - 1
		if c.open[last]--; c.open[last] > 0 {
			return
		}
		c.open = c.open[:last]
	}
	c.weight = 0
}
