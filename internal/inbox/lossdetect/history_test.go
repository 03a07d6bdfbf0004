package lossdetect

import (
	"cmp"
	"strconv"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

const day = 24 * time.Hour

var start = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

// at returns a quiet sample taken at start + elapsed, with a retention of 14 days.
func at(elapsed time.Duration, edit func(*Sample)) Sample {
	sample := Sample{
		Counters:     Counters{Clock: start.Add(elapsed), Table: 1},
		Check:        CanaryCheck{OldestGone: []string{"orders"}},
		Covered:      []string{"orders", "mail", "a", "b", "c"},
		Ages:         Ages{Known: true},
		PruningIdle:  true,
		Retention:    14 * day,
		CanaryMaxAge: 14 * day,
	}
	if edit != nil {
		edit(&sample)
	}
	return sample
}

// oldest sets the age that the oldest record has at the sample.
func oldest(age time.Duration) func(*Sample) {
	return func(sample *Sample) {
		instant := sample.Clock.Add(-age)
		sample.Oldest = &instant
		sample.OldestRecords = []Canary{{Key{"orders", "1"}, instant}}
	}
}

func follow(samples ...Sample) *History {
	var history *History
	for _, sample := range samples {
		history = Advance(history, sample)
	}
	return history
}

func TestAdvance_DetectsEarlyPurge(t *testing.T) {
	const week = 7 * day
	for name, test := range map[string]struct {
		samples []Sample
		want    time.Duration // 0: nothing was found
	}{
		"one sample finds nothing":         {[]Sample{at(0, oldest(week))}, 0},
		"the oldest record is still there": {[]Sample{at(0, oldest(week)), at(time.Hour, oldest(week+time.Hour))}, 0},
		"a purge after a week under a retention of a fortnight": {
			[]Sample{at(0, oldest(week)), at(5*time.Minute, oldest(week))}, week + 5*time.Minute},
		"the smallest age wins": {
			[]Sample{at(0, oldest(9*day)), at(time.Hour, oldest(week)), at(2*time.Hour, oldest(week))}, week + time.Hour},
		"an expired record is deleted": {[]Sample{at(0, oldest(14*day)), at(time.Hour, oldest(13*day))}, 0},
		"within the clock skew":        {[]Sample{at(0, oldest(14*day-5*time.Minute)), at(time.Minute, oldest(13*day))}, 0},
		"the operator's own deletion, before its period was raised": {
			[]Sample{at(0, oldest(week)), at(time.Hour, func(sample *Sample) {
				oldest(6 * day)(sample)
				sample.Cutoff = Cutoff{Before: sample.Clock.Add(-week), Transports: []string{"orders"}}
			})}, 0},
		"a period that was shorter at the last sample": {
			[]Sample{at(0, func(sample *Sample) { oldest(week)(sample); sample.Retention = week }), at(time.Hour, oldest(6*day))}, 0},
		"a short-lived drill record": {[]Sample{at(0, oldest(0)), at(5*time.Minute, nil)}, 0},
		"without a timestamp index nothing is known": {
			[]Sample{at(0, oldest(week)), at(time.Hour, func(sample *Sample) { sample.Known = false })}, 0},
		"another table of the same name": {
			[]Sample{at(0, oldest(week)), at(time.Hour, func(sample *Sample) { sample.Table = 9 })}, 0},
		"a renewal": {
			[]Sample{at(0, oldest(week)),
				at(time.Hour, func(sample *Sample) { oldest(day)(sample); sample.Check.OldestGone = nil })}, 0},
		"a reset of the statistics hides nothing": {
			[]Sample{at(0, func(sample *Sample) { oldest(week)(sample); sample.Inserted = 100 }),
				at(time.Hour, oldest(day))}, week + time.Hour},
		"a sample while a Job is active is not compared": {
			[]Sample{at(0, oldest(week)), at(time.Hour, func(sample *Sample) { oldest(day)(sample); sample.PruningIdle = false })}, 0},
		"records outlive the purge age": {
			[]Sample{at(0, oldest(day)), at(time.Hour, oldest(day/2)), at(day, oldest(day*3/2))}, 0},
		"not yet a quarter older": {
			[]Sample{at(0, oldest(day)), at(time.Hour, oldest(day/2)), at(17*time.Hour, oldest(day/2+16*time.Hour))}, day + time.Hour},
		"unconfirmed for eight days": {
			[]Sample{at(0, oldest(week)), at(time.Hour, nil), at(8*day+2*time.Hour, nil)}, 0},
		"the spec now declares what was observed": {
			[]Sample{at(0, oldest(week)), at(time.Hour, nil), at(2*time.Hour, func(sample *Sample) { sample.Retention = week })}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			vanished := follow(test.samples...).EarlyPurge
			switch {
			case vanished == nil && test.want != 0:
				t.Errorf("nothing was found, want records of at most %s", test.want)
			case vanished != nil && vanished.Age != test.want:
				t.Errorf("records of at most %s vanished, want %s", vanished.Age, test.want)
			}
		})
	}
}

