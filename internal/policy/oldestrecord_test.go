package policy

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestOldestRecord_IsOmittedAfterIndexIsDropped(t *testing.T) {
	w := newWorld(t, window100h).withRecords()
	records := w.table
	w.table = nil
	w.facts.Records.Sample = &TableSample{Rows: 2}
	must.Equal(t, w.step().Status.Table.OldestRecord, nil)
	w.facts.Records = RecordFacts{}
	must.Equal(t, w.step().Status.Table.OldestRecord, nil, "without a sample")
	w.table = records
	must.Equal(t, w.step().Status.Table.OldestRecord.Equal(hoursAgo(48)), true, "with the index again")
}
