// Package collector receives traces in tests, as a collector of OpenTelemetry does over HTTP.
package collector

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/messaginginbox/operator/test/support/must"
)

// Collector keeps what it receives.
type Collector struct {
	// URL is its endpoint.
	URL   string
	mutex sync.Mutex
	spans []*tracepb.Span
}

// Start starts a collector that answers with an HTTP status.
func Start(t testing.TB, status int) *Collector {
	t.Helper()
	c := &Collector{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		must.Equal(t, request.URL.Path, "/v1/traces")
		var traces tracepb.TracesData
		must.Succeed(t, proto.Unmarshal(must.Get(io.ReadAll(request.Body)).Or(t), &traces))
		c.mutex.Lock()
		defer c.mutex.Unlock()
		for _, resource := range traces.ResourceSpans {
			for _, scope := range resource.ScopeSpans {
				c.spans = append(c.spans, scope.Spans...)
			}
		}
		w.WriteHeader(status)
	}))
	t.Cleanup(server.Close)
	c.URL = server.URL
	return c
}

// Spans are those of a name, in the order of their end. There must be one at least.
func (c *Collector) Spans(t testing.TB, name string) (found []*tracepb.Span) {
	t.Helper()
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, span := range c.spans {
		if span.Name == name {
			found = append(found, span)
		}
	}
	if len(found) == 0 {
		t.Fatalf("no span is called %q", name)
	}
	return found
}
