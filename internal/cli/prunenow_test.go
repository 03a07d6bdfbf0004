package cli

import (
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/job/jobrun"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestPruneNow_FailsOnUnrequestedDryRun(t *testing.T) {
	counted := &v1alpha1.PruningRun{Result: v1alpha1.RunDone, DryRun: true}
	must.Equal(t, jobrun.ExitCode((&pruneNow{now: true}).verdict(counted)), exitRefused, "exit code of --now")
	must.Equal(t, jobrun.ExitCode((&pruneNow{dryRun: true}).verdict(counted)), exitDone, "exit code of --dry-run")
}
