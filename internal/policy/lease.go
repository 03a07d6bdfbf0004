package policy

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// updateLease adopts the resource's lease id.
func (e *evaluation) updateLease() {
	leases := &e.facts.Leases
	retention := e.Status.Retention
	e.Lease = cmp.Or(leases.ID, leaseID(e.MessagingInbox))
	if leases.Found == nil {
		return
	}
	if retention.Lease != e.Lease && !e.ownsManifestLease() {
		retention.Lease = leases.ID
		e.inheritLease(*leases.Found)
	}
	e.ReleaseLease = e.acknowledgedLease(*leases.Current)
}

// ownsManifestLease reports whether the lease is that of a manifest, which no manager writes.
func (e *evaluation) ownsManifestLease() bool { return e.facts.Standalone && e.facts.Leases.ID == "" }

// borrowsManagerLease reports whether the CLI uses the lease of a deployed resource, which the user named.
func (e *evaluation) borrowsManagerLease() bool { return e.facts.Standalone && e.facts.Leases.ID != "" }

// claim returns what the resource's lease should state now.
func (e *evaluation) claim() lease.Claim {
	claim := e.leaseClaim(e.Renewal)
	claim.Standalone = e.ownsManifestLease()
	// Only the manager knows when the retention in its lease may be lowered.
	if e.borrowsManagerLease() {
		claim.Provisional = true
	}
	return claim
}

// planLease decides whether the lease must be written. A failure to write it does not stop pruning,
// because that would protect no record.
func (e *evaluation) planLease() {
	claim := e.claim()
	if leases := e.facts.Leases.Current; leases != nil && leases.Outdated(claim) {
		e.PublishLease = &claim
	}
}

// leaseUnwritable warns that other resources cannot honor this one. failure is empty if they can.
func leaseUnwritable(failure string) *v1alpha1.Warning {
	if failure == "" {
		return nil
	}
	return &v1alpha1.Warning{
		Reason:  v1alpha1.ReasonLeaseUnwritable,
		Message: "The lease cannot be written, so another MessagingInbox of the table may delete required records. " + failure,
	}
}

// leaseID returns the lease id from the status. A manifest that no operator has reconciled gets an
// id of its own, which no operator uses.
func leaseID(inbox *v1alpha1.MessagingInbox) string {
	if status := inbox.Status.Retention; status != nil && status.Lease != "" {
		return status.Lease
	}
	return lease.ID(inbox.Namespace, inbox.Name)
}

// leaseClaim returns the contents of the resource's lease. A suspended resource has a lease too,
// because its messages can still be redelivered.
func (r *Resource) leaseClaim(renewal RenewalPlan) lease.Claim {
	claim := lease.Claim{
		ID:         leaseID(r.MessagingInbox),
		Transports: CoveredTransports(&r.Spec),
		Retention:  lease.Unbounded,
		Scope:      renewal.Scope,
		Lost:       r.State.LastLoss,
		// A provisional claim does not shorten the stored lease. After status.workingState was lost
		// (Reset), that lease may be the only record of a longer retention.
		Provisional: r.State.Reset != nil,
	}
	if r.State.Required != nil {
		// A scan cannot renew the record of a message whose id it cannot read. Such a record relies on
		// Policy.Declared, the retention derived from maxAge, so the lease must cover that too.
		claim.Retention = r.atLeastPrevious(max(*r.State.Required, renewal.Policy.Declared))
	}
	return claim
}

// inheritLease treats the lease of a deleted resource with the same name like an earlier version of
// the spec: a longer retention stays in force for a while, and an unbounded one is dropped.
func (r *Resource) inheritLease(leases lease.Set) {
	claim := r.leaseClaim(planRenewal(&r.Spec, r.State.QueueTables, nil))
	inherited := leases.Retention(claim.ID)
	if inherited > 0 && (claim.Retention == lease.Unbounded || inherited > redelivery.RoundUp(claim.Retention)) {
		r.State.Previous = r.State.Previous.extended(inherited, leases.Now)
	}
}

// abandonedID includes the refresh time, so that it does not cover a lease that is abandoned again.
func abandonedID(a *lease.Abandoned) string { return eventID("lease-"+a.ID, a.Refreshed) }

// abandonedLease warns about a lease that delays deletion although it is no longer refreshed. The last
// warning stays until its end while the leases cannot be read.
func (r *Resource) abandonedLease(f warningEvidence) *v1alpha1.Warning {
	if f.Leases == nil {
		i := slices.IndexFunc(r.Status.Warnings, func(w v1alpha1.Warning) bool { return w.Reason == v1alpha1.ReasonAbandonedLease })
		if i < 0 || r.Status.Warnings[i].Until.Before(wholeSeconds(f.Now)) {
			return nil
		}
		return new(r.Status.Warnings[i])
	}
	a := f.Leases.Abandoned(r.deletion())
	if a == nil || f.AwaitsTakeover {
		return nil
	}
	fact := "has not been refreshed"
	condition := "that resource is gone and none of its messages"
	if a.Partial {
		fact = "has not covered a shared transport"
		condition = "none of that resource's messages on the transport"
	}
	next := fmt.Sprintf("If %s can be redelivered, release the lease with: %s", condition, r.releaseCommand(a.ID, abandonedID(a)))
	if f.ReleaseFailure != "" {
		next = "It cannot be released: " + f.ReleaseFailure
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonAbandonedLease, Subject: "lease " + a.ID, Until: wholeSeconds(a.Expires), ID: abandonedID(a),
		Message: fmt.Sprintf("Lease %s of another MessagingInbox delays deletion, but %s since %s. %s",
			a.ID, fact, instantText(a.Refreshed), next),
	}
}

