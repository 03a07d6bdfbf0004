package standalone

import (
	"slices"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestManifests_ReportsOnlyFeaturesInUse(t *testing.T) {
	inbox := &v1alpha1.MessagingInbox{}
	checks := func() (types []string) {
		for _, condition := range Manifests(t.Context(), []*v1alpha1.MessagingInbox{inbox}, nil)[0].Status.Conditions {
			if slices.Contains(policy.Checks(), condition.Type) {
				types = append(types, condition.Type)
			}
		}
		return types
	}
	must.EqualList(t, checks(),
		[]string{"RetentionSafe", "DatabaseReachable", "SchemaReady", "RecordsProtected", "PruningHealthy", "CoverageComplete"})

	inbox.Spec.Database.HandlerSecretRefs = []v1alpha1.SecretKeyReference{{Name: "handler"}}
	inbox.Spec.BusinessKeys = []v1alpha1.BusinessKey{{Table: "payments"}}
	inbox.Spec.Transports = []v1alpha1.Transport{
		{Name: "orders", Type: v1alpha1.TransportDoctrine, Inbox: true, FailureTransport: "failed"},
		{Name: "failed", Type: v1alpha1.TransportDoctrine, Observe: &v1alpha1.ObserveSpec{}},
	}
	must.EqualList(t, checks(), policy.Checks())
}
