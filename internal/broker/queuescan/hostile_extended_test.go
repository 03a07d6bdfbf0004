//go:build integration && extended

package queuescan

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/hostile"
)

// hostileTargets returns one target per hostile server, keyed by the form of its DSN and its behavior.
func hostileTargets(t *testing.T) map[string]Target {
	t.Helper()
	targets := map[string]Target{}
	add := func(format string, servers map[string]hostile.Behavior) {
		for name, address := range hostile.Run(t, servers) {
			target := redisTarget(t, fmt.Sprintf(format, address), nil)
			target.timeout = time.Second
			targets[format+": "+name] = target
		}
	}
	add("redis://:hunter2@%s", hostile.Redis())
	add("redis://%s?redis_cluster=true", hostile.RedisCluster())
	add("redis://%s?sentinel_master=main", hostile.Redis())
	add("redis://%s?sentinel_master=main", hostile.Sentinels())
	add("rediss://%s", hostile.StalledTLS(hostile.NoPreamble))
	return targets
}

// Oversized, endless, slow and non-Redis responses must fail the scan in bounded memory, with an error
// that names the server and does not repeat its response.
func TestScan_FailsOnHostileRedis(t *testing.T) {
	const maxRetainedBytes = 16 << 20
	targets := hostileTargets(t)
	retained := hostile.PeakLiveHeap(func() {
		var scans sync.WaitGroup
		for name, target := range targets {
			target.largestReply = 4 << 20 // The scans run at once, and share maxRetainedBytes.
			scans.Go(func() {
				_, err := Scan(t.Context(), []Target{target}, func(Message) error { return nil })
				text := fmt.Sprint(err)
				namesServer := strings.Contains(text, `transport "failed"`) && strings.Contains(text, target.Server())
				leaks := strings.Contains(text, "banner") || strings.Contains(text, "hunter")
				if !namesServer || leaks {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		scans.Wait()
	})
	if retained > maxRetainedBytes {
		t.Errorf("retained %d MiB, want at most %d", retained>>20, maxRetainedBytes>>20)
	}
}
