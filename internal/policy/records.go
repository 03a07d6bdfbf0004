package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// lastRecordInterval is how far lastRecord may lag before it is updated. Without it, every message
// would change the status.
const lastRecordInterval = time.Hour

// updateTransports records which covered transports have records, and which transports have records
// although no resource declares them with an inbox. Such records are never pruned.
func (e *evaluation) updateTransports() {
	found := e.facts.Records.Transports
	if found == nil {
		return
	}
	saveLastRecords(e.Status.Transports, found.LastRecords)
	table := e.tableStatus()
	table.UncoveredTransports = uncoveredTransports(table.UncoveredTransports, *found, e.KnownTransports(),
		cappedRetention(&e.Spec, e.State.Required), e.earliest)
}

// updateUndeclared records since when a transport that the spec lacks has had recent records. The time is
// part of the state, so that a restart of the manager does not postpone the alert InboxTransportUndeclared.
func (e *evaluation) updateUndeclared() {
	switch {
	case !HasUndeclaredRecords(e.MessagingInbox):
		e.State.UndeclaredSince = time.Time{}
	case e.State.UndeclaredSince.IsZero():
		e.State.UndeclaredSince = e.now.UTC().Truncate(time.Second)
	}
}

// HasUndeclaredRecords reports whether an uncovered transport is absent from the spec and not idle. A
// transport with inbox: false does not count, because the user has decided about it.
func HasUndeclaredRecords(inbox *v1alpha1.MessagingInbox) bool {
	table := inbox.Status.Table
	if table == nil {
		return false
	}
	return slices.ContainsFunc(table.UncoveredTransports, func(uncovered v1alpha1.UncoveredTransport) bool {
		return !uncovered.Idle && !declares(&inbox.Spec, uncovered.Name)
	})
}

// NothingRecorded reports whether the table was sampled, and no record was ever found. A table whose records
// have all expired does not count, because lastRecord outlasts them.
func NothingRecorded(status *v1alpha1.MessagingInboxStatus) bool {
	table := status.Table
	if table == nil {
		return false
	}
	isEmpty := table.OldestRecord == nil && len(table.UncoveredTransports) == 0
	wasPruned := status.Pruning != nil && status.Pruning.RowsDeleted > 0 // The sample may be older than that run.
	return isEmpty && !wasPruned && len(LastRecords(status.Transports)) == 0
}

// LastRecords returns the lastRecord of each transport that has one.
func LastRecords(statuses []v1alpha1.TransportStatus) map[string]time.Time {
	last := map[string]time.Time{}
	for i := range statuses {
		if at := statuses[i].LastRecord; at != nil {
			last[statuses[i].Name] = at.Time
		}
	}
	return last
}

// saveLastRecords stores the times of the newest records in the statuses.
func saveLastRecords(statuses []v1alpha1.TransportStatus, fresh map[string]time.Time) {
	// If one time is due, all are saved, so that the status changes only once.
	due := slices.ContainsFunc(statuses, func(status v1alpha1.TransportStatus) bool {
		at, seen := fresh[status.Name]
		return seen && lastRecordLags(status.LastRecord, at)
	})
	if !due {
		return
	}
	for i := range statuses {
		if at, seen := fresh[statuses[i].Name]; seen {
			statuses[i].LastRecord = wholeSeconds(at)
		}
	}
}

// lastRecordLags reports whether the stored time, which may be nil, must be updated to the newest record.
func lastRecordLags(stored *metav1.Time, newest time.Time) bool {
	return stored == nil || newest.Sub(stored.Time) >= lastRecordInterval
}

