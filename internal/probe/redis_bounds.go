package probe

import (
	"bytes"
	"errors"
	"net"
	"strconv"

	"github.com/messaginginbox/operator/internal/boundary"
)

const (
	// largestReply of a server that one look reads, in bytes.
	largestReply = 4 << 20
	// longestLine of redis is an error, a status, a number or a length, in bytes.
	longestLine = 8 << 10
	// deepest is how many arrays within arrays there are at most.
	deepest = 16
	// elementWeight is what an element of an array takes in memory beside its bytes, and more.
	elementWeight = 64
)

var largeReplies = boundary.NewResponseLimiter(4)

// respConn inspects redis's protocol: a length can announce a text or an array.
type respConn struct {
	inspectedConn
	limit  int64 // of the weight of one reply
	weight int64 // of the reply under way
	open   []int64
}

func newRESPConn(connection net.Conn, limit int64) *respConn {
	if limit == 0 {
		limit = largestReply
	}
	c := &respConn{inspectedConn: inspected(connection), limit: limit}
	c.protocol = c
	return c
}

func (c *respConn) begins(line []byte) error {
	switch {
	case bytes.IndexByte([]byte("+-:$*"), line[0]) < 0:
		return boundary.WrongProtocol("redis")
	case len(line) > longestLine:
		return boundary.TooLarge(longestLine)
	}
	return nil
}

// take weighs a line: what it announces is asked for only when there is room for it.
func (c *respConn) take(line []byte) (body int64, err error) {
	kind, text := line[0], string(bytes.TrimRight(line[1:], "\r\n"))
	if kind != '$' && kind != '*' {
		if err = c.add(int64(len(text)) + elementWeight); err == nil {
			c.passed()
		}
		return 0, err
	}
	announced, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil || announced < -1:
		return 0, boundary.WrongProtocol("redis")
	case announced > c.limit: // before it is multiplied
		return 0, boundary.TooLarge(c.limit)
	case kind == '$' && announced >= 0:
		return announced + 2, c.add(announced)
	case kind == '*' && announced > 0:
		if len(c.open) == deepest {
			return 0, boundary.WrongProtocol("redis")
		}
		c.open = append(c.open, announced)
		return 0, c.add(announced * elementWeight)
	}
	c.passed()
	return 0, nil
}

func (c *respConn) add(weight int64) error {
	if c.weight += weight; c.weight > c.limit {
		return boundary.TooLarge(c.limit)
	}
	return c.slot.Reserve(c.weight)
}

// passed is called after each value; with the last of a reply its weight is gone.
func (c *respConn) passed() {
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

// tooLarge says whether the error is about an answer's size.
func tooLarge(err error) bool {
	var answer *boundary.ResponseError
	return errors.As(err, &answer) && !answer.Slow
}
