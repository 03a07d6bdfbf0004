package tablestats

import (
	"slices"
	"time"
)

// vanishing says whether records were deleted before the retention. It watches the oldest record:
// when it is gone, somebody deleted it; if it was younger than the retention, that was not the
// operator. A finding is kept until records grow older than the age at which those vanished, or
// until nothing has confirmed it for eight days.
func vanishing(history *History, look Sample) *Vanishing {
	found := history.Vanished
	if found != nil && (found.Age >= look.Retention || outlived(found, look) || look.Clock.Sub(found.SeenAt) > forgetAfter) {
		found = nil
	}
	age, early := vanishedEarly(history, look)
	if !early {
		return found
	}
	if found != nil {
		age = min(age, found.Age)
	}
	return &Vanishing{Age: age, SeenAt: look.Clock}
}

// outlived says whether the oldest record is a quarter older than those that vanished, or has
// reached the retention.
func outlived(found *Vanishing, look Sample) bool {
	return look.Oldest != nil && look.Clock.Sub(*look.Oldest) >= min(found.Age+found.Age/4, look.Retention)
}

// vanishedEarly returns, if the last look's oldest record was deleted before the retention, an
// upper bound of the age that it reached.
func vanishedEarly(history *History, look Sample) (time.Duration, bool) {
	watermark := history.Oldest
	if watermark == nil || !look.Known || history.Last.Table != look.Table {
		return 0, false
	}
	// A renewal also moves the oldest time forward, but keeps the record.
	if !look.Check.OldestGone || look.Oldest != nil && !look.Oldest.After(*watermark) {
		return 0, false
	}
	age := look.Clock.Sub(*watermark)
	if age < minVanishedAge || age+clockSlack >= min(history.Retention, look.Retention) {
		return 0, false
	}
	// A pruning run may have deleted the record.
	if slices.ContainsFunc(look.Cutoffs, func(run Cutoff) bool { return watermark.Before(run.Before) }) {
		return 0, false
	}
	return age, true
}
