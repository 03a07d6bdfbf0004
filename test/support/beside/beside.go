// Package beside lets a test do something meanwhile, on a connection or a server that ends with the test.
package beside

import (
	"context"
	"testing"
)

// Run does the work beside the test, and returns the channel that gets its result. A test that ends before the work does, as one that
// fails, ends the work's context and waits for it. Only then does it close what was opened before this call. The work must not
// end the test: Fatal is for the test's own goroutine.
func Run[R any](t testing.TB, work func(context.Context) R) <-chan R {
	t.Helper()
	ctx, result, ended := t.Context(), make(chan R, 1), make(chan struct{})
	go func() {
		defer close(ended)
		result <- work(ctx)
	}()
	t.Cleanup(func() { <-ended })
	return result
}
