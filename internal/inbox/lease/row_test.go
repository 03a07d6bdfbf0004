package lease

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func fullRow() Row {
	return Row{
		Key:   KeyOf(withBroker, complete),
		Marks: Marks{Cutoffs: [3]time.Time{at(1), at(2), at(3)}, LastEnded: at(4), Snapshots: true},
		Since: at(5),
	}
}

func TestDecode_InvertsNewID(t *testing.T) {
	for name, row := range map[string]Row{
		"all fields":      fullRow(),
		"refused":         {Key: KeyOf(refused, complete)},
		"nothing to scan": {Key: KeyOf(withBroker, Scan{})},
	} {
		row.ID = row.NewID()
		row.Written = at(6)
		must.Equal(t, Decode(row.ID, at(6)), row, name)
		must.Equal(t, row.NewID() == row.ID, false, name, "an id is reused")
	}
}

func TestNewID_RoundsCautiouslyInUTC(t *testing.T) {
	between := at(0).Add(time.Millisecond).In(time.FixedZone("east", 7200))
	row := fullRow()
	row.Cutoffs = [3]time.Time{between, between, between}
	row.LastEnded = between
	row.Since = between

	got := Decode(row.NewID(), at(0))
	must.Equal(t, got.Cutoffs, [3]time.Time{at(0), at(0), at(0)})
	must.Equal(t, got.LastEnded, at(0).Add(time.Second))
	must.Equal(t, got.Since, at(0).Add(time.Second))
}

func TestNewID_FitsSymfonysColumn(t *testing.T) {
	const maxIDLength = 190 // the length of Symfony's id column
	longest := time.Duration(math.MaxInt64).Truncate(hour)
	id := Row{Key: KeyOf(Rule{Required: longest}, twoTables)}.NewID()
	must.Equal(t, len(id) <= maxIDLength, true, len(id), id)
}

func TestDecode_OtherFormatsBindNothing(t *testing.T) {
	valid := fullRow().NewID()
	for _, id := range []string{
		"",
		"49634450af claim transport=async retention=46h53m2s scope=3c5530040caf #LQZIFYEEVEFM",
		valid[:len(valid)/2],
		strings.Replace(valid, "keep=60h", "keep=60d", 1),
		strings.Replace(valid, "ended=2026", "ended=year", 1),
	} {
		set := Set{Now: at(1), Rows: []Row{Decode(id, at(0))}}
		must.Equal(t, set.LimitByKeep(), Limit{Before: at(1)}, id)
		must.Equal(t, set.LastScan(), never, id)
		set.Now = at(169)
		must.EqualList(t, set.StaleIDs(), []string{id})
	}
}

func TestKeyOf_IdentifiesQueuesSpacingsAndKeep(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Rule, *Scan)
		same   bool
	}{
		"order of sources":         {func(_ *Rule, s *Scan) { s.Sources = []string{"other", "failed", "other"} }, true},
		"an unread source":         {func(_ *Rule, s *Scan) { s.Sources, s.UnreadSources = s.Sources[:1], s.Sources[1:] }, true},
		"deadline":                 {func(r *Rule, _ *Scan) { r.MaxPause = 0 }, true},
		"a slightly lower window":  {func(r *Rule, _ *Scan) { r.Required -= time.Minute }, true},
		"a shorter maxAge":         {func(r *Rule, _ *Scan) { r.RequiredByMaxAge = 59 * hour }, true},
		"a longer maxAge":          {func(r *Rule, _ *Scan) { r.RequiredByMaxAge = 61 * hour }, false},
		"fewer sources":            {func(_ *Rule, s *Scan) { s.Sources = s.Sources[:1] }, false},
		"spacing of the same keep": {func(r *Rule, _ *Scan) { r.Required, r.RequiredByMaxAge = 30*hour, 60*hour }, false},
		"snapshot spacing":         {func(r *Rule, _ *Scan) { r.SnapshotSpacing = hour }, false},
	} {
		rule, scan := withBroker, twoTables
		test.change(&rule, &scan)
		must.Equal(t, KeyOf(rule, scan) == KeyOf(withBroker, twoTables), test.same, name)
	}
}

func TestKeepPattern_MatchesOnlyItsKeep(t *testing.T) {
	for keep, want := range map[time.Duration]bool{60 * hour: true, 6 * hour: false, 160 * hour: false, 0: false} {
		must.Equal(t, strings.Contains(fullRow().NewID(), strings.Trim(KeepPattern(keep), "%")), want, keep)
	}
}
