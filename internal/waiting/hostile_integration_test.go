//go:build integration

package waiting_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/messaginginbox/operator/internal/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/waiting"
	"github.com/messaginginbox/operator/test/hostile"
	"github.com/messaginginbox/operator/test/must"
)

// A redis that is giant, endless, dripping or none at all ends a run of pruning with an error that
// names it: to go on would be to delete without knowing what waits.
func TestNoHostileRedisHoldsUpARun(t *testing.T) {
	var runs sync.WaitGroup
	for name, address := range hostile.Run(t, hostile.Redis()) {
		target := must.Get(probe.NewTarget("failed", redelivery.Redis, "redis://"+address+"/failed", probe.Place{})).Or(t)
		runs.Go(func() {
			found, err := waiting.Scan(t.Context(), []probe.Target{target}, func(waiting.Message) error { return nil })
			if err == nil {
				t.Errorf("%s: %+v", name, found)
				return
			}
			if !strings.Contains(err.Error(), `transport "failed"`) || !strings.Contains(err.Error(), address) || strings.Contains(err.Error(), "banner") {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	runs.Wait()
}
