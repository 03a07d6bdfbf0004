package policy

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestEvaluate_RecordsSinceWhenRunsReportLastingHold(t *testing.T) {
	lasting := v1alpha1.PruningRun{Result: v1alpha1.RunDone, LastingHold: true}
	for name, test := range map[string]struct {
		next v1alpha1.PruningRun
		spec string
		want bool
	}{
		"still reported":    {lasting, ordinary, true},
		"awaits a mark":     {v1alpha1.PruningRun{Result: v1alpha1.RunDone, HoldUntil: hoursAgo(-9)}, ordinary, false},
		"caught up":         {v1alpha1.PruningRun{Result: v1alpha1.RunDone}, ordinary, false},
		"suspended":         {lasting, ordinary + "suspend: true", false},
		"pruning suspended": {lasting, ordinary + "pruning: {suspend: true}", false},
	} {
		w := newWorld(t, ordinary).step()
		w.startRun()
		must.Equal(t, w.endRun(lasting).Status.Pruning.BehindSince.Time, start, name)
		w.advance(time.Hour).startRun()
		since := w.endRun(test.next).change(test.spec).Status.Pruning.BehindSince
		must.Equal(t, since != nil, test.want, name)
		must.Equal(t, since.Equal(hoursAgo(0)), test.want, name)
	}
}
