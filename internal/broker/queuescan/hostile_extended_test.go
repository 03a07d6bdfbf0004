//go:build integration && extended

package queuescan_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
)

// Oversized, endless, slow and non-Redis responses must fail the scan with an error that names the
// server and does not repeat its response.
func TestScan_FailsOnHostileRedis(t *testing.T) {
	var runs sync.WaitGroup
	for name, address := range hostile.Run(t, hostile.Redis()) {
		target := must.Get(queuescan.NewTarget("failed", redelivery.Redis, "redis://"+address+"/failed", queuescan.Place{})).Or(t)
		runs.Go(func() {
			found, err := queuescan.Scan(t.Context(), []queuescan.Target{target}, func(queuescan.Message) error { return nil })
			if err == nil {
				t.Errorf("%s: %+v", name, found)
				return
			}
			if !strings.Contains(err.Error(), `transport "failed"`) || !strings.Contains(err.Error(), address) ||
				strings.Contains(err.Error(), "banner") {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	runs.Wait()
}
