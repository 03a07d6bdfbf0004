package probe

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestWatch_IsDueSoonerWhileSomethingFails(t *testing.T) {
	const interval = 5 * time.Minute
	for name, test := range map[string]struct {
		watch watch
		want  time.Duration
	}{
		"healthy":                 {watch{results: []queuestate.Result{{}, {}}}, interval},
		"one of two probes fails": {watch{results: []queuestate.Result{{}, {Failure: &queuestate.Failure{}}}}, time.Minute},
		"unhealthy owner":         {watch{results: []queuestate.Result{{}, {}}, unhealthy: true}, time.Minute},
	} {
		due := test.watch.started.Add(test.want)
		must.Equal(t, test.watch.isDue(interval, due.Add(-time.Second)), false, name, "a second early")
		must.Equal(t, test.watch.isDue(interval, due), true, name)
	}
}
