//go:build integration

package cli

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const day = 24 * time.Hour

func leaseRows(t *testing.T, url string) []string {
	t.Helper()
	return pgtest.ValueAt[[]string](t, url,
		"SELECT array(SELECT message_id::text FROM messenger_inbox WHERE consumer = '"+lease.TransportName+"')")
}

func pruneFile(t *testing.T, url, file string, flags ...string) outcome {
	t.Helper()
	return finish(t, command(url, append([]string{"prune", "-f", file}, flags...)...), nil)
}
