package probe

import (
	"bytes"
	"net"

	"github.com/messaginginbox/operator/internal/egress"
)

// protocol validates a line-based protocol in which a line may announce a body.
type protocol interface {
	// checkPrefix validates a line that may still be incomplete.
	checkPrefix(line []byte) error
	// parseLine parses a complete line. It returns the length of the body that follows, including the
	// line ending, or 0 if there is no body.
	parseLine(line []byte) (body int64, err error)
	// endValue is called after each body.
	endValue()
}

// inspectedConn validates responses as they are read, before the client library allocates memory for
// the lengths that they announce.
type inspectedConn struct {
	net.Conn
	protocol
	slot *egress.Slot
	line []byte
	body int64 // unread bytes of the current body
	err  error // first violation, returned by every later Read
}

func newInspectedConn(connection net.Conn) inspectedConn {
	return inspectedConn{Conn: connection, slot: largeReplies.NewSlot()}
}

// Read implements net.Conn. It returns no more data once a response violates a limit.
func (c *inspectedConn) Read(p []byte) (int, error) {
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
func (c *inspectedConn) inspect(arrived []byte) (err error) {
	for len(arrived) > 0 {
		if c.body > 0 {
			part := min(c.body, int64(len(arrived)))
			if arrived, c.body = arrived[part:], c.body-part; c.body == 0 {
				c.endValue()
			}
			continue
		}
		end := bytes.IndexByte(arrived, '\n') + 1
		part := arrived[:end]
		if end == 0 {
			part = arrived
		}
		c.line, arrived = append(c.line, part...), arrived[len(part):]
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

// Close implements net.Conn.
func (c *inspectedConn) Close() error {
	c.slot.Close()
	return c.Conn.Close()
}
