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
		want time.Time
	}{
		"still reported":    {lasting, ordinary, start},
		"awaits a mark":     {v1alpha1.PruningRun{Result: v1alpha1.RunDone, HoldUntil: hoursAgo(-9)}, ordinary, time.Time{}},
		"caught up":         {v1alpha1.PruningRun{Result: v1alpha1.RunDone}, ordinary, time.Time{}},
		"suspended":         {lasting, ordinary + "suspend: true", time.Time{}},
		"pruning suspended": {lasting, ordinary + "pruning: {suspend: true}", time.Time{}},
	} {
		w := newWorld(t, ordinary).step()
		w.startRun()
		must.Equal(t, w.endRun(lasting).State.BehindSince, start, name)
		w.advance(time.Hour).startRun()
		must.Equal(t, w.endRun(test.next).change(test.spec).State.BehindSince, test.want, name)
	}
}
