package policy

import (
	"fmt"
	"slices"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
)

// deletion describes the records that the resource's runs delete.
func (r *Resource) deletion() lease.Deletion {
	return lease.Deletion{ID: LeaseID(r.MessagingInbox), Transports: CoveredTransports(&r.Spec), Retention: r.PruningPeriod()}
}

// abandonedID includes the refresh time, so that it does not cover a lease that is abandoned again.
func abandonedID(a *lease.Abandoned) string { return eventID("lease-"+a.ID, a.Refreshed) }

// abandonedLease warns about a lease that delays deletion although it is no longer refreshed. The last
// warning stays until its end while the leases cannot be read.
func (r *Resource) abandonedLease(f WarningFacts) *v1alpha1.Warning {
	if f.Leases == nil {
		i := slices.IndexFunc(r.Status.Warnings, func(w v1alpha1.Warning) bool { return w.Reason == v1alpha1.ReasonAbandonedLease })
		if i < 0 || r.Status.Warnings[i].Until.Before(wholeSeconds(f.Now)) {
			return nil
		}
		return new(r.Status.Warnings[i])
	}
	a := f.Leases.Abandoned(r.deletion())
	if a == nil {
		return nil
	}
	fact, condition := "has not been refreshed", "that resource is gone and none of its messages"
	if a.Partial {
		fact, condition = "has not covered a shared transport", "none of that resource's messages on the transport"
	}
	next := fmt.Sprintf("If %s can be redelivered, run %s.", condition, r.acknowledgeCommand(abandonedID(a)))
	if f.ReleaseFailure != "" {
		next = "It cannot be released: " + f.ReleaseFailure
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonAbandonedLease, Subject: "lease " + a.ID, Until: wholeSeconds(a.Expires), ID: abandonedID(a),
		Message: fmt.Sprintf("Lease %s of another MessagingInbox delays deletion, but %s since %s. %s",
			a.ID, fact, instantText(a.Refreshed), next),
	}
}

// AcknowledgedLease returns the abandoned lease that the annotation permits to release, or nil. As in
// Acknowledge, the status must show the warning.
func (r *Resource) AcknowledgedLease(leases lease.Set) *lease.Abandoned {
	id := r.Annotations[v1alpha1.AcknowledgeAnnotation]
	if !slices.ContainsFunc(r.Status.Warnings, func(w v1alpha1.Warning) bool { return w.ID == id }) {
		return nil
	}
	if a := leases.Abandoned(r.deletion()); a != nil && abandonedID(a) == id {
		return a
	}
	return nil
}
