package policy

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestLossDetectionNote_NamesFailureOrMissingIndex(t *testing.T) {
	checked := &TableSample{Ends: map[string]Ends{}}
	must.Equal(t, RecordFacts{}.lossDetectionNote(), "", "before the first sample")
	must.Equal(t, RecordFacts{Sample: checked}.lossDetectionNote(), "")
	must.Contain(t, RecordFacts{Sample: &TableSample{}}.lossDetectionNote(), "needs Symfony's index")
	must.Contain(t, RecordFacts{SampleFailure: &errclass.Failure{Message: "timeout"}}.lossDetectionNote(), "timeout")
}

func TestTableStatus_TakesOldestRecordFromCoveredTransports(t *testing.T) {
	w := newWorld(t, twoTransports).record("orders", time.Hour).record("mail", day).record("undeclared", week).step()
	must.Equal(t, w.Status.Table.OldestRecord.Time, start.Add(-day))

	unreachable(w)
	must.Equal(t, w.step().Status.Table.OldestRecord.Time, start.Add(-day), "during an outage")
	must.Equal(t, w.Status.Table.Rows, estimatedRows, "during an outage")
}

func TestTableIsEmpty_OnlyIfCompleteQueryFoundNoRecord(t *testing.T) {
	must.Equal(t, RecordFacts{Transports: &TransportSample{All: true}}.TableIsEmpty(), true)
	for name, found := range map[string]*TransportSample{
		"no query":             nil,
		"incomplete query":     {},
		"undeclared transport": {All: true, Others: []string{"mail"}},
		"covered transport":    {All: true, LastRecords: map[string]time.Time{"orders": start}},
	} {
		must.Equal(t, RecordFacts{Transports: found}.TableIsEmpty(), false, name)
	}
}
