package lease

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// A cutoff that outlived its marks would let the record go as soon as keep has passed.
func TestLimit_KeepsAllOnceUnreadableMessageOutlivesMaxAge(t *testing.T) {
	rule := withBroker
	rule.RequiredByMaxAge = 200 * hour
	var tb table
	tb.run(rule, tolerated, 0, 48, 96, 144, 192)
	must.Equal(t, tb.limit(), at(-8), "keep protects the record while maxAge covers the message")

	tb.run(rule, unreadable, 193)
	must.Equal(t, tb.limit(), never, "the message has outlived its maxAge")
	tb.run(rule, complete, 300, 348)
	must.Equal(t, tb.limit(), never, "the message may be on a trip")
	tb.run(rule, complete, 396)
	must.Equal(t, tb.limit(), at(196), "three new marks")
}

func TestLimit_IsFirstOfThreeMarksMinusThreshold(t *testing.T) {
	var tb table
	for _, step := range []struct {
		hour        time.Duration
		limit, next time.Time
	}{
		{0, never, at(96)},
		{47, never, at(96)},
		{48, never, at(96)},
		{95, never, at(96)},
		{96, at(-12), at(144)},
		{143, at(-12), at(144)},
		{144, at(36), at(192)},
		{1000, at(84), at(1048)}, // A pause only postpones the mark.
	} {
		result := tb.run(withBroker, complete, step.hour)
		must.Equal(t, tb.limit(), step.limit, "limit at hour", int(step.hour))
		must.Equal(t, result.Row.NextAdvance(withBroker), step.next, "next advance at hour", int(step.hour))
		must.Equal(t, result.Continued, step.hour > 0, "continued at hour", int(step.hour))
	}
	must.Equal(t, len(tb.Rows), 1)
}

func TestApply_MeasuresSpacingFromEndToStart(t *testing.T) {
	var tb table
	scan := complete
	for _, step := range []struct{ start, end, lastEnded time.Duration }{{0, 5, 5}, {52, 54, 5}, {53, 55, 55}} {
		scan.Start = at(step.start)
		tb.record(withBroker, scan, at(step.end))
		must.Equal(t, tb.last.Row.LastEnded, at(step.lastEnded))
	}
	must.Equal(t, tb.last.Row.Cutoffs, [3]time.Time{never, at(-12), at(41)})
}

func TestApply_NeedsTwoSnapshots(t *testing.T) {
	var tb table
	first := tb.run(inOneTable, complete, 0, 1).Row
	must.Equal(t, first.Cutoff(), never)
	must.Equal(t, first.NextAdvance(inOneTable), at(2))
	must.Equal(t, tb.run(inOneTable, complete, 2).Row.Cutoff(), at(-12))
	must.Equal(t, tb.run(inOneTable, complete, 4).Row.Cutoff(), at(-10))
	must.Equal(t, tb.limit(), at(4-60), "keep still binds")
}

func TestApply_SuspendsSnapshotsUntilNextMark(t *testing.T) {
	var tb table
	tb.run(inOneTable, complete, 0, 2, 4)
	tb.run(inOneTable, tolerated, 5)
	must.Equal(t, tb.run(inOneTable, complete, 6, 51).Row.Cutoff(), at(2-12), "within the full spacing")
	must.Equal(t, tb.run(inOneTable, complete, 52).Row.Cutoff(), at(2-12), "the first of three marks")
	must.Equal(t, tb.run(inOneTable, complete, 54).Row.Cutoff(), at(52-12), "two snapshots again")
}

func TestApply_NeedsThreeMarksWithoutSnapshots(t *testing.T) {
	for name, scan := range map[string]Scan{"a tolerated message": tolerated, "a second table": twoTables} {
		var tb table
		must.Equal(t, tb.run(inOneTable, scan, 0, 2, 4, 48).Row.Cutoff(), never, name)
		must.Equal(t, tb.run(inOneTable, scan, 96).Row.Cutoff(), at(-12), name)
	}
}

func TestApply_ClearsMarksAfterIncompleteScan(t *testing.T) {
	for name, scan := range map[string]Scan{"an unreadable message": unreadable, "an unread source": unread} {
		var tb table
		tb.run(withBroker, complete, 0, 48, 96)
		result := tb.run(withBroker, scan, 97)
		must.Equal(t, len(tb.Rows), 1, name)
		must.Equal(t, tb.Rows[0].Marks, Marks{}, name)
		must.Equal(t, result.Continued, false, name)
		must.Equal(t, result.Row.NextAdvance(withBroker), never, name)
	}
}

func TestApply_RestartsAfterRestoreOrClockChange(t *testing.T) {
	for name, change := range map[string]func(*table){
		"a second row":          (*table).duplicate,
		"a row from the future": func(tb *table) { tb.Rows[0].Written = at(98) },
	} {
		var tb table
		tb.run(withBroker, complete, 0, 48, 96)
		change(&tb)
		must.Equal(t, tb.limit(), never, name)

		result := tb.run(withBroker, complete, 97)
		must.Equal(t, result.Continued, false, name)
		must.Equal(t, result.Row.Cutoffs, [3]time.Time{2: at(85)}, name)
		must.Equal(t, result.Row.Since, at(97), name)

		tb.run(withBroker, complete, 145, 193)
		must.Equal(t, tb.limit(), at(85), name, "recovers")
	}
}
