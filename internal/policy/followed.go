package policy

import (
	"cmp"
	"slices"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// The status follows three records of each covered transport, and each reconcile looks them up by key.
// Renewal, VACUUM FULL and a failover keep the keys, so they raise no alarm.
//
//   - If the recent record is gone before its time, records were lost; see loss.go.
//   - If the oldest record is, and the recent one remains, another client deletes by age; see purge.go.
//   - The oldest record does not show how far such a deletion went, and may have expired anyway. The needed
//     record is nearly as old as the required retention. If it is gone, records were lost too.
//
// A deletion between these records is not seen. Nor is a TRUNCATE while all records are under ten minutes
// old, because no record is followed as recent yet.

// FollowedTransports returns the stored status of each covered transport.
func FollowedTransports(inbox *v1alpha1.MessagingInbox) []v1alpha1.TransportStatus {
	var followed []v1alpha1.TransportStatus
	for _, name := range CoveredTransports(&inbox.Spec) {
		followed = append(followed, storedTransport(&inbox.Status, name))
	}
	return followed
}

// minNeededLead covers clockSlack and the time until the next sample.
const minNeededLead = 15 * time.Minute

// NeededAge returns the age at which a younger record replaces a transport's needed record. It is below the
// required retention by a tenth, and by at least minNeededLead. The record is then still needed at the next
// sample, even after a short outage. The age is zero, which selects no record, if the window is unbounded.
func NeededAge(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	ages := agesOf(spec, Requirement(spec))
	if ages.Required == nil {
		return 0
	}
	limit := min(*ages.Required, ages.lifetime) // Symfony can delete earlier if the retention is too short.
	lead := max(limit/10, minNeededLead)
	return max(limit-lead, 0)
}

// recordsToFollow returns the records of a covered transport that the next reconcile looks up.
func recordsToFollow(in *inputs, stored v1alpha1.TransportStatus, loss *v1alpha1.LossStatus) (oldest, needed, recent *v1alpha1.Record) {
	if ends, sampled := in.facts.Records.ends()[stored.Name]; sampled {
		return ends.Oldest, ends.Needed, ends.Recent
	}
	// The records of a dropped table are kept only to recognize a restore. Once the loss has ended, they
	// would report it again.
	wasDropped := in.facts.Database.Schema.Missing || awaitsRestore(in.stored.Loss)
	stillAwaitsRestore := awaitsRestore(loss)
	if wasDropped && !stillAwaitsRestore {
		return nil, nil, nil
	}
	return stored.Oldest, stored.Needed, stored.Recent
}

// isGone reports whether a followed record, which may be nil, was looked up and not found.
func isGone(record *v1alpha1.Record, found bool) bool {
	return record != nil && record.ID != "" && !found
}

// clockSlack is how much an application's clock may differ from the database's.
const clockSlack = 5 * time.Minute

// youngerThan reports whether a record of this time has not reached the age by any client's clock.
func youngerThan(in *inputs, handled time.Time, age time.Duration) bool {
	return in.clock.Add(clockSlack).Sub(handled) < age
}

// mustExist reports whether a record of this time is too young for the resource's runs and for Symfony.
func mustExist(in *inputs, handled time.Time) bool {
	return youngerThan(in, handled, shortestLifetime(in)) && !expiredInRun(in, handled)
}

// shortestLifetime returns the lowest Ages.lifetime since the followed records were chosen. The stored status
// and the active run can stem from an earlier spec.
func shortestLifetime(in *inputs) time.Duration {
	lifetime := in.ages.lifetime
	if stored := in.stored.Retention; stored != nil && stored.PruneAfter != nil && stored.ApplicationPeriod != nil {
		lifetime = min(lifetime, stored.PruneAfter.Duration, stored.ApplicationPeriod.Duration)
	}
	if run := in.jobs.Active; run != nil && !run.RenewOnly {
		lifetime = min(lifetime, run.Retention)
	}
	return lifetime
}

// expiredInRun reports whether an ended run may have deleted a record of this time. The stored run counts,
// because the pod of a stopped run goes on for a moment.
func expiredInRun(in *inputs, handled time.Time) bool {
	expiredIn := func(run *v1alpha1.PruningRun) bool {
		return run != nil && run.Cutoff != nil && handled.Before(run.Cutoff.Time)
	}
	stored := cmp.Or(in.stored.Pruning, &v1alpha1.PruningStatus{}).LastRun
	return expiredIn(stored) || slices.ContainsFunc(in.jobs.Ended, func(run EndedRun) bool { return expiredIn(run.Result) })
}
