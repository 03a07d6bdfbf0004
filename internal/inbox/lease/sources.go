package lease

import (
	"slices"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// SourcesChanged reports whether the last scan of the lease read other sources than these. It is false
// before the first scan, and while the scan state exists twice.
func (s Set) SourcesChanged(id string, sources []dsn.Source) bool {
	stored := s.storedScan(id)
	var names []string
	for _, source := range sources {
		names = append(names, sourceRow(source).source())
	}
	slices.Sort(names)
	return stored.intact && !slices.Equal(stored.sources, slices.Compact(names))
}
