package importer

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Retention is the inbox.retention of one transport.
type Retention struct {
	Transport string
	Duration  time.Duration
	// Value is the setting. It is unset if Symfony's default applies.
	Value messenger.Value
}

// RetentionOf returns the retention of a transport. known is false if the value is unknown or invalid.
func RetentionOf(t *messenger.Transport) (retention Retention, known bool) {
	retention = Retention{Transport: t.Name, Duration: redelivery.DefaultInboxRetention, Value: t.Get("inbox", "retention")}
	if !retention.Value.IsSet() {
		return retention, true
	}
	retention.Duration, known = retention.Value.Duration(time.Second)
	return retention, known
}

// Retentions compares the transports that write to one inbox table, including failure transports.
type Retentions struct {
	Shortest, Longest Retention
	// Shorter lists every retention below Longest. It is empty if all are equal.
	Shorter []Retention
}

// RetentionsOf returns the retentions of an inbox. known is false if no transport uses the inbox, or if
// a value is unknown or invalid.
func RetentionsOf(config *messenger.Configuration, inbox messenger.Inbox) (retentions Retentions, known bool) {
	var all []Retention
	for _, t := range config.Transports {
		if !t.HasInbox || t.Inbox != inbox {
			continue
		}
		retention, ok := RetentionOf(t)
		if !ok {
			return Retentions{}, false
		}
		all = append(all, retention)
	}
	if len(all) == 0 {
		return Retentions{}, false
	}
	byDuration := func(a, b Retention) int { return cmp.Compare(a.Duration, b.Duration) }
	retentions.Shortest = slices.MinFunc(all, byDuration)
	retentions.Longest = slices.MaxFunc(all, byDuration)
	retentions.Shorter = slices.DeleteFunc(all, func(r Retention) bool { return r.Duration == retentions.Longest.Duration })
	return retentions, true
}

// Advice says how to raise a shorter retention to the longest.
func (r Retentions) Advice(shorter Retention) string {
	return fmt.Sprintf("%q keeps records for only %s. Give it the same retention as %q: %d seconds, or %s.",
		shorter.Transport, display.Duration(shorter.Duration),
		r.Longest.Transport, r.Longest.Duration/time.Second, display.Duration(r.Longest.Duration))
}

// importRetention sets applicationPeriod to the shortest retention, before which records must be renewed.
// If the retentions differ, it sets period to the longest, because the default period would prune every
// transport at the shortest.
func (r *Result) importRetention() {
	for _, t := range r.config.Transports {
		if retention, known := RetentionOf(t); r.covers(t) && !known {
			r.reject(retention.Value, "must be a number of seconds, such as 31536000 for a year.")
		}
	}
	retentions, known := RetentionsOf(r.config, r.inbox)
	if !known {
		// The field is required even if no transport has an inbox yet.
		r.shared.set("retention.applicationPeriod", redelivery.DefaultInboxRetention, "", nil)
		return
	}
	r.shared.set("retention.applicationPeriod", retentions.Shortest.Duration, "", equal)
	switch {
	case len(retentions.Shorter) > 0:
		r.shared.set("retention.period", retentions.Longest.Duration, "", nil)
		r.periodComment = longestPeriodComment
		for _, shorter := range retentions.Shorter {
			r.note("%s", retentions.Advice(shorter))
		}
		r.note("Import again once the retentions are equal. " +
			"Until then, spec.retention.period is the longest of them, so that no record is pruned early.")
	case retentions.Shortest.Duration <= redelivery.DefaultInboxRetention && r.Unsupported == nil:
		r.advice = retentionAdvice
	}
}

const longestPeriodComment = `These are the shortest and the longest inbox.retention. Give every inbox the same retention.
Then set applicationPeriod to it, and remove period.`

const retentionAdvice = `We recommend that Symfony keeps records for a year, which leaves more time to fix an outage of renewal:
  1. In messenger.yaml, set "inbox: {retention: 31536000}" on each transport with an inbox, and deploy it.
  2. Then change applicationPeriod to 365d in the spec below.
The table then holds a year of records, unless you also set a shorter spec.retention.period.`

// minOfferedPeriod keeps the table small, and still leaves weeks to notice a wrong manifest.
const minOfferedPeriod = 30 * 24 * time.Hour

const periodConditions = "# Before you set period, declare every failure queue, and run inbox lint -f in every deployment."

// offerPeriod offers a period that is shorter than the default. It is only a comment, because deleting
// records that Symfony would keep must be the user's decision.
func (r *Result) offerPeriod() {
	if r.Spec.Retention.Period != nil {
		return
	}
	required, bounded := policy.Requirement(r.Spec).Recommended(r.Spec.Retention.GetMarginPercent(), 0)
	// r.Spec lacks the fields that the user has to fill in, so its window may be too short.
	hasPlaceholder := slices.ContainsFunc(r.transports, func(s *section) bool { return s.required != "" })
	if !bounded || hasPlaceholder || r.Unsupported != nil {
		return
	}
	days := daysRoundedUp(max(minOfferedPeriod, required))
	if days >= daysRoundedUp(policy.Period(r.Spec)) {
		return
	}
	// No space follows the #, so that removing this one character leaves the right indentation.
	r.periodComment = fmt.Sprintf("#period: %dd\n%s", days, periodConditions)
}

func daysRoundedUp(d time.Duration) int { return int(math.Ceil(d.Hours() / 24)) }
