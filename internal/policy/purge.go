package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
)

// forgetPurgeAfter is how long a purge is reported after it was last seen. It is longer than a week,
// because some applications clean up weekly.
const forgetPurgeAfter = 8 * 24 * time.Hour

// purges maps the transports whose records another client deletes early to the evidence. Symfony collects
// garbage per transport, and only with traffic, so the records of one transport say nothing about another.
type purges map[string]*v1alpha1.ForeignPurge

// youngest returns the purge with the lowest age and its transport. The purge is nil if there is none.
func (p purges) youngest() (transport string, purge *v1alpha1.ForeignPurge) {
	if len(p) == 0 {
		return "", nil
	}
	transport = slices.MinFunc(slices.Collect(maps.Keys(p)), func(a, b string) int {
		return cmp.Or(cmp.Compare(p[a].Age.Duration, p[b].Age.Duration), cmp.Compare(a, b))
	})
	return transport, p[transport]
}

// detectPurges returns the purges that the sample shows, and the stored ones that have not ended.
func detectPurges(in *inputs) purges {
	found := purges{}
	for _, stored := range FollowedTransports(in.inbox) {
		ends, sampled := in.facts.Records.ends()[stored.Name]
		purge := stored.ForeignPurge
		if purge != nil && purgeEnded(in, purge, ends.Oldest) {
			purge = nil
		}
		// A transport that was emptied, as in a staging reset, says nothing about the age of deletion.
		onlyOldestGone := sampled && isGone(stored.Oldest, ends.HasOldest) && ends.HasRecent
		if onlyOldestGone && mustExist(in, stored.Oldest.HandledAt.Time) {
			purge = confirmPurge(purge, stored.Oldest, in.clock)
		}
		if purge != nil {
			found[stored.Name] = purge
		}
	}
	return found
}

// confirmPurge returns the earlier purge, which may be nil, with the evidence of a deleted record.
func confirmPurge(earlier *v1alpha1.ForeignPurge, deleted *v1alpha1.Record, now time.Time) *v1alpha1.ForeignPurge {
	age := now.Sub(deleted.HandledAt.Time).Truncate(time.Minute)
	if earlier != nil {
		age = min(age, earlier.Age.Duration)
	}
	return &v1alpha1.ForeignPurge{Age: *v1alpha1.NewCompactDuration(age), SeenAt: *wholeSeconds(now)}
}

// purgeEnded reports whether a purge no longer applies. oldest is the transport's oldest record, or nil.
func purgeEnded(in *inputs, purge *v1alpha1.ForeignPurge, oldest *v1alpha1.Record) bool {
	withinDeclaredAge := purge.Age.Duration+clockSlack >= in.ages.lifetime
	unconfirmed := in.earliest.Sub(purge.SeenAt.Time) > forgetPurgeAfter
	outlived := oldest != nil && in.clock.Sub(oldest.HandledAt.Time) >= recoveryAge(in, purge)
	return withinDeclaredAge || unconfirmed || outlived
}

// recoveryAge returns the age that a record must reach to show that a purge has stopped: a quarter more than
// the age of the purge, or the lifetime if that is shorter.
func recoveryAge(in *inputs, purge *v1alpha1.ForeignPurge) time.Duration {
	return min(purge.Age.Duration+purge.Age.Duration/4, in.ages.lifetime)
}

// isCriticalPurge reports whether a purge, which may be nil, deleted a record within the required retention.
func isCriticalPurge(in *inputs, purge *v1alpha1.ForeignPurge) bool {
	if purge == nil {
		return false
	}
	return in.ages.Required == nil || purge.Age.Duration < *in.ages.Required
}

// foreignPurge warns if another client deletes records before their time, as workers do that still run with
// an earlier inbox.retention.
func foreignPurge(in *inputs, purges purges) *v1alpha1.Warning {
	transport, purge := purges.youngest()
	if purge == nil {
		return nil
	}
	critical := isCriticalPurge(in, purge)
	risk := "No message is expected to be redelivered that late, but younger records may be gone too."
	if critical {
		risk = "A message can be redelivered later than that, and would be handled twice."
	}
	message := fmt.Sprintf("Records of transport %q in table %s should last %s, "+
		"but Symfony or another client deleted some after %s or less. "+
		"%s Check that inbox.retention on every worker matches spec.retention.applicationPeriod, and that no cleanup job "+
		"deletes from the table. The warning ends %s after the last early deletion, or sooner if records reach an age of %s.",
		transport, tableName(in), display.Duration(in.ages.lifetime), display.Duration(purge.Age.Duration), risk,
		display.Duration(forgetPurgeAfter), display.Duration(recoveryAge(in, purge).Round(time.Minute)))
	return &v1alpha1.Warning{Reason: v1alpha1.ReasonForeignPurge, Critical: critical, Message: message}
}
