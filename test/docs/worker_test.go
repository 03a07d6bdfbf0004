//go:build (integration && extended) || e2e

package docs

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/must"
)

// handleMessage sends a message to the transport async, and lets a worker handle it with Symfony's SQL.
func handleMessage(t *testing.T, databaseURL string) {
	t.Helper()
	shop := consumer.Shop{DatabaseURL: databaseURL, Queue: "async", RedeliverTimeout: time.Hour}
	must.Succeed(t, shop.Publish(t.Context(), 1))
	outcomes := must.Get(shop.Work(t.Context())).Or(t)
	must.Equal(t, outcomes[consumer.Handled], 1, "handled messages")
}
