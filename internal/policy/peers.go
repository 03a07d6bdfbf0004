package policy

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
)

// LoadPeer decodes another resource with the same table ID. It drops the peer's expired holds, because
// the peer's own manager may not be running.
func (d *Decision) LoadPeer(inbox *v1alpha1.MessagingInbox) *Resource {
	peer := Load(inbox)
	peer.expireHolds(d.earliest)
	return peer
}

// DeclaredPeer returns a peer for a manifest that is assumed to use the same table. Only its spec counts.
func DeclaredPeer(namespace, name string, spec *v1alpha1.MessagingInboxSpec) *Resource {
	return &Resource{
		MessagingInbox: &v1alpha1.MessagingInbox{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Spec: *spec},
		State:          State{Required: requiredRetention(spec, Requirement(spec))},
		declared:       true,
	}
}

// Comparison is the result of comparing a peer's connection with the resource's. A copy of the database, such
// as a restored backup, has the original's table ID and system identifier, so only that shows the difference.
type Comparison int

// Results of a comparison. A peer that was not compared counts as SameDatabase.
const (
	SameDatabase Comparison = iota
	OtherDatabase
	ComparisonFailed
)

// ConflictsWith reports whether either resource would prune records that the other requires. Only such a
// peer needs a Comparison.
func (r *Resource) ConflictsWith(peer *Resource) bool {
	return r.tooShortFor(peer) || peer.tooShortFor(r)
}

// withoutCopies drops the peers that use another database. If that is unknown, it keeps a peer that blocks
// pruning, to protect its records. It drops any other, so that missing records are not attributed to its runs.
func (r *Resource) withoutCopies(peers []*Resource) []*Resource {
	return slices.DeleteFunc(slices.Clone(peers), func(peer *Resource) bool {
		return peer.Comparison == OtherDatabase || peer.Comparison == ComparisonFailed && !r.tooShortFor(peer)
	})
}

// updatePeers determines what the other resources of the table require, and what they have deleted.
func (e *evaluation) updatePeers() {
	cluster := e.facts.Cluster
	if cluster == nil || len(cluster.Peers) == 0 && cmp.Or(e.Status.Schema, &v1alpha1.SchemaStatus{}).TableID == "" {
		return
	}
	peers := e.withoutCopies(cluster.Peers)
	e.protectPeers(&e.pruning, peers, e.facts.Leases.Current)
	e.peers = slices.DeleteFunc(peers, func(peer *Resource) bool { return !e.sharesTable(peer) })
	if e.connected { // Without a connection, peers that use a copy of the database were not filtered out.
		e.recordPeerCutoffs(e.trustedPeers(), e.earliest)
	}
}

// trustedPeers returns the peers whose runs can explain missing records. A resource in another
// namespace could forge its table ID to hide a loss, so it needs the same system identifier or a lease
// in this table. All are trusted while the leases are unknown, to avoid reporting a false loss.
func (e *evaluation) trustedPeers() []*Resource {
	leases := e.facts.Leases.Current
	return slices.DeleteFunc(slices.Clone(e.peers), func(peer *Resource) bool {
		return peer.Namespace != e.Namespace && !e.sharesServer(peer) &&
			leases != nil && leases.Retention(leaseID(peer.MessagingInbox)) == 0
	})
}

// sharesTable reports whether both resources use the same table. Fresh servers can have equal names
// and OIDs, so system identifiers are compared too. An unreadable identifier matches any server.
func (r *Resource) sharesTable(peer *Resource) bool {
	own, other := r.Status.Schema, peer.Status.Schema
	return peer.declared ||
		r.sharesTableID(peer) && (own.SystemIdentifier == "" || other.SystemIdentifier == "" || r.sharesServer(peer))
}

// sharesServer reports whether both resources are known to use the same server or copies of it.
func (r *Resource) sharesServer(peer *Resource) bool {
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

// tooShortFor reports whether r would prune records that peer requires.
func (r *Resource) tooShortFor(peer *Resource) bool {
	return r.prunesRecordsOf(peer) && peer.requiredOfPeers() > r.longestHonored()
}

// longestHonored returns the longest retention that another resource can require without blocking r.
func (r *Resource) longestHonored() time.Duration {
	if r.Spec.Retention.Period == nil {
		return lease.MaxHonored
	}
	return r.ownPeriod()
}

// prunesRecordsOf reports whether both resources cover a transport of the same table.
func (r *Resource) prunesRecordsOf(peer *Resource) bool {
	// A disconnected resource may have a stale system identifier: pg_upgrade changes it but keeps OIDs.
	stale := !r.connected || !peer.connected
	sameTable := r.sharesTable(peer) || stale && r.sharesTableID(peer)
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

// shortestRetention returns the youngest age at which Symfony, r or a peer may delete a record.
func (r *Resource) shortestRetention(peers []*Resource) time.Duration {
	shortest := r.lifetime()
	if status := r.Status.Retention; status != nil && len(status.OtherLeases) > 0 {
		// A resource in another cluster may prune ahead of Symfony, but honors the lease.
		shortest = min(shortest, max(aheadOfSymfony(&r.Spec), r.ProtectedAge()))
	}
	for _, peer := range peers {
		spec := &peer.Spec
		paused := spec.Suspend || spec.Pruning.Suspend || spec.Pruning.DryRun
		if !paused && len(CoveredTransports(spec)) > 0 && !peer.tooShortFor(r) {
			shortest = min(shortest, peer.lifetime())
		}
	}
	return shortest
}

// protectPeers decides whether other resources require records that r would prune, and adds the
// result to pruning. It has two inputs: the peers in this cluster, which may be unable to write a lease,
// and the leases, which include other clusters. If leases is nil, the last ones read still apply.
func (r *Resource) protectPeers(pruning *pruningState, peers []*Resource, leases *lease.Set) {
	deletion := r.deletion()
	deletion.Retention = r.ownRetention()
	if leases != nil {
		verdict := leases.Evaluate(deletion)
		r.State.BlockingLease, r.State.LeasesUnreadable = verdict.Blocking, verdict.Unreadable
		r.Status.Retention.OtherLeases = otherLeases(verdict)
		if verdict.SafeCutoff.Before(leases.Now.Add(-r.ownPeriod())) {
			pruning.HeldBy = verdict.HeldBy
		}
	}
	pruning.LeaseUnreadable = lease.Verdict{Unreadable: r.State.LeasesUnreadable}.Refusal(deletion)
	r.honorOthers(peers)

	holder, required := "", r.longestHonored()
	for _, peer := range peers {
		if r.tooShortFor(peer) && peer.requiredOfPeers() > required {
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
		pruning.TooShortForOthers = lease.Conflict(holder, required)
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
