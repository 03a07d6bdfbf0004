package probe

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/messaginginbox/operator/internal/egress"
)

// Listing queues fails with status 500 while RabbitMQ creates or deletes a non-classic queue. A probe
// retries with a linear backoff, for 1.5 seconds in total.
const (
	busyTries = 3
	busyPause = 250 * time.Millisecond
)

// managementTransport adds a context to the client library's requests and allows only GET. It keeps
// the last response body, because the library drops some fields.
type managementTransport struct {
	ctx      context.Context //nolint:containedctx // the library does not accept a context
	inner    *singleConnection
	lastBody []byte
}

// RoundTrip implements http.RoundTripper.
func (t *managementTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method != http.MethodGet {
		return nil, fmt.Errorf("a probe only reads: %s was not sent", request.Method)
	}
	request = request.WithContext(t.ctx)
	request.Close = false
	response, err := t.inner.RoundTrip(request)
	for try := time.Duration(1); try <= busyTries && err == nil &&
		response.StatusCode == http.StatusInternalServerError; try++ {
		select {
		case <-t.ctx.Done():
			return nil, t.ctx.Err()
		case <-time.After(try * busyPause):
		}
		response, err = t.inner.RoundTrip(request) // the previous body is already drained and closed
	}
	if err != nil {
		return nil, err
	}
	if t.lastBody, err = io.ReadAll(response.Body); err != nil {
		return nil, err
	}
	if err := egress.CheckJSON(t.lastBody, maxJSONTokens); err != nil && response.StatusCode < http.StatusBadRequest {
		return nil, err // the library parses JSON regardless of Content-Type
	}
	response.Body = io.NopCloser(bytes.NewReader(t.lastBody))
	return response, nil
}

// decodeLast unmarshals the last response body.
func (t *managementTransport) decodeLast(into any) error { return json.Unmarshal(t.lastBody, into) }
