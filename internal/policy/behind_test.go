package policy

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestEvaluate_RecordsSinceWhenPruningIsBehind(t *testing.T) {
	const spec = "retention: {period: 100h}\n  transports: [{name: orders, type: doctrine}]"
	oldest := func(hours time.Duration) RecordFacts {
		return RecordFacts{Sample: &lossdetect.Sample{Ages: agesOf(start.Add(-hours * time.Hour))}}
	}
	behind := Evaluate(&v1alpha1.MessagingInbox{Spec: *declared(t, spec)}, &Facts{Records: oldest(125)}, start)
	must.Equal(t, behind.State.BehindSince.Equal(start), true, "25 hours after the record expired")

	for name, test := range map[string]struct {
		records RecordFacts
		suspend bool
		behind  bool
	}{
		"still behind":      {records: oldest(125), behind: true},
		"no sample":         {behind: true},
		"expired for a day": {records: oldest(123)},
		"no covered record": {records: RecordFacts{Sample: &lossdetect.Sample{}}},
		"suspended":         {records: oldest(125), suspend: true},
	} {
		stored := behind.DeepCopy() // A restarted manager has only the resource.
		stored.Spec.Pruning.Suspend = test.suspend
		since := Evaluate(stored, &Facts{Records: test.records}, start.Add(time.Hour)).State.BehindSince
		must.Equal(t, since.Equal(start), test.behind, name)
		must.Equal(t, since.IsZero(), !test.behind, name)
	}
}
