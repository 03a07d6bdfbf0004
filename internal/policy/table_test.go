package policy

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestLossDetectionNote_NamesFailureOrMissingIndex(t *testing.T) {
	checked := &lossdetect.Sample{Check: lossdetect.CanaryCheck{Known: true}}
	must.Equal(t, RecordFacts{}.lossDetectionNote(), "", "before the first sample")
	must.Equal(t, RecordFacts{Sample: checked}.lossDetectionNote(), "")
	must.Contain(t, RecordFacts{Sample: &lossdetect.Sample{}}.lossDetectionNote(), "needs Symfony's index")
	must.Contain(t, RecordFacts{SampleFailure: &errclass.Failure{Message: "timeout"}}.lossDetectionNote(), "timeout")
}

func TestPruningCutoff_IsIdleOnlyIfNoPodCanBeDeleting(t *testing.T) {
	for name, test := range map[string]struct {
		run      v1alpha1.PruningRun
		endedAgo time.Duration
		active   bool
		idle     bool
	}{
		"just done":          {v1alpha1.PruningRun{Result: v1alpha1.RunDone}, 0, false, true},
		"next run is active": {v1alpha1.PruningRun{Result: v1alpha1.RunDone}, time.Hour, true, false},
		"just stopped":       {v1alpha1.PruningRun{Result: v1alpha1.RunStopped}, terminationDelay - time.Second, false, false},
		"pod has terminated": {v1alpha1.PruningRun{Result: v1alpha1.RunStopped}, terminationDelay, false, true},
	} {
		r := evaluated(t, 50, 168)
		test.run.CompletedAt.Time = start.Add(-test.endedAgo)
		r.Status.Pruning = &v1alpha1.PruningStatus{LastRun: &test.run}
		if test.active {
			r.State.PruneJobs.Created++
		}
		_, idle := r.pruningCutoff(start)
		must.Equal(t, idle, test.idle, name)
	}
}
