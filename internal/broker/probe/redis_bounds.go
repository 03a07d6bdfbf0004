package probe

import (
	"bytes"
	"errors"
	"net"
	"strconv"

	"github.com/messaginginbox/operator/internal/egress"
)

const (
	// maxReplyBytes limits a Redis or beanstalkd reply.
	maxReplyBytes = 4 << 20
	// maxRESPLineBytes limits a RESP line: an error, status, integer or length.
	maxRESPLineBytes = 8 << 10
	// maxRESPDepth limits the nesting of arrays.
	maxRESPDepth = 16
	// elementWeight is an upper estimate of the memory overhead per array element, in bytes.
	elementWeight = 64
)

var largeReplies = egress.NewResponseLimiter(4)

// respConn enforces response limits on a Redis (RESP2) connection.
type respConn struct {
	inspectedConn
	limit  int64   // maximum weight of a reply
	weight int64   // estimated memory use of the current reply, in bytes
	open   []int64 // remaining elements of each unfinished array
}

func newRESPConn(connection net.Conn, limit int64) *respConn {
	if limit == 0 {
		limit = maxReplyBytes
	}
	c := &respConn{inspectedConn: newInspectedConn(connection), limit: limit}
	c.protocol = c
	return c
}

func (c *respConn) checkPrefix(line []byte) error {
	switch {
	case bytes.IndexByte([]byte("+-:$*"), line[0]) < 0:
		return egress.WrongProtocol("redis")
	case len(line) > maxRESPLineBytes:
		return egress.TooLarge(maxRESPLineBytes)
	}
	return nil
}

// parseLine reserves memory for the value that the line contains or announces.
func (c *respConn) parseLine(line []byte) (body int64, err error) {
	kind, text := line[0], string(bytes.TrimRight(line[1:], "\r\n"))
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
	return c.slot.Reserve(c.weight)
}

// endValue is called after each value. At the end of a reply it releases the reserved memory.
func (c *respConn) endValue() {
	for len(c.open) > 0 {
		last := len(c.open) - 1
		if c.open[last]--; c.open[last] > 0 {
			return
		}
		c.open = c.open[:last]
	}
	c.weight = 0
	c.slot.Release()
}

// tooLarge reports whether err is a rejected response other than a timeout.
func tooLarge(err error) bool {
	var reply *egress.ResponseError
	return errors.As(err, &reply) && !reply.Slow
}
