//go:build integration

package probe_test

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/brokers"
)

func redisDoAt(t testing.TB, node *brokers.Redis, command string) {
	t.Helper()
	client := node.Client()
	defer func() { _ = client.Close() }()
	redisDo(t, client, command)
}
