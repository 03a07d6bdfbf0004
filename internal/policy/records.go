package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// transportStatuses returns the window and the records of each transport. schema is the next status.schema.
func transportStatuses(in *inputs, schema *v1alpha1.SchemaStatus, purges purges, loss *v1alpha1.LossStatus) []v1alpha1.TransportStatus {
	replaced := in.stored.Schema != nil && in.stored.Schema.TableID != schema.TableID
	statuses := make([]v1alpha1.TransportStatus, 0, len(in.requirement.Windows))
	for _, window := range in.requirement.Windows {
		stored := storedTransport(in.stored, window.Transport)
		status := v1alpha1.TransportStatus{
			Name:         window.Transport,
			Covered:      window.Covered,
			LastRecord:   lastRecord(stored, in.facts.Records.Transports, replaced),
			ForeignPurge: purges[window.Transport],
		}
		if window.Bounded {
			status.Window = v1alpha1.NewCompactDuration(window.Duration)
		}
		if window.Covered {
			status.Oldest, status.Needed, status.Recent = recordsToFollow(in, stored, loss)
		}
		statuses = append(statuses, status)
	}
	return statuses
}

// storedTransport returns the stored status of a transport, which has only a name if the transport is new.
func storedTransport(stored *v1alpha1.MessagingInboxStatus, name string) v1alpha1.TransportStatus {
	i := slices.IndexFunc(stored.Transports, func(t v1alpha1.TransportStatus) bool { return t.Name == name })
	if i < 0 {
		return v1alpha1.TransportStatus{Name: name}
	}
	return stored.Transports[i]
}

// lastRecord returns the time of the newest record that the transport has had in this table, or nil. found
// may be nil.
func lastRecord(stored v1alpha1.TransportStatus, found *TransportSample, tableReplaced bool) *metav1.Time {
	last := stored.LastRecord
	if tableReplaced {
		last = nil
	}
	newest, seen := cmp.Or(found, &TransportSample{}).LastRecords[stored.Name]
	if seen && (last == nil || newest.After(last.Time)) {
		return wholeSeconds(newest)
	}
	return last
}

// UndeclaredSince returns since when a transport that the spec lacks has had recent records, or nil. A
// transport with inbox: false does not count, because the user has decided about it. table may be nil.
func UndeclaredSince(spec *v1alpha1.MessagingInboxSpec, table *v1alpha1.TableStatus) *metav1.Time {
	var since *metav1.Time
	for _, transport := range cmp.Or(table, &v1alpha1.TableStatus{}).UncoveredTransports {
		isEarliest := since == nil || transport.Since.Before(since)
		if isEarliest && !declares(spec, transport.Name) {
			since = &transport.Since
		}
	}
	return since
}

// HasUndeclaredRecords reports whether a transport that the spec lacks has recent records.
func HasUndeclaredRecords(inbox *v1alpha1.MessagingInbox) bool {
	return UndeclaredSince(&inbox.Spec, inbox.Status.Table) != nil
}

// NothingRecorded reports whether the table was sampled, and no record was ever found. A table whose records
// have all expired does not count, because lastRecord outlasts them.
func NothingRecorded(status *v1alpha1.MessagingInboxStatus) bool {
	table := status.Table
	if table == nil {
		return false
	}
	isEmpty := table.Rows == 0 && table.OldestRecord == nil && len(table.UncoveredTransports) == 0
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
	// idleAfter is the age of the newest record from which a transport counts as idle. Nothing deletes the
	// records of a removed transport, so their mere presence would warn forever.
	idleAfter = 7 * 24 * time.Hour
)

// KnownTransports returns the covered transports and the reserved names.
func KnownTransports(spec *v1alpha1.MessagingInboxSpec) []string {
	return append(CoveredTransports(spec), reserved.Names()...)
}

// uncoveredTransports lists the transports that have recent records but are not covered, in alphabetical
// order. While the names cannot be read, the stored list stays.
func uncoveredTransports(in *inputs) []v1alpha1.UncoveredTransport {
	stored := cmp.Or(in.stored.Table, &v1alpha1.TableStatus{}).UncoveredTransports
	found := in.facts.Records.Transports
	if found == nil {
		return stored
	}
	var listed, added []v1alpha1.UncoveredTransport
	for _, name := range found.Others {
		if found.isIdle(name, in.earliest) {
			continue
		}
		if i := slices.IndexFunc(stored, func(t v1alpha1.UncoveredTransport) bool { return t.Name == name }); i >= 0 {
			listed = append(listed, stored[i])
		} else {
			added = append(added, v1alpha1.UncoveredTransport{Name: name, Since: *wholeSeconds(in.now)})
		}
	}
	// A new name displaces no listed one, because that would postpone the alert InboxTransportUndeclared.
	uncovered := slices.Concat(listed, added)
	uncovered = uncovered[:min(len(uncovered), maxUncovered)]
	slices.SortFunc(uncovered, func(a, b v1alpha1.UncoveredTransport) int { return cmp.Compare(a.Name, b.Name) })
	return uncovered
}

// isIdle reports whether the newest record of one of s.Others is known to be at least idleAfter old.
func (s TransportSample) isIdle(name string, now time.Time) bool {
	newest, known := s.NewestOfOthers[name]
	return known && now.Sub(newest) >= idleAfter
}

// neverPruned describes the uncovered transports that the spec still does not cover, or returns "".
func neverPruned(spec *v1alpha1.MessagingInboxSpec, uncovered []v1alpha1.UncoveredTransport) string {
	var undeclared, disabled []string
	for _, transport := range uncovered {
		switch {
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
