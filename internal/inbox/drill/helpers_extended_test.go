//go:build integration && extended

package drill_test

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/connect"
)

// runWithShortTimeout runs a drill against a server that is expected to stall.
func runWithShortTimeout(t testing.TB, inbox string) drill.Report {
	t.Helper()
	return drill.Run(t.Context(), drill.Options{Contract: contract, Inbox: connect.Config(t, inbox), ResponseTimeout: 2 * time.Second})
}