// twoTransports returns a sample of the given day, in which the oldest records of "orders" and "mail" have
// the given ages in days. An age of 0 means no record. gone lists the transports that lost their oldest.
func twoTransports(today, orders, mail int, gone ...string) Sample {
	return at(time.Duration(today)*day, func(sample *Sample) {
		sample.Retention = 365 * day
		sample.Check.OldestGone = gone
		for transport, age := range map[string]int{"orders": orders, "mail": mail} {
			if age > 0 {
				sample.OldestRecords = append(sample.OldestRecords, Canary{Key{transport, "1"}, sample.Clock.AddDate(0, 0, -age)})
			}
		}
		sample.Oldest = sample.OldestCovered()
	})
}

func TestAdvance_EvaluatesEachTransportByItsOwnRecords(t *testing.T) {
	ordersPurged := twoTransports(1, 7, 21, "orders")
	ordersRemoved := twoTransports(2, 0, 22)
	ordersRemoved.Covered = []string{"mail"}
	orders := EarlyPurge{Age: 8 * day, Transport: "orders", SeenAt: start.Add(day)}
	for name, test := range map[string]struct {
		samples []Sample
		want    EarlyPurge
	}{
		"an older record of mail hides nothing": {[]Sample{ordersPurged}, orders},
		"an older record of mail ends nothing":  {[]Sample{ordersPurged, twoTransports(2, 8, 22)}, orders},
		"a purge of mail confirms nothing":      {[]Sample{ordersPurged, twoTransports(2, 8, 5, "mail")}, orders},
		"the lower age replaces the higher":     {[]Sample{twoTransports(0, 7, 9, "mail"), twoTransports(1, 7, 10, "orders")}, orders},
		"orders recovers":                       {[]Sample{ordersPurged, twoTransports(4, 10, 24)}, EarlyPurge{}},
		"orders leaves the spec":                {[]Sample{ordersPurged, ordersRemoved}, EarlyPurge{}},
		"mail is emptied":                       {[]Sample{twoTransports(1, 8, 0, "mail")}, EarlyPurge{}},
		"mail is emptied and used again":        {[]Sample{twoTransports(2, 9, 1, "mail")}, EarlyPurge{}},
	} {
		history := follow(append([]Sample{twoTransports(0, 7, 20)}, test.samples...)...)
		must.Equal(t, *cmp.Or(history.EarlyPurge, &EarlyPurge{}), test.want, name)
	}
}

func TestAdvance_FollowsFirst24TransportsWithKey(t *testing.T) {
	sample := at(0, nil)
	for n := range 30 {
		sample.OldestRecords = append(sample.OldestRecords, Canary{Key{strconv.Itoa(n), "1"}, start})
	}
	sample.OldestRecords[0].ID = ""
	must.EqualList(t, follow(sample).OldestRecords, sample.OldestRecords[1:25])
}

func TestNeedsSaving_HourlyOrOnFindings(t *testing.T) {
	saved := follow(at(0, oldest(day)))
	skipped := func(sample *Sample) { oldest(day + time.Minute)(sample); sample.Inserted = 1 }
	deleted := func(sample *Sample) { oldest(day + time.Minute)(sample); sample.Deleted = 1 }
	for name, test := range map[string]struct {
		next Sample
		want bool
	}{
		"nothing changed for a week": {at(7*day, oldest(8*day)), false},
		"inserts within the hour": {
			at(59*time.Minute,
				func(sample *Sample) { oldest(day + 59*time.Minute)(sample); sample.Inserted, sample.Live = 1, 1 }), false,
		},
		"inserts after an hour": {
			at(time.Hour, func(sample *Sample) { oldest(day + time.Hour)(sample); sample.Inserted, sample.Live = 1, 1 }), true,
		},
		"records vanished a minute ago": {at(time.Minute, oldest(time.Hour)), true},
		"another table":                 {at(time.Minute, func(sample *Sample) { sample.Table = 9 }), true},
		"a redelivery was skipped":      {at(time.Minute, skipped), false},
		"a delete within the hour":      {at(time.Minute, deleted), false},
	} {
		t.Run(name, func(t *testing.T) {
			next := Advance(saved, test.next)
			must.Equal(t, next.NeedsSaving(saved), test.want, "needs saving")
		})
	}
	if !saved.NeedsSaving(nil) {
		t.Error("the first history is not saved")
	}
	if Advance(nil, at(0, func(sample *Sample) { sample.PruningIdle = false })) != nil {
		t.Error("a history began while a Job was active")
	}
}

