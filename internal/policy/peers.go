package policy

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// TableID identifies a table within its server. It uses only object names and the table's OID, so
// it is independent of the connection's host name and role.
func TableID(database string, contract dbschema.Contract, observed dbschema.Observed) string {
	if observed.OID == 0 {
		return ""
	}
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d", database, contract.Schema, contract.Table, observed.OID))
	return hex.EncodeToString(digest[:8])
}

// SharesTable reports whether both resources use the same table. Fresh servers can have equal names
// and OIDs, so system identifiers are compared too. An unreadable identifier matches any server.
func (r *Resource) SharesTable(peer *Resource) bool {
	own, other := r.Status.Schema, peer.Status.Schema
	return r.sharesTableID(peer) && (own.SystemIdentifier == "" || other.SystemIdentifier == "" || r.SharesServer(peer))
}

// SharesServer reports whether both resources are known to use the same server or copies of it.
func (r *Resource) SharesServer(peer *Resource) bool {
	own, other := r.Status.Schema, peer.Status.Schema
	return own != nil && other != nil && own.SystemIdentifier != "" && own.SystemIdentifier == other.SystemIdentifier
}

func (r *Resource) sharesTableID(peer *Resource) bool {
	own, other := r.Status.Schema, peer.Status.Schema
	return own != nil && other != nil && own.TableID != "" && own.TableID == other.TableID
}

// sharesTransport reports whether both resources cover a common transport. A resource without
// covered transports is treated as covering all.
func (r *Resource) sharesTransport(peer *Resource) bool {
	own, other := CoveredTransports(&r.Spec), CoveredTransports(&peer.Spec)
	return len(own) == 0 || len(other) == 0 ||
		slices.ContainsFunc(own, func(name string) bool { return slices.Contains(other, name) })
}

// TooShortFor reports whether r would prune records that peer requires.
func (r *Resource) TooShortFor(peer *Resource) bool {
	return r.prunesRecordsOf(peer) && peer.requiredOfPeers() > r.longestHonored()
}

// longestHonored returns the longest retention that another resource can require without blocking r.
func (r *Resource) longestHonored() time.Duration {
	if r.Spec.Retention.Period == nil {
		return lease.MaxHonored
	}
	return r.PruningPeriod()
}

// prunesRecordsOf reports whether both resources cover a transport of the same table.
func (r *Resource) prunesRecordsOf(peer *Resource) bool {
	// A disconnected resource may have a stale system identifier: pg_upgrade changes it but keeps OIDs.
	stale := !meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionDatabaseReachable) ||
		!meta.IsStatusConditionTrue(peer.Status.Conditions, v1alpha1.ConditionDatabaseReachable)
	sameTable := r.SharesTable(peer) || stale && r.sharesTableID(peer)
	return sameTable && r.sharesTransport(peer)
}

// requiredOfPeers returns how long peers must keep records, or lease.Unbounded. It also considers an
// unreconciled spec, because the resource's manager may not be running.
func (r *Resource) requiredOfPeers() time.Duration {
	declared := r.State.Required
	if r.Status.ObservedGeneration != r.Generation {
		declared = requiredRetention(&r.Spec, Requirement(&r.Spec))
	}
	if r.State.Required == nil || declared == nil || r.State.Reset != nil {
		return lease.Unbounded
	}
	return r.atLeastPrevious(max(*r.State.Required, *declared, r.State.Backlog))
}

// ShortestRetention returns the youngest age at which Symfony, r or a peer may delete a record.
func (r *Resource) ShortestRetention(peers []*Resource) time.Duration {
	shortest := r.lifetime()
	if status := r.Status.Retention; status != nil && len(status.OtherLeases) > 0 {
		// A resource in another cluster may prune ahead of Symfony, but honors the lease.
		shortest = min(shortest, max(aheadOfSymfony(&r.Spec), r.ProtectedAge()))
	}
	for _, peer := range peers {
		spec := &peer.Spec
		paused := spec.Suspend || spec.Pruning.Suspend || spec.Pruning.DryRun
		if !paused && len(CoveredTransports(spec)) > 0 && !peer.TooShortFor(r) {
			shortest = min(shortest, peer.lifetime())
		}
	}
	return shortest
}

