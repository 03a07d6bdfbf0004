package connect

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
)

// Counter is a TCP proxy that counts its clients whenever it accepts one. The new client waits for
// a response until then, so no connection is too short to be counted.
type Counter struct {
	// URL is the server's URL with the proxy's address.
	URL string

	port  int
	mutex sync.Mutex
	peak  int
}

// NewCounter starts a Counter in front of the URL's server for the duration of the test.
func NewCounter(t testing.TB, serverURL string) *Counter {
	t.Helper()
	parsed := must.Get(url.Parse(serverURL)).Or(t)
	c, server := &Counter{}, parsed.Host
	c.mutex.Lock() // until the port is known
	defer c.mutex.Unlock()
	proxy := must.Get(hostile.Start(t.Context(), "127.0.0.1", func(ctx context.Context, client net.Conn) {
		c.mutex.Lock()
		c.peak = max(c.peak, c.Open(t), 1)
		c.mutex.Unlock()
		Forward(ctx, client, server)
	})).Or(t)
	must.Cleanup(t, proxy.Stop)
	parsed.Host = proxy.Address()
	c.URL, c.port = parsed.String(), must.Get(strconv.Atoi(parsed.Port())).Or(t)
	return c
}

// Forward copies data in both directions until either side disconnects.
func Forward(ctx context.Context, client io.ReadWriter, address string) {
	server, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return // the client reports the closed connection
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}

// Peak returns the highest number of connections that were open at once.
func (c *Counter) Peak() int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.peak
}

// Open returns the number of open connections. It asks the kernel, because on a busy machine the proxy
// can accept a connection before it notices that the client has closed the previous one.
func (c *Counter) Open(t testing.TB) int {
	t.Helper()
	// The kernel's list is not a snapshot, but connections that appear in two consecutive lists were
	// open at the same time.
	first, second := clients(t, c.port), clients(t, c.port)
	concurrent := 0
	for client := range first {
		if second[client] {
			concurrent++
		}
	}
	return max(concurrent, min(len(first), 1))
}

func clients(t testing.TB, port int) map[string]bool {
	t.Helper()
	const localAddress, remoteAddress, state, established = 1, 2, 3, "01"
	server, addresses := fmt.Sprintf(":%04X", port), map[string]bool{}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, err := os.ReadFile(table)
		if err != nil {
			t.Error(err)
		}
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, server) {
				continue
			}
			fields := strings.Fields(line)
			if fields[state] == established && strings.HasSuffix(fields[localAddress], server) {
				addresses[fields[remoteAddress]] = true
			}
		}
	}
	return addresses
}
