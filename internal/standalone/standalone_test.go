package standalone

import (
	"slices"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/hostile"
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
		{Name: "orders", Type: v1alpha1.TransportDoctrine, FailureTransport: "failed"},
		{Name: "failed", Type: v1alpha1.TransportDoctrine, Inbox: new(false), Queue: &v1alpha1.QueueSpec{}},
	}
	must.EqualList(t, checks(), policy.Checks())
}

func TestInspection_FailsIfProxyStopsAnswering(t *testing.T) {
	original := inspectionLimits
	t.Cleanup(func() { inspectionLimits = original })
	inspectionLimits.ResponseTimeout /= 1000
	address := hostile.Run(t, map[string]hostile.Behavior{"proxy": hostile.StalledProxy})["proxy"]
	env := runconfig.Env{"INBOX_DATABASE_URL": "postgresql://app@" + address + "/app?sslmode=disable"}
	inbox := &v1alpha1.MessagingInbox{}

	check := Manifests(t.Context(), []*v1alpha1.MessagingInbox{inbox}, env)[0]
	must.Equal(t, check.Refusal.Reason, v1alpha1.ReasonUnreachable, "check")

	refusal := PlanPruning(t.Context(), inbox, env, false).Refusal
	must.Equal(t, refusal.Result, pruner.ResultFailed, "prune")
	must.Contain(t, refusal.Message, "did not answer within 30ms")
}
