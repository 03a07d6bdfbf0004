// Package promtest scrapes a Prometheus collector in tests.
package promtest

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/messaginginbox/operator/test/support/must"
)

// Scrape returns the collector's metrics in the text format. It fails the test if the collector
// sends a duplicate series or a metric that it does not describe.
func Scrape(t testing.TB, collector prometheus.Collector) string {
	t.Helper()
	registry, response := prometheus.NewPedanticRegistry(), httptest.NewRecorder()
	must.Succeed(t, registry.Register(collector))
	handler := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if response.Code != http.StatusOK {
		t.Fatalf("the scrape failed: %s", response.Body)
	}
	return response.Body.String()
}
