package probe

import (
	"bytes"
	"net"
	"strconv"

	"github.com/messaginginbox/operator/internal/egress"
)

// maxBeanstalkdLineBytes limits a response line, excluding the body.
const maxBeanstalkdLineBytes = 512

// beanstalkdPrefixes are the valid starts of a response to a probe's commands.
var beanstalkdPrefixes = [][]byte{
	[]byte("OK "), []byte("FOUND "), []byte("USING "), []byte("NOT_FOUND"),
	[]byte("OUT_OF_MEMORY"), []byte("INTERNAL_ERROR"), []byte("BAD_FORMAT"), []byte("UNKNOWN_COMMAND"), []byte("DRAINING"),
}

// beanstalkdConn enforces response limits on a beanstalkd connection.
type beanstalkdConn struct{ inspectedConn }

func newBeanstalkdConn(connection net.Conn) *beanstalkdConn {
	c := &beanstalkdConn{newInspectedConn(connection)}
	c.protocol = c
	return c
}

func (c *beanstalkdConn) checkPrefix(line []byte) error {
	for _, word := range beanstalkdPrefixes {
		length := min(len(word), len(line))
		if bytes.Equal(line[:length], word[:length]) && len(line) <= maxBeanstalkdLineBytes {
			return nil
		}
	}
	return egress.WrongProtocol("beanstalkd")
}

func (c *beanstalkdConn) parseLine(line []byte) (body int64, err error) {
	words := bytes.Fields(line)
	if first := string(words[0]); first != "OK" && first != "FOUND" {
		return 0, nil
	}
	size, err := strconv.ParseInt(string(words[len(words)-1]), 10, 64)
	switch {
	case err != nil || size < 0:
		return 0, egress.WrongProtocol("beanstalkd")
	case size > maxReplyBytes:
		return 0, egress.TooLarge(maxReplyBytes)
	}
	return size + 2, c.slot.Reserve(size)
}

func (c *beanstalkdConn) endValue() { c.slot.Release() }
