package probe

import (
	"bytes"
	"net"
	"strconv"

	"github.com/messaginginbox/operator/internal/boundary"
)

// longestBeanstalkdLine is that of an answer without its body, in bytes.
const longestBeanstalkdLine = 512

// beanstalkdWords begin the answers to what a look asks.
var beanstalkdWords = [][]byte{
	[]byte("OK "), []byte("FOUND "), []byte("USING "), []byte("NOT_FOUND"),
	[]byte("OUT_OF_MEMORY"), []byte("INTERNAL_ERROR"), []byte("BAD_FORMAT"), []byte("UNKNOWN_COMMAND"), []byte("DRAINING"),
}

// beanstalkdConn inspects beanstalkd's protocol.
type beanstalkdConn struct{ inspectedConn }

func newBeanstalkdConn(connection net.Conn) *beanstalkdConn {
	c := &beanstalkdConn{inspected(connection)}
	c.protocol = c
	return c
}

func (c *beanstalkdConn) begins(line []byte) error {
	for _, word := range beanstalkdWords {
		length := min(len(word), len(line))
		if bytes.Equal(line[:length], word[:length]) && len(line) <= longestBeanstalkdLine {
			return nil
		}
	}
	return boundary.WrongProtocol("beanstalkd")
}

func (c *beanstalkdConn) take(line []byte) (body int64, err error) {
	words := bytes.Fields(line)
	if first := string(words[0]); first != "OK" && first != "FOUND" {
		return 0, nil
	}
	size, err := strconv.ParseInt(string(words[len(words)-1]), 10, 64)
	switch {
	case err != nil || size < 0:
		return 0, boundary.WrongProtocol("beanstalkd")
	case size > largestReply:
		return 0, boundary.TooLarge(largestReply)
	}
	return size + 2, c.slot.Reserve(size)
}

func (c *beanstalkdConn) passed() { c.slot.Release() }
