//go:build integration && extended

package cli

import (
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// awaitDeletion waits until a run has deleted some of the 3000 expired records.
func awaitDeletion(t *testing.T, url string) {
	t.Helper()
	wait.Until(t, "the run deletes something", func() bool { return recordsLeft(t, url) < 3010 })
}

func TestPrune_StopsOnSignal(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			url := newSlowInbox(t)
			c := command(url, pruneArgs(t, "")...)
			o := finish(t, c, func(process *os.Process) {
				awaitDeletion(t, url)
				must.Succeed(t, process.Signal(signal))
			})
			r := o.report(t)
			if o.code != 3 || r.Reason != pruner.ReasonInterrupted || recordsLeft(t, url) != 3010-r.RowsDeleted {
				t.Errorf("exit code %d with %d records left: %s%s", o.code, recordsLeft(t, url), o.stdout, o.stderr)
			}
		})
	}
}

// An unresponsive database must not exhaust the Pod's termination grace period.
func TestPrune_StopsWithUnresponsiveServer(t *testing.T) {
	t.Parallel()
	url := newSlowInbox(t)
	c := command(url, pruneConfig(t, "").Args()...)
	var stopped time.Time
	o := finish(t, c, func(process *os.Process) {
		awaitDeletion(t, url)
		backend := pgtest.ValueAt[int](t, url,
			"SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND application_name = "+
				"'messaging-inbox prune'")
		must.Succeed(t, syscall.Kill(backend, syscall.SIGSTOP))
		t.Cleanup(func() { _ = syscall.Kill(backend, syscall.SIGCONT) })
		time.Sleep(50 * time.Millisecond) // Let the run block on the server.
		stopped = time.Now()
		must.Succeed(t, process.Signal(syscall.SIGTERM))
	})
	if took := time.Since(stopped); took > 30*time.Second { // the default termination grace period
		t.Errorf("the run exited %s after SIGTERM, want within the grace period", took)
	}
	if r := o.report(t); r.Reason != pruner.ReasonInterrupted || r.OutcomeUnknown != (o.code == 1) ||
		r.OutcomeUnknown != (r.Result == pruner.ResultFailed) {
		t.Errorf("exit code %d: %s%s", o.code, o.stdout, o.stderr)
	}
}