// ProtectPeers decides whether other resources require records that r would prune, and adds the
// result to facts. It has two inputs: the peers in this cluster, which may be unable to write a lease,
// and the leases, which include other clusters. If leases is nil, the last ones read still apply.
func (r *Resource) ProtectPeers(facts *PruningFacts, peers []*Resource, leases *lease.Set) {
	deletion := r.deletion()
	deletion.Retention = r.ownRetention()
	if leases != nil {
		verdict := leases.Evaluate(deletion)
		r.State.BlockingLease, r.State.LeasesUnreadable = verdict.Blocking, verdict.Unreadable
		r.Status.Retention.OtherLeases = otherLeases(verdict)
		if verdict.SafeCutoff.Before(leases.Now.Add(-r.PruningPeriod())) {
			facts.HeldBy = verdict.HeldBy
		}
	}
	facts.LeaseUnreadable = lease.Verdict{Unreadable: r.State.LeasesUnreadable}.Refusal(deletion)
	r.honorOthers(peers)

	holder, required := "", r.longestHonored()
	for _, peer := range peers {
		if r.TooShortFor(peer) && peer.requiredOfPeers() > required {
			holder, required = "A MessagingInbox in another namespace", peer.requiredOfPeers()
			if peer.Namespace == r.Namespace {
				holder = "MessagingInbox " + peer.Name
			}
		}
	}
	if l := r.State.BlockingLease; l != nil && l.ID != deletion.ID && l.Exceeds(required) {
		holder, required = l.Holder(), l.Retention
	}
	if holder != "" {
		facts.TooShortForOthers = lease.Conflict(holder, required)
	}
}

// honorOthers postpones pruning for the peers and leases that require it, if the period is unset.
func (r *Resource) honorOthers(peers []*Resource) {
	r.State.RequiredByOthers = 0
	if r.Spec.Retention.Period != nil {
		return
	}
	follow := func(required time.Duration) {
		if required <= lease.MaxHonored {
			r.State.RequiredByOthers = max(r.State.RequiredByOthers, required)
		}
	}
	for _, peer := range peers {
		if r.prunesRecordsOf(peer) {
			follow(peer.requiredOfPeers())
		}
	}
	if l := r.State.BlockingLease; l != nil {
		follow(l.Retention)
	}
	if r.Status.Retention != nil && r.Status.Retention.PruneAfter != nil {
		r.updatePruneAfter()
	}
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
			other.Retention = &metav1.Duration{Duration: l.Retention}
		}
		shown = append(shown, other)
	}
	return shown
}

// LeaseID returns the lease id from the status. A manifest that no operator has reconciled gets an
// id of its own, which no operator uses.
func LeaseID(inbox *v1alpha1.MessagingInbox) string {
	if status := inbox.Status.Retention; status != nil && status.Lease != "" {
		return status.Lease
	}
	return lease.ID(inbox.Namespace, inbox.Name)
}

// LeaseClaim returns the contents of the resource's lease. A suspended resource has a lease too,
// because its messages can still be redelivered.
func (r *Resource) LeaseClaim(observations Observations) lease.Claim {
	renewal := PlanRenewal(&r.Spec, observations, nil)
	claim := lease.Claim{
		ID:         LeaseID(r.MessagingInbox),
		Transports: CoveredTransports(&r.Spec),
		Retention:  lease.Unbounded,
		Scope:      renewal.Scope,
		// A provisional claim does not shorten the stored lease. After status.internal was lost
		// (Reset), that lease may be the only record of a longer retention.
		Provisional: !observations.Complete() || r.State.Reset != nil,
	}
	if r.State.Required != nil {
		// A scan cannot renew the record of a message whose id it cannot read. Such a record relies on
		// Policy.Declared, the retention derived from maxAge, so the lease must cover that too.
		claim.Retention = r.atLeastPrevious(max(*r.State.Required, r.State.Backlog, renewal.Policy.Declared))
	}
	return claim
}

// InheritLease treats the lease of a deleted resource with the same name like an earlier version of
// the spec: a longer retention stays in force for a while, and an unbounded one is dropped.
func (r *Resource) InheritLease(leases lease.Set, observations Observations) {
	claim := r.LeaseClaim(observations)
	inherited := leases.Retention(claim.ID)
	if inherited > 0 && (claim.Retention == lease.Unbounded || inherited > redelivery.RoundUp(claim.Retention)) {
		r.extendPrevious(inherited, leases.Now)
	}
}
