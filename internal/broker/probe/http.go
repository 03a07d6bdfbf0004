package probe

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"

	"github.com/messaginginbox/operator/internal/egress"
)

const (
	// Size limits of an HTTP response.
	maxBodyBytes   = 1 << 20
	maxHeaderBytes = 64 << 10
	// maxJSONTokens limits the number of tokens in a JSON response.
	maxJSONTokens = 10_000
)

// errRedirected is returned for an HTTP redirect.
var errRedirected = errors.New("redirected")

// singleConnection is an http.RoundTripper that uses one connection per host and limits the response
// size. The caller must close it after the probe.
type singleConnection struct {
	transport *http.Transport
	dialer    egress.Dialer
	findProxy func(*http.Request) (*url.URL, error)
	proxyHost atomic.Value // string

	mutex  sync.Mutex
	closed bool
	opened []net.Conn
}

// newSingleConnection uses the target's client certificate and CA bundle. Without a bundle it trusts
// the system CAs.
func newSingleConnection(target Target) *singleConnection {
	c := &singleConnection{dialer: target.Dialer, findProxy: http.ProxyFromEnvironment}
	c.transport = &http.Transport{
		MaxConnsPerHost: 1, MaxResponseHeaderBytes: maxHeaderBytes, DialContext: c.dial, TLSClientConfig: target.tlsConfig(),
		Proxy: c.selectProxy,
	}
	return c
}

func (c *singleConnection) selectProxy(request *http.Request) (proxy *url.URL, err error) {
	// Bypass the proxy for a short name such as "rabbitmq", which must be resolved in the resource's
	// namespace and not in the proxy's.
	if c.dialer.Scope(request.URL.Hostname()) == "" {
		proxy, err = c.findProxy(request)
	}
	if proxy != nil {
		c.proxyHost.Store(proxy.Hostname())
	}
	return proxy, err
}

func (c *singleConnection) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := c.dialer
	if host, _, _ := net.SplitHostPort(address); host == c.proxyHost.Load() {
		// Resolve the proxy's name in the manager's namespace. In the resource's namespace, a tenant
		// could create a Service of that name and receive the proxy's password.
		dialer.Namespace = ""
	}
	connection, err := dialer.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.closed {
		return nil, errors.Join(net.ErrClosed, connection.Close())
	}
	c.opened = append(c.opened, connection)
	return connection, nil
}

// RoundTrip sends one request and buffers the whole response. It refuses redirects, which could lead
// to any host.
func (c *singleConnection) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices && response.StatusCode < http.StatusBadRequest {
		return nil, errors.Join(errRedirected, response.Body.Close())
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBodyBytes+1))
	if err = cmp.Or(err, response.Body.Close()); err != nil {
		return nil, err
	}
	if len(body) > maxBodyBytes {
		return nil, egress.TooLarge(maxBodyBytes)
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// close closes all connections synchronously, unlike CloseIdleConnections, so that they cannot
// overlap with the next probe of the broker.
func (c *singleConnection) close() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.closed = true
	for _, connection := range c.opened {
		_ = connection.Close()
	}
	c.transport.CloseIdleConnections()
}
