package pgtest

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// shared is the one server of a test binary.
var shared struct {
	mutex   sync.Mutex
	main    bool // Main runs, and will stop the server
	options Options
	server  *Server
	err     error
}

// Main runs the tests and then stops the shared server. Call it in TestMain:
//
//	func TestMain(m *testing.M) { os.Exit(postgres.Main(m, postgres.Options{})) }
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

// Shared is the server of this test binary, started at the first call with the options
// given to Main. Tests that stop, restart or fill it need one of their own: Run.
func Shared(t testing.TB) *Server {
	t.Helper()
	shared.mutex.Lock()
	defer shared.mutex.Unlock()
	if !shared.main {
		t.Fatal("call postgres.Main in TestMain: it stops the shared server")
	}
	if shared.server == nil && shared.err == nil {
		shared.server, shared.err = Start(context.Background(), shared.options)
	}
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	return shared.server
}

// Run starts a server for one test, and stops it at the end of the test.
func Run(t testing.TB, o Options) *Server {
	t.Helper()
	return stopped(t, must.Get(Start(context.Background(), o)).Or(t))
}

// RunReplica starts a streaming standby of the server for one test, and stops it at the end of the test.
func (s *Server) RunReplica(t testing.TB, o Options) *Server {
	t.Helper()
	return stopped(t, must.Get(s.Replica(context.Background(), o)).Or(t))
}

// stopped is the server, which is stopped at the end of the test.
func stopped(t testing.TB, s *Server) *Server {
	t.Helper()
	must.End(t, s.Stop)
	return s
}
