package controllers

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
)

// findPeers finds the peers, which are the other resources that use the same table, and checks
// whether pruning would delete records that they require.
func (r *Reconciler) findPeers(ctx context.Context, s *scope) error {
	schema := s.status().Schema
	if schema == nil || schema.TableID == "" {
		return nil // no table to share yet
	}
	peers, err := r.loadPeers(ctx, s, schema.TableID)
	if err != nil {
		return fmt.Errorf("reading the resources of the same table: %w", err)
	}
	if s.pool != nil {
		peers = r.withoutCopies(ctx, s, peers)
	}
	s.resource.ProtectPeers(&s.pruning, peers, s.leases)
	s.peers = slices.DeleteFunc(peers, func(peer *policy.Resource) bool { return !s.resource.SharesTable(peer) })
	if s.pool != nil { // Without a connection, peers that use a copy of the database were not filtered out.
		s.resource.RecordPeerCutoffs(s.trustedPeers(), s.earliestNow)
	}
	return nil
}

// loadPeers returns the other resources with the table ID, in a stable order. It looks up their
// names in the cache and reads them from the API server, because the cache holds neither their spec
// nor their state.
func (r *Reconciler) loadPeers(ctx context.Context, s *scope, tableID string) ([]*policy.Resource, error) {
	var cached v1alpha1.MessagingInboxList
	if err := r.Client.List(ctx, &cached, client.MatchingFields{tableIndex: tableID}); err != nil {
		return nil, err
	}
	var peers []*policy.Resource
	for i := range cached.Items {
		key, live := client.ObjectKeyFromObject(&cached.Items[i]), &v1alpha1.MessagingInbox{}
		if key == client.ObjectKeyFromObject(s.inbox) {
			continue
		}
		switch err := r.Live.Get(ctx, key, live); {
		case err == nil:
			peer := policy.Load(live)
			peer.ExpireHolds(s.earliestNow)
			peers = append(peers, peer)
		case client.IgnoreNotFound(err) != nil:
			return nil, err
		}
	}
	slices.SortFunc(peers, func(a, b *policy.Resource) int { return cmp.Compare(a.UID, b.UID) })
	return peers, nil
}

// withoutCopies drops peers that use a copy of the database, such as a restored backup. A copy has
// the original's table ID and system identifier, so only connecting to it shows the difference. Only
// peers whose retention conflicts with this resource's are checked.
func (r *Reconciler) withoutCopies(ctx context.Context, s *scope, peers []*policy.Resource) []*policy.Resource {
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeLimit)
	defer cancel()
	return slices.DeleteFunc(peers, func(peer *policy.Resource) bool {
		blocks := s.resource.TooShortFor(peer)
		if !blocks && !peer.TooShortFor(s.resource) {
			return false
		}
		var verdict samedatabase.Verdict
		config, failure := r.databaseConfig(ctx, peer.MessagingInbox, nil)
		if failure == nil {
			verdict, failure = observe.SameDatabase(ctx, s.pool, config, &s.inbox.Spec)
		}
		if failure != nil {
			// The peer may or may not use this table. Keep it if it blocks pruning, to protect its
			// records. Otherwise drop it, so that missing records are not attributed to its runs.
			return !blocks
		}
		return verdict.OtherDatabase()
	})
}

// trustedPeers returns the peers whose runs can explain missing records. A resource in another
// namespace could forge its table ID to hide a loss, so it needs the same system identifier or a lease
// in this table. All are trusted while the leases are unknown, to avoid reporting a false loss.
func (s *scope) trustedPeers() []*policy.Resource {
	return slices.DeleteFunc(slices.Clone(s.peers), func(peer *policy.Resource) bool {
		return peer.Namespace != s.inbox.Namespace && !s.resource.SharesServer(peer) &&
			s.leases != nil && s.leases.Retention(policy.LeaseID(peer.MessagingInbox)) == 0
	})
}
