// Package pgbouncer runs a private, real PgBouncer in front of a test's PostgreSQL server.
package pgbouncer

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/process"
)

// Pool modes.
const (
	Session     = "session"     // a client keeps its server connection until it disconnects
	Transaction = "transaction" // each transaction may use a different server connection
	Statement   = "statement"   // each statement may use a different connection; transactions are rejected
)

// Options configures a Pooler.
type Options struct {
	// Mode is Session, Transaction or Statement.
	Mode string
	// PoolSize is the number of server connections per database and user. The default is 20.
	PoolSize int
	// TLS makes the pooler require TLS from its clients, with a self-signed certificate.
	TLS bool
}

// Pooler is a running PgBouncer.
type Pooler struct {
	server  *pgtest.Server
	address string
}

// Address returns the pooler's host:port.
func (p *Pooler) Address() string { return p.address }

// URL returns the superuser's URL for connecting to database through the pooler.
func (p *Pooler) URL(database string) string {
	u := url.URL{
		Scheme: "postgresql", User: url.UserPassword(pgtest.Superuser, p.server.Password()),
		Host: p.address, Path: "/" + database, RawQuery: "sslmode=disable",
	}
	return u.String()
}

// Run starts a pooler in front of the server, and stops it at the end of the test.
func Run(t testing.TB, server *pgtest.Server, o Options) *Pooler {
	t.Helper()
	binary := must.Get(process.Find("pgbouncer", "pgbouncer", "/usr/sbin/pgbouncer")).Or(t)
	ports := must.Get(process.FreePorts(t.Context(), "127.0.0.1", 1)).Or(t)
	p := &Pooler{server: server, address: net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0]))}
	dir := writeConfiguration(t, p, o)
	t.Cleanup(func() {
		if removeErr := os.RemoveAll(dir); removeErr != nil {
			t.Error(removeErr)
		}
	})
	command := exec.CommandContext(context.Background(), binary, filepath.Join(dir, "pgbouncer.ini")) // #nosec G204 -- a test tool
	command.Dir = dir
	account := must.Get(process.Unprivileged("nobody")).Or(t)
	must.Succeed(t, account.Own(dir))
	for _, file := range must.Get(os.ReadDir(dir)).Or(t) {
		must.Succeed(t, account.Own(filepath.Join(dir, file.Name())))
	}
	command.SysProcAttr = account.Attributes(syscall.SIGKILL)
	running := must.Get(process.Start(command, "pgbouncer")).Or(t)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(running.Output())
		}
		if stopErr := running.Stop(syscall.SIGKILL); stopErr != nil {
			t.Error(stopErr)
		}
	})
	must.Succeed(t, running.AwaitReady(t.Context(), func(ctx context.Context) error { return process.Listens(ctx, p.address) }))
	return p
}

func writeConfiguration(t testing.TB, p *Pooler, o Options) string {
	t.Helper()
	dir := must.Get(os.MkdirTemp("", "pgbouncer-")).Or(t)
	host, port, err := net.SplitHostPort(p.address)
	must.Succeed(t, err)
	if o.PoolSize == 0 {
		o.PoolSize = 20
	}
	users := fmt.Sprintf("%q %q\n", pgtest.Superuser, p.server.Password())
	configuration := strings.Join([]string{
		"[databases]",
		fmt.Sprintf("* = host=%s port=%d", p.server.Host(), p.server.Port()),
		"[pgbouncer]",
		"listen_addr = " + host,
		"listen_port = " + port,
		"unix_socket_dir =",
		"auth_type = scram-sha-256",
		"auth_file = " + filepath.Join(dir, "users.txt"),
		"pool_mode = " + o.Mode,
		"default_pool_size = " + strconv.Itoa(o.PoolSize),
		"",
	}, "\n")
	if o.TLS {
		certificate := must.Get(certificates.SelfSigned(host)).Or(t)
		must.Get(certificate.WriteTo(dir)).Or(t)
		configuration += fmt.Sprintf("client_tls_sslmode = require\nclient_tls_cert_file = %s\nclient_tls_key_file = %s\n",
			certificates.CertificateFile, certificates.KeyFile)
	}
	for name, content := range map[string]string{"users.txt": users, "pgbouncer.ini": configuration} {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}