// awaitsTakeover reports whether the resource's next scan may still make the cutoffs of former writers
// irrelevant, as after a rename. Nobody should be asked to release their leases before that scan.
func (e *evaluation) awaitsTakeover() bool {
	leases := e.facts.Leases.Current
	if leases == nil || e.Renewal.Scope == "" {
		return false
	}
	if e.State.BlockingLease != nil { // No scan ends another lease's retention.
		return false
	}
	if e.ownsManifestLease() {
		return !leases.Scanning(e.Lease)
	}
	// The manager waits only for its first scan, so that the warning lasts through an outage of its Jobs.
	return leases.ScanState(e.Lease, e.Renewal.Scope).LastScan.IsZero()
}

// loweredManifestRetention warns while the lease of a manifest postpones pruning, because an earlier
// version of the manifest required more. It is the counterpart of previousRetention, which needs a status.
func (r *Resource) loweredManifestRetention(f warningEvidence) *v1alpha1.Warning {
	previous := f.ManifestRetention
	if previous == nil || previous.Retention <= r.deletion().Retention {
		return nil
	}
	id := leaseID(r.MessagingInbox)
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonPreviousRetention, Subject: "lease " + id, Until: wholeSeconds(previous.Until),
		Message: fmt.Sprintf("Until %s, runs keep records for the %s that an earlier version of this manifest required. "+
			"Only if that value was a mistake, and no earlier message needs more than the present one, lower it with: %s",
			instantText(previous.Until), display.WithDays(redelivery.RoundUp(previous.Retention)), r.releaseCommand(id, "")),
	}
}

// acknowledgedLease returns the abandoned lease that the annotation permits to release, or nil. As in
// acknowledge, the status must show the warning.
func (r *Resource) acknowledgedLease(leases lease.Set) *lease.Abandoned {
	id := r.Annotations[v1alpha1.AcknowledgeAnnotation]
	if !slices.ContainsFunc(r.Status.Warnings, func(w v1alpha1.Warning) bool { return w.ID == id }) {
		return nil
	}
	if a := leases.Abandoned(r.deletion()); a != nil && abandonedID(a) == id {
		return a
	}
	return nil
}

// updateOtherLeases determines what the other resources of the table require, and with that the age at
// which a run deletes. If the leases were not read, the last ones still apply.
func (e *evaluation) updateOtherLeases() {
	deletion := e.deletion()
	if leases := e.facts.Leases.Current; leases != nil {
		verdict := leases.Evaluate(deletion)
		e.State.BlockingLease = verdict.Blocking
		e.State.LeasesUnreadable = verdict.Unreadable
		e.State.UnreadableLease = verdict.UnreadableID
		e.Status.Retention.OtherLeases = otherLeases(verdict)
		if verdict.SafeCutoff.Before(leases.Now.Add(-deletion.Retention)) {
			e.pruning.HeldBy = verdict.HeldBy
		}
	}
	if e.State.LeasesUnreadable {
		e.pruning.LeaseUnreadable = lease.UnreadableRefusal(e.State.UnreadableLease, e.manifestArgument())
	}
	if l := e.State.BlockingLease; l != nil && l.ID != deletion.ID {
		e.pruning.LeaseUnbounded = lease.Verdict{Blocking: l}.Refusal(deletion)
	}
	e.Status.Retention.PruneAfter = &v1alpha1.CompactDuration{Duration: e.PruneAfter()}
}

// sharesTable reports whether the table had a lease of another resource when the leases were last read.
func (r *Resource) sharesTable() bool {
	return r.Status.Retention != nil && len(r.Status.Retention.OtherLeases) > 0
}

// otherLeases lists the leases of other resources, each with its longest retention.
func otherLeases(verdict lease.Verdict) []v1alpha1.Lease {
	var shown []v1alpha1.Lease
	for _, l := range verdict.Others {
		if len(shown) == maxNamed || slices.ContainsFunc(shown, func(s v1alpha1.Lease) bool { return s.ID == l.ID }) {
			continue
		}
		other := v1alpha1.Lease{ID: l.ID, Expires: metav1.NewTime(l.Expires.Truncate(time.Second))}
		if l.Retention != lease.Unbounded {
			other.Retention = &v1alpha1.CompactDuration{Duration: l.Retention}
		}
		shown = append(shown, other)
	}
	return shown
}
