package standalone

import (
	"cmp"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
)

// peersOf returns the other manifests that may use the same table as all[i].
func peersOf(i int, all []*v1alpha1.MessagingInbox, oneDatabase bool) (peers []*policy.Resource) {
	for j, other := range all {
		if j == i || !mayShareTable(all[i], other, oneDatabase) {
			continue
		}
		namespace := other.Namespace
		if namespace == "" || all[i].Namespace == "" {
			namespace = all[i].Namespace // Messages name a peer only if it is in the same namespace.
		}
		peers = append(peers, policy.DeclaredPeer(namespace, other.Name, &other.Spec))
	}
	return peers
}

// mayShareTable reports whether two manifests may use the same table. If oneDatabase is true, the
// user gave one database URL for all manifests. Otherwise the manifests must name the same Secret.
// An empty namespace matches any namespace.
func mayShareTable(one, other *v1alpha1.MessagingInbox, oneDatabase bool) bool {
	// An unset schema usually resolves to public. In any other case, the leases protect the records.
	sameSchema := cmp.Or(one.Spec.Database.Schema, "public") == cmp.Or(other.Spec.Database.Schema, "public")
	if !sameSchema || one.Spec.Table.Name != other.Spec.Table.Name {
		return false
	}
	if oneDatabase {
		return true
	}
	inOneNamespace := one.Namespace == other.Namespace || one.Namespace == "" || other.Namespace == ""
	sameResource := one.Name == other.Name // variants of one resource, such as production and test, cannot coexist
	a, b := one.Spec.Database, other.Spec.Database
	sameKey := a.SecretRef.Key == b.SecretRef.Key || a.SecretRef.Key == "" || b.SecretRef.Key == ""
	return inOneNamespace && !sameResource && a.SecretRef.Name == b.SecretRef.Name && sameKey && a.Host == b.Host && a.Name == b.Name
}
