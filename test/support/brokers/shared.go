package brokers

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

// shared holds the RabbitMQ node that all tests in a binary share.
var shared struct {
	start  sync.Once
	server *RabbitMQ
	err    error
}

// SharedRabbitMQ returns the test binary's shared node, starting it on first use. It serves the
// management API over both HTTP and HTTPS. Each test must use queue names of its own, and TestMain must
// call StopShared.
func SharedRabbitMQ(t testing.TB) *RabbitMQ {
	t.Helper()
	ca := certificates.New(t)
	shared.start.Do(func() { shared.server, shared.err = StartRabbitMQTLS(context.Background(), ca) })
	must.Succeed(t, shared.err)
	return shared.server
}

// StopShared stops the shared node, if a test has started it.
func StopShared() {
	if shared.server == nil {
		return
	}
	if err := shared.server.Stop(); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
	}
}
