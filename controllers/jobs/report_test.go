package jobs

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
)

// Only a run with a cutoff counts as complete.
func TestCopyReport_DropsCutoffIfDeletionDidNotStart(t *testing.T) {
	for _, reason := range []string{pruner.ReasonHeld, pruner.ReasonAlreadyRunning} {
		run := &v1alpha1.PruningRun{Result: v1alpha1.RunDone, Cutoff: new(metav1.Now())}
		copyReport(run, pruner.Report{Result: pruner.ResultDone, Reason: reason})
		must.Equal(t, run.Result, v1alpha1.RunDone, reason)
		must.Equal(t, run.Cutoff, nil, reason)
	}
}
