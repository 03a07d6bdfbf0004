//go:build integration

package operator

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/client-go/rest"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestMetricsServer_DeniesWithoutAPIServer(t *testing.T) {
	t.Parallel()
	served := serveMetrics(t, &rest.Config{Host: "http://127.0.0.1:1"})
	status, body := getMetrics(t, served+"/metrics", "Bearer anything")
	if status != http.StatusInternalServerError || strings.Contains(body, "go_goroutines") {
		t.Errorf("status %d with %q, want %d without the metrics", status, body, http.StatusInternalServerError)
	}
}

// serveMetrics serves a metric behind the filter and returns the address.
func serveMetrics(t *testing.T, config *rest.Config) string {
	t.Helper()
	client := must.Get(rest.HTTPClientFor(config)).Or(t)
	filter := must.Get(managerOptions{metricsSecure: true}.metricsServer().FilterProvider(config, client)).Or(t)
	handler := must.Get(filter(logr.Discard(), promhttp.Handler())).Or(t)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func getMetrics(t *testing.T, url, authorization string) (status int, body string) {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)).Or(t)
	if authorization != "" {
		request.Header.Set("Authorization", authorization)
	}
	response, err := http.DefaultClient.Do(request)
	must.Succeed(t, err)
	defer func() { _ = response.Body.Close() }() // only read
	content := must.Get(io.ReadAll(response.Body)).Or(t)
	return response.StatusCode, string(content)
}
