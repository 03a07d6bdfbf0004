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

// storedID is fullRow as users' tables store it. A change of this text needs a new version.
const storedID = "v1 queues=fa424aa1 keep=60h0m0s spacings=45a02927 since=20260101T050000Z " +
	"marks=20260101T010000Z 20260101T020000Z 20260101T030000Z ended=20260101T040000Z snapshots=true #LQZIFYEE"

func TestNewID_WritesVersion1(t *testing.T) {
	fields, suffix, _ := strings.Cut(fullRow().NewID(), "#")
	must.Equal(t, fields+"#LQZIFYEE", storedID)
	must.Equal(t, len(suffix), 8)
}

func TestDecode_ReadsVersion1(t *testing.T) {
	want := fullRow()
	want.ID = storedID
	want.Written = at(6)
	must.Equal(t, Decode(storedID, at(6)), want)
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

func TestDecode_OtherVersionBindsOnlyByKeep(t *testing.T) {
	for name, id := range map[string]string{
		"no version":   strings.TrimPrefix(storedID, "v1 "),
		"version 2":    strings.Replace(storedID, "v1", "v2", 1),
		"version 10":   strings.Replace(storedID, "v1", "v10", 1),
		"other fields": "v2 keep=60h0m0s epoch=7 #A",
		"truncated":    storedID[:len(storedID)/2],
		"invalid time": strings.Replace(storedID, "ended=2026", "ended=year", 1),
	} {
		row := Decode(id, at(6))
		must.Equal(t, row.Marks, Marks{}, name)
		must.Equal(t, row.Since, never, name)

		set := Set{Now: at(65), Rows: []Row{row}}
		must.Equal(t, set.LimitByKeep().Before, at(5), name)
		must.Equal(t, set.LastScan(), never, name)
		for _, scan := range []Scan{complete, {}} {
			must.Equal(t, set.Writes(Row{Key: KeyOf(withBroker, scan)})[0].Replaces, "", name, "the row is overwritten")
		}

		set.Now = at(175)
		must.Equal(t, set.LimitByKeep(), Limit{Before: at(175)}, name)
		must.EqualList(t, set.StaleIDs(), []string{id})
	}
}

func TestDecode_IDWithoutKeepBindsNothing(t *testing.T) {
	valid := fullRow().NewID()
	for _, id := range []string{
		"",
		"49634450af claim transport=async retention=46h53m2s scope=3c5530040caf #LQZIFYEEVEFM",
		"v2 keep= 60h0m0s #A",
		"v2 upkeep=60h0m0s #A",
		"v2 keep=-60h0m0s #A",
		strings.Replace(valid, "keep=60h", "keep=60d", 1),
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
