package lease

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestSourcesChanged_ComparesWithLastScan(t *testing.T) {
	t.Parallel()
	i := newCompleteInbox()
	changed := func(sources ...string) bool { return i.SourcesChanged(i.lease, parseSources(sources)) }
	must.Equal(t, changed(failedTable), false, "first scan")

	i.sources = []string{failedTable, "public.monday"}
	i.scanAfter(0)
	must.Equal(t, changed("public.monday", failedTable, failedTable), false, "same tables")
	must.Equal(t, changed(failedTable, "public.tuesday"), true, "replaced table")
	must.Equal(t, changed(failedTable), true, "dropped table")

	dump := i.RowIDs
	i.scanAfter(day)
	i.restore(dump)
	must.Equal(t, changed(i.sources...), false, "restore")
}
