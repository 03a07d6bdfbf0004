package pgtest

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// shared holds the server that all tests in a binary share.
var shared struct {
	mutex   sync.Mutex
	main    bool // Main is running and will stop the server
	options Options
	server  *Server
	err     error
}

// Main runs the tests and then stops the shared server. Call it in TestMain:
//
//	func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }
func Main(m *testing.M, o Options) int {
	shared.mutex.Lock()
	shared.main, shared.options = true, o
	shared.mutex.Unlock()
	code := m.Run()
	shared.mutex.Lock()
	defer shared.mutex.Unlock()
	if shared.server == nil {
		return code
	}
	if err := shared.server.Stop(); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// Shared returns the test binary's shared server, starting it on first use with the options given
// to Main. Tests that stop, restart or overload a server must use Run instead.
func Shared(t testing.TB) *Server {
	t.Helper()
	shared.mutex.Lock()
	defer shared.mutex.Unlock()
	if !shared.main {
		t.Fatal("call pgtest.Main in TestMain, so that the shared server is stopped")
	}
	if shared.server == nil && shared.err == nil {
		shared.server, shared.err = startShared(context.Background(), shared.options)
	}
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	return shared.server
}

// startShared starts a server whose superuser logs in cheaply. Other servers keep PostgreSQL's cost of a
// login, because benchmarks measure it. The caller must stop a returned server, even after an error.
func startShared(ctx context.Context, o Options) (*Server, error) {
	s, err := Start(ctx, o)
	if err != nil {
		return nil, err
	}
	err = s.Exec(ctx, "postgres", "ALTER ROLE "+Superuser+" PASSWORD '"+scramSecret(s.password)+"'")
	return s, err
}

// Run starts a server for one test, and stops it at the end of the test.
func Run(t testing.TB, o Options) *Server {
	t.Helper()
	return stopOnCleanup(t, must.Get(Start(context.Background(), o)).Or(t))
}

// RunReplica starts a streaming standby of the server for one test, and stops it at the end of the test.
func (s *Server) RunReplica(t testing.TB, o Options) *Server {
	t.Helper()
	return stopOnCleanup(t, must.Get(s.Replica(context.Background(), o)).Or(t))
}

// stopOnCleanup stops s at the end of the test. It returns s.
func stopOnCleanup(t testing.TB, s *Server) *Server {
	t.Helper()
	must.Cleanup(t, s.Stop)
	return s
}
