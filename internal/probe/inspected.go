package probe

import (
	"bytes"
	"net"

	"github.com/messaginginbox/operator/internal/boundary"
)

// protocol is one of lines, of which some announce a body.
type protocol interface {
	// begins judges a line as far as it has arrived.
	begins(line []byte) error
	// take reads a whole line, and returns how many bytes follow it, with the end of their line; 0: none.
	take(line []byte) (body int64, err error)
	// passed is called after each body.
	passed()
}

// inspectedConn looks at a protocol as it passes, before the client library makes room for what
// an answer announces.
type inspectedConn struct {
	net.Conn
	protocol
	slot *boundary.Slot
	line []byte
	body int64 // bytes that are still to come
	err  error // the first one: what follows it has no meaning
}

func inspected(connection net.Conn) inspectedConn {
	return inspectedConn{Conn: connection, slot: largeReplies.NewSlot()}
}

// Read is net.Conn's. Of an answer that breaks a limit it hands nothing over.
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

// inspect says with an error that what arrived breaks a limit.
func (c *inspectedConn) inspect(arrived []byte) (err error) {
	for len(arrived) > 0 {
		if c.body > 0 {
			part := min(c.body, int64(len(arrived)))
			if arrived, c.body = arrived[part:], c.body-part; c.body == 0 {
				c.passed()
			}
			continue
		}
		end := bytes.IndexByte(arrived, '\n') + 1
		part := arrived[:end]
		if end == 0 {
			part = arrived
		}
		c.line, arrived = append(c.line, part...), arrived[len(part):]
		if err = c.begins(c.line); err != nil {
			return err
		}
		if end > 0 {
			if c.body, err = c.take(c.line); err != nil {
				return err
			}
			c.line = c.line[:0]
		}
	}
	return nil
}

// Close is net.Conn's.
func (c *inspectedConn) Close() error {
	c.slot.Close()
	return c.Conn.Close()
}
