// Package hostile runs servers on loopback that answer as no honest server does: with more than
// anybody can keep, without end, byte by byte, with something else, or to what nobody asked.
package hostile

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// Banner is in all that the servers say, and must be in nothing that the operator says.
const Banner = "the-banner-of-an-internal-service"

// Behaviour is what a server does with a connection, until it returns or the context ends. It
// need not close the connection.
type Behaviour func(ctx context.Context, connection net.Conn)

// Server is one that runs.
type Server struct {
	listener net.Listener
	cancel   context.CancelFunc
	running  sync.WaitGroup
}

// Start listens on the host at a port that the kernel picks.
func Start(ctx context.Context, host string, behave Behaviour) (*Server, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, err
	}
	serving, cancel := context.WithCancel(context.WithoutCancel(ctx))
	server := &Server{listener: listener, cancel: cancel}
	server.running.Go(func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			server.running.Go(func() {
				stop := context.AfterFunc(serving, func() { _ = connection.Close() })
				defer stop()
				behave(serving, connection)
				_ = connection.Close() // nothing depends on a clean goodbye
			})
		}
	})
	return server, nil
}

// Address is host and port.
func (s *Server) Address() string { return s.listener.Addr().String() }

// Stop closes all connections, and waits for their ends.
func (s *Server) Stop() error {
	s.cancel()
	err := s.listener.Close()
	s.running.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// filler is what giants are made of.
var filler = bytes.Repeat([]byte(Banner+" "), 2048)

// say sends the text; false when the client is gone.
func say(connection net.Conn, text []byte) bool {
	_, err := connection.Write(text)
	return err == nil
}

// pour sends so many bytes of filler; fewer when the client goes.
func pour(connection net.Conn, left int64) {
	for left > 0 {
		part := filler[:min(int64(len(filler)), left)]
		if !say(connection, part) {
			return
		}
		left -= int64(len(part))
	}
}

// repeat sends the text until the client goes.
func repeat(connection net.Conn, text []byte) {
	many := bytes.Repeat(text, max(len(filler)/len(text), 1))
	for say(connection, many) {
	}
}

// drip sends a byte each second, over and over.
func drip(ctx context.Context, connection net.Conn, text []byte) {
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
		if !say(connection, text[i%len(text):][:1]) {
			return
		}
	}
}

// Silence is the behaviour of a server that takes connections and never answers.
func Silence(_ context.Context, connection net.Conn) { listen(connection) }

// listen reads and says nothing until the client goes.
func listen(connection net.Conn) {
	buffer := make([]byte, 1024)
	for {
		if _, err := connection.Read(buffer); err != nil {
			return
		}
	}
}

// heard reads what the client sends next; nil when it is gone.
func heard(connection net.Conn) []byte {
	buffer := make([]byte, 16<<10)
	n, err := connection.Read(buffer)
	if err != nil {
		return nil
	}
	return buffer[:n]
}

// Strangers are what may listen at a port instead of the server that is meant.
func Strangers() map[string]Behaviour {
	return map[string]Behaviour{
		"a server of SSH": func(_ context.Context, c net.Conn) {
			say(c, []byte("SSH-2.0-OpenSSH_9.2 "+Banner+"\r\n"))
			listen(c)
		},
		"a server of HTTP": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, []byte("HTTP/1.1 400 Bad Request\r\nContent-Type: text/html\r\nConnection: close\r\n\r\n<html>"+Banner+"</html>"))
		},
		"garbage without end":          func(_ context.Context, c net.Conn) { repeat(c, []byte("\x00\xff"+Banner+"\x17\x03\n")) },
		"silence":                      Silence,
		"an end at once":               func(context.Context, net.Conn) {},
		"an end after the first words": func(_ context.Context, c net.Conn) { heard(c) },
	}
}

// NeverTLS are servers that let the handshake of TLS never end, after what comes before it.
func NeverTLS(before func(net.Conn)) map[string]Behaviour {
	// The header of a record of 16 KiB, and of the handshake's message in it.
	hello := append([]byte{0x16, 0x03, 0x03, 0x40, 0x00, 0x02, 0x00, 0x3f, 0xfc, 0x03, 0x03}, bytes.Repeat([]byte{7}, 4096)...)
	return map[string]Behaviour{
		"TLS that never begins": func(_ context.Context, c net.Conn) { before(c); listen(c) },
		"TLS that drips":        func(ctx context.Context, c net.Conn) { before(c); heard(c); drip(ctx, c, hello) },
		"TLS of records without end": func(_ context.Context, c net.Conn) {
			before(c)
			heard(c)
			repeat(c, append([]byte{0x16, 0x03, 0x03, 0x40, 0x00}, bytes.Repeat([]byte{0}, 0x4000)...))
		},
	}
}

// AtOnce is for NeverTLS where nothing comes before TLS.
func AtOnce(net.Conn) {}
