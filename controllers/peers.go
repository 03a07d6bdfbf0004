package controllers

import (
	"cmp"
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
)

// findPeers returns the other resources with the same table ID, in a stable order. It looks up their
// names in the cache and reads them from the API server, because the cache holds neither their spec
// nor their state.
func (r *Reconciler) findPeers(ctx context.Context, s *scope, draft *policy.Decision) ([]*policy.Resource, error) {
	tableID := cmp.Or(draft.Status.Schema, &v1alpha1.SchemaStatus{}).TableID
	if tableID == "" {
		return nil, nil // no table to share yet
	}
	var cached v1alpha1.MessagingInboxList
	if err := r.Client.List(ctx, &cached, client.MatchingFields{tableIndex: tableID}); err != nil {
		return nil, err
	}
	var peers []*policy.Resource
	for i := range cached.Items {
		key, live := client.ObjectKeyFromObject(&cached.Items[i]), &v1alpha1.MessagingInbox{}
		if key == client.ObjectKeyFromObject(s.Inbox) {
			continue
		}
		switch err := r.Live.Get(ctx, key, live); {
		case err == nil:
			peers = append(peers, draft.LoadPeer(live))
		case client.IgnoreNotFound(err) != nil:
			return nil, err
		}
	}
	slices.SortFunc(peers, func(a, b *policy.Resource) int { return cmp.Compare(a.UID, b.UID) })
	if s.DB != nil {
		r.compareDatabases(ctx, s, draft, peers)
	}
	return peers, nil
}

// compareDatabases connects to the database of each peer whose retention conflicts with the resource's.
func (r *Reconciler) compareDatabases(ctx context.Context, s *scope, draft *policy.Decision, peers []*policy.Resource) {
	ctx, cancel := context.WithTimeout(ctx, observe.ComparisonTimeLimit)
	defer cancel()
	for _, peer := range peers {
		if !draft.ConflictsWith(peer) {
			continue
		}
		var verdict samedatabase.Verdict
		config, failure := r.databaseConfig(ctx, peer.MessagingInbox, nil)
		if failure == nil {
			verdict, failure = s.SameDatabase(ctx, config)
		}
		if failure != nil {
			peer.Comparison = policy.ComparisonFailed
		} else if verdict.OtherDatabase() {
			peer.Comparison = policy.OtherDatabase
		}
	}
}