func TestAbortedInserts_NeedsComparableCounters(t *testing.T) {
	for name, test := range map[string]struct {
		after Counters
		want  int64
	}{
		"records and duplicates": {Counters{Inserted: 30, Live: 120}, 10},
		"duplicates and GC":      {Counters{Inserted: 10, Deleted: 50, Live: 50}, 10},
		"only records":           {Counters{Inserted: 53, Live: 153}, 0},
		"recount":                {Counters{Inserted: 10, Live: 90, Recounts: 1}, 0},
		"truncate":               {Counters{Inserted: 10, Files: 1}, 0},
		"statistics reset":       {Counters{Inserted: 10, StatsReset: &start}, 0},
	} {
		must.Equal(t, abortedInserts(Counters{Live: 100}, test.after), test.want, name)
	}
}

func TestAbortedInserts_IgnoresCountersThatRestarted(t *testing.T) {
	before := Counters{Table: 1, Inserted: 100, Deleted: 50, Live: 50}
	for name, after := range map[string]Counters{
		"another table":  {Table: 9, Inserted: 110, Deleted: 50, Live: 50},
		"fewer inserts":  {Table: 1, Inserted: 90, Deleted: 50, Live: 50},
		"fewer deletes":  {Table: 1, Inserted: 110, Deleted: 40, Live: 50},
		"server restart": {Table: 1, Inserted: 110, Deleted: 50, Live: 50, ServerStart: &start},
	} {
		must.Equal(t, abortedInserts(before, after), 0, name)
	}
}

func TestNeedsSaving_OnlyIfFindingChanged(t *testing.T) {
	lost := func(id string, cause Cause) History { return History{Lost: &Loss{ID: id, Cause: cause}} }
	purged := func(age time.Duration, seenAt time.Time) History {
		return History{EarlyPurge: &EarlyPurge{Age: age, SeenAt: seenAt}}
	}
	for name, test := range map[string]struct {
		saved, next History
		want        bool
	}{
		"the same loss":            {lost("a", CauseDropped), lost("a", CauseDropped), false},
		"another loss":             {lost("a", CauseDeleted), lost("b", CauseDeleted), true},
		"another cause":            {lost("a", CauseDropped), lost("a", CauseReplaced), true},
		"the loss ended":           {lost("a", CauseDeleted), History{}, true},
		"the same purge, repeated": {purged(day, start), purged(day, start.Add(time.Minute)), false},
		"a purge at a lower age":   {purged(day, start), purged(time.Hour, start), true},
		"the purge ended":          {purged(day, start), History{}, true},
	} {
		must.Equal(t, test.next.NeedsSaving(&test.saved), test.want, name)
	}
}

func TestAfterDrop_StartsLossAtOldestRecord(t *testing.T) {
	const protected = 10 * day
	young := follow(at(0, oldest(day)))
	must.Equal(t, young.AfterDrop(start, protected).Lost.From, start.Add(-day), "known oldest record")
	unknown := follow(at(0, nil))
	must.Equal(t, unknown.AfterDrop(start, protected).Lost.From, start.Add(-protected), "unknown oldest record")
}

func TestWithoutLoss_KeepsHistoryUnlessTableIsMissing(t *testing.T) {
	emptied := &History{Lost: &Loss{Cause: CauseEmptied}, Retention: day}
	cleared := emptied.WithoutLoss()
	must.Equal(t, cleared.Lost, nil)
	must.Equal(t, cleared.Retention, day)

	dropped := &History{Lost: &Loss{Cause: CauseDropped}}
	must.Equal(t, dropped.WithoutLoss(), nil)
}

func TestNeedsSaving_AfterAnHourIfEitherPeriodChanged(t *testing.T) {
	saved := History{Last: Counters{Clock: start}, Retention: 7 * day, Protected: 2 * day}
	later := Counters{Clock: start.Add(time.Hour)}
	for name, test := range map[string]struct {
		next History
		want bool
	}{
		"neither":   {History{Last: later, Retention: 7 * day, Protected: 2 * day}, false},
		"retention": {History{Last: later, Retention: 8 * day, Protected: 2 * day}, true},
		"protected": {History{Last: later, Retention: 7 * day, Protected: 3 * day}, true},
	} {
		must.Equal(t, test.next.NeedsSaving(&saved), test.want, name)
	}
}

func TestPurgeEnded_WhenRetentionCoversItOrNothingConfirmsIt(t *testing.T) {
	found := &EarlyPurge{Age: 3 * day, Transport: "orders", SeenAt: start}
	for name, test := range map[string]struct {
		elapsed, retention time.Duration
		want               bool
	}{
		"recent and too early":      {8 * day, 7 * day, false},
		"the retention was lowered": {day, 3 * day, true},
		"not seen for eight days":   {8*day + time.Second, 7 * day, true},
	} {
		sample := Sample{Counters: Counters{Clock: start.Add(test.elapsed)}, Covered: []string{"orders"}, Retention: test.retention}
		must.Equal(t, purgeEnded(found, sample), test.want, name)
	}
}
