package standalone

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
)

// asClusterResources returns copies of the manifests that look like reconciled resources: each has a
// unique UID, a table ID and its required retention, so that they can be compared with each other.
func asClusterResources(inboxes []*v1alpha1.MessagingInbox) []v1alpha1.MessagingInbox {
	all := make([]v1alpha1.MessagingInbox, 0, len(inboxes))
	for i, inbox := range inboxes {
		resource := *inbox.DeepCopy()
		isCopy := slices.ContainsFunc(all, func(earlier v1alpha1.MessagingInbox) bool { return earlier.UID == inbox.UID })
		if inbox.UID == "" || isCopy { // copies of kubectl output share a UID
			resource.UID = types.UID(strconv.Itoa(i))
		}
		resource.Status = v1alpha1.MessagingInboxStatus{
			Schema: &v1alpha1.SchemaStatus{TableID: "one table"}, // sharingTable does the real grouping
		}
		resource.Generation = 0 // Matches the observedGeneration of the status and the conditions.
		loaded := policy.Load(&resource)
		loaded.SetRequirement(policy.Requirement(&inbox.Spec), time.Time{})
		loaded.Save()
		if retention := inbox.Status.Retention; retention != nil {
			resource.Status.Retention.Lease = retention.Lease
		}
		all = append(all, resource)
	}
	return all
}

// sharingTable returns the manifests that may use the same table as the given manifest, including
// itself.
func sharingTable(inbox *v1alpha1.MessagingInbox, all []v1alpha1.MessagingInbox, oneDatabase bool) []v1alpha1.MessagingInbox {
	var same []v1alpha1.MessagingInbox
	for _, other := range all {
		if other.UID != inbox.UID && !mayShareTable(inbox, &other, oneDatabase) {
			continue
		}
		if other.Namespace == "" || inbox.Namespace == "" {
			other.Namespace = inbox.Namespace // Messages name a peer only if it is in the same namespace.
		}
		same = append(same, other)
	}
	return same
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

// specsOfTable returns the specs of the other manifests that share the inbox's table.
func specsOfTable(inbox *v1alpha1.MessagingInbox, all []v1alpha1.MessagingInbox) []*v1alpha1.MessagingInboxSpec {
	var specs []*v1alpha1.MessagingInboxSpec
	for _, other := range peersOf(inbox, all) {
		specs = append(specs, &other.Spec)
	}
	return specs
}

// peersOf returns all manifests except inbox.
func peersOf(inbox *v1alpha1.MessagingInbox, all []v1alpha1.MessagingInbox) []*policy.Resource {
	var peers []*policy.Resource
	for i := range all {
		if all[i].UID != inbox.UID {
			peers = append(peers, policy.Load(&all[i]))
		}
	}
	return peers
}
