package beside

import (
	"context"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestWhatWasOpenedBeforeIsClosedAfterTheWork(t *testing.T) {
	var order []string
	t.Run("a test that ends first", func(t *testing.T) {
		t.Cleanup(func() { order = append(order, "the connection is closed") })
		Run(t, func(ctx context.Context) error {
			<-ctx.Done()
			order = append(order, "the work has ended")
			return ctx.Err()
		})
	})
	must.EqualList(t, order, []string{"the work has ended", "the connection is closed"})
}
