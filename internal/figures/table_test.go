package figures

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/must"
)

func ptr[T any](value T) *T { return &value }

type plainWords struct{}

func (plainWords) Count(rows int64) string { return fmt.Sprintf("%d", rows) }
func (plainWords) Size(bytes int64) string { return fmt.Sprintf("%d B", bytes) }
func (plainWords) Ago(at time.Time) string { return at.UTC().Format(time.TimeOnly) }

// known is a table of which everything is known, each number another one.
func known() *Table {
	return &Table{
		Bytes: 1, IndexBytes: 2, Rows: 3, DeadRows: 4, Oldest: time.Unix(6, 0), LastVacuum: time.Unix(7, 0),
		GrowthPerDay: ptr[int64](8), GrowthBytesPerDay: ptr[int64](9), ProjectedBytes: ptr[int64](10),
		ForeignDeletes: ptr[int64](11), DuplicatesAndRollbacks: ptr[int64](12), ObservedRetention: ptr(13 * time.Second),
	}
}

// A row that was copied and not changed would read the number of another.
func TestEveryFigureReadsANumberOfItsOwn(t *testing.T) {
	read := map[float64]string{}
	for _, figure := range OfTable {
		value, isKnown := figure.Read(known())
		if !isKnown || value < 1 || value > 13 {
			t.Errorf("%s reads %v (known: %t)", figure.Metric, value, isKnown)
		}
		if other, taken := read[value]; taken {
			t.Errorf("%s reads the number of %s", figure.Metric, other)
		}
		read[value] = figure.Metric
	}
	must.Equal(t, len(read), 12, "numbers of the table have a figure")
}

func TestWhatTheScreenSays(t *testing.T) {
	withoutBytes := known()
	withoutBytes.GrowthBytesPerDay = nil
	for name, test := range map[string]struct {
		table *Table
		want  string
	}{
		"everything is known":     {known(), "about 3 rows, 1 B with its indexes, oldest record 00:00:06, 8 rows (9 B) more a day"},
		"the growth has no bytes": {withoutBytes, "about 3 rows, 1 B with its indexes, oldest record 00:00:06, 8 rows more a day"},
		"nobody saw a record yet": {&Table{}, "about 0 rows, 0 B with its indexes"},
	} {
		t.Run(name, func(t *testing.T) {
			var said []string
			for _, figure := range OfTable {
				if figure.Say == nil {
					continue
				}
				if words := figure.Say(test.table, plainWords{}); words != "" {
					said = append(said, words)
				}
			}
			must.Equal(t, strings.Join(said, ", "), test.want, "the screen")
		})
	}
}