// neverRecorded describes the transports that should have records but never had any, or returns "".
// Their inbox may be declared in the spec but disabled in the application.
func neverRecorded(spec *v1alpha1.MessagingInboxSpec, last map[string]time.Time) string {
	auxiliary := auxiliaryTransports(spec)
	var missing []v1alpha1.TransportName
	for i := range spec.Transports {
		transport := &spec.Transports[i]
		recordsMessages := transport.HasInbox() && !transport.BatchHandlers
		hasOwnMessages := !auxiliary[transport.Name] && redelivery.Type(transport.Type).HasBroker()
		_, seen := last[string(transport.Name)]
		if recordsMessages && hasOwnMessages && !seen {
			missing = append(missing, transport.Name)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("No record of %s was found yet. If messages were handled, run inbox lint on the application.",
		joinNames(missing))
}

// Limits of status.table.uncoveredTransports.
const (
	maxUncovered = 10
	// lastSeenInterval is the minimum time between updates of lastSeen.
	lastSeenInterval = 24 * time.Hour
	// idleAfter is the age of the newest record from which a transport counts as idle. Nothing deletes the
	// records of a removed transport, so their mere presence would warn forever.
	idleAfter = 7 * 24 * time.Hour
)

// KnownTransports returns the resource's covered transports and the reserved names.
func (r *Resource) KnownTransports() []string {
	return append(CoveredTransports(&r.Spec), v1alpha1.ReservedTransportNames()...)
}

// uncoveredTransports updates the list of transports that have records but that the resource does not cover.
// known is the result of KnownTransports. A sample may miss records, so a name stays listed until a
// complete sample lacks it or it has not been seen for longer than the retention.
// If there are too many names, idle transports are dropped first.
func uncoveredTransports(
	before []v1alpha1.UncoveredTransport, found TransportSample, known []string,
	retention time.Duration, now time.Time,
) []v1alpha1.UncoveredTransport {
	hasWindow := func(name string) bool { return slices.Contains(known, name) }
	var uncovered []v1alpha1.UncoveredTransport
	for _, old := range before {
		seen := slices.Contains(found.Others, old.Name)
		sinceSeen := now.Sub(old.LastSeen.Time)
		expired := sinceSeen > retention+lastSeenInterval
		gone := !seen && (found.All || expired)
		if hasWindow(old.Name) || gone {
			continue
		}
		if seen && sinceSeen >= lastSeenInterval {
			old.LastSeen = *wholeSeconds(now)
		}
		if seen {
			old.Idle = found.isIdle(old.Name, now)
		}
		uncovered = append(uncovered, old)
	}
	for _, name := range found.Others {
		isOld := slices.ContainsFunc(uncovered, func(old v1alpha1.UncoveredTransport) bool { return old.Name == name })
		if !isOld && !hasWindow(name) {
			uncovered = append(uncovered, v1alpha1.UncoveredTransport{Name: name, LastSeen: *wholeSeconds(now), Idle: found.isIdle(name, now)})
		}
	}
	uncovered = idleLast(uncovered)[:min(len(uncovered), maxUncovered)]
	slices.SortFunc(uncovered, func(a, b v1alpha1.UncoveredTransport) int { return cmp.Compare(a.Name, b.Name) })
	return uncovered
}

// isIdle reports whether the newest record of one of s.Others is known to be at least idleAfter old.
func (s TransportSample) isIdle(name string, now time.Time) bool {
	newest, known := s.NewestOfOthers[name]
	return known && now.Sub(newest) >= idleAfter
}

// idleLast returns the transports with the idle ones at the end, and otherwise in the same order.
func idleLast(transports []v1alpha1.UncoveredTransport) []v1alpha1.UncoveredTransport {
	var recent, idle []v1alpha1.UncoveredTransport
	for _, transport := range transports {
		if transport.Idle {
			idle = append(idle, transport)
		} else {
			recent = append(recent, transport)
		}
	}
	return append(recent, idle...)
}

// neverPruned describes the uncovered transports that the spec still does not cover, or returns "". It omits
// idle transports.
func neverPruned(spec *v1alpha1.MessagingInboxSpec, uncovered []v1alpha1.UncoveredTransport) string {
	var undeclared, disabled []string
	for _, transport := range uncovered {
		switch {
		case transport.Idle:
			continue
		case !declares(spec, transport.Name):
			undeclared = append(undeclared, strconv.Quote(transport.Name))
		case !slices.Contains(CoveredTransports(spec), transport.Name):
			disabled = append(disabled, strconv.Quote(transport.Name))
		}
	}
	describe := func(names []string, ending string) string {
		if len(names) == 0 {
			return ""
		}
		return fmt.Sprintf("Records of %s are never pruned%s", joinNames(names), ending)
	}
	return joinSentences(
		describe(undeclared, ". If a transport is in use, declare it in spec.transports with inbox: true. "+
			"If it was removed, this warning ends after 7 days in which no record is written, or renewed for a waiting message."),
		// Do not advise inbox: true. If Symfony's inbox is off, the audit would take a missing record for evidence.
		describe(disabled, ", because inbox is false."))
}

func declares(spec *v1alpha1.MessagingInboxSpec, name string) bool {
	return slices.ContainsFunc(spec.Transports, func(t v1alpha1.Transport) bool { return string(t.Name) == name })
}
