//go:build integration

package postgres_test

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

// withOption sets an option of a URL.
func withOption(t *testing.T, raw, key, value string) string {
	t.Helper()
	u := must.Get(url.Parse(raw)).Or(t)
	query := u.Query()
	query.Set(key, value)
	u.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20") // libpq does not decode +
	return u.String()
}

// connectFailure expects Connect to fail, and classifies the error.
func connectFailure(t *testing.T, c *postgres.Config) errclass.Failure {
	t.Helper()
	conn, err := c.Connect(t.Context(), postgres.Limits{ConnectTimeout: 3 * time.Second})
	if err == nil {
		t.Fatal("connected", conn.Close(t.Context()))
	}
	return postgres.Classify(err)
}

func currentSetting(t *testing.T, q postgres.Querier, setting string) string {
	t.Helper()
	return pgtest.Value[string](t, q, "SELECT current_setting($1)", setting)
}

// unresponsiveHost returns an address that accepts connections and never responds.
func unresponsiveHost(t *testing.T) string {
	t.Helper()
	listener := listen(t)
	t.Cleanup(func() { _ = listener.Close() })
	return listener.Addr().String()
}

// closedPort returns an address that refuses connections. The port stays bound so that no other test
// can take it.
func closedPort(t *testing.T) string {
	t.Helper()
	socket := must.Get(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)).Or(t)
	t.Cleanup(func() { _ = syscall.Close(socket) })
	must.Succeed(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound := must.Get(syscall.Getsockname(socket)).Or(t)
	address, ok := bound.(*syscall.SockaddrInet4)
	if !ok {
		t.Fatalf("the socket is bound to %T", bound)
	}
	return fmt.Sprintf("127.0.0.1:%d", address.Port)
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	return must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")).Or(t)
}
