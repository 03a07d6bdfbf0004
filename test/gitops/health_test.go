// Package gitops tests the recipes in config/flux and config/argocd. The unit tests evaluate both
// tools' health checks. "make test-gitops" also runs the real Flux controllers.
package gitops

import (
	"testing"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	api "github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/config/crd"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
)

// health is the state that each tool reports.
type health struct {
	argoCD string
	flux   status.Status
}

var (
	healthy     = health{"Healthy", status.CurrentStatus}
	progressing = health{"Progressing", status.InProgressStatus}
	degraded    = health{"Degraded", status.InProgressStatus}
	failed      = health{"Degraded", status.FailedStatus}
	terminating = health{"Progressing", status.TerminatingStatus}
)

func healthOf(t *testing.T, inbox *api.MessagingInbox) health {
	t.Helper()
	object := must.Get(runtime.DefaultUnstructuredConverter.ToUnstructured(inbox)).Or(t)
	flux := must.Get(status.Compute(&unstructured.Unstructured{Object: object})).Or(t)
	return health{argoCDHealth(t, object), flux.Status}
}

// reconciled returns an inbox with the given condition, whose other checks have all passed.
func reconciled(conditionType string, value metav1.ConditionStatus, reason string, failures ...*errclass.Failure) *api.MessagingInbox {
	var checks []metav1.Condition
	for _, check := range policy.Checks() {
		checks = append(checks, metav1.Condition{Type: check, Status: "True", Reason: api.ReasonSucceeded, Message: "Passed."})
	}
	meta.SetStatusCondition(&checks, metav1.Condition{Type: conditionType, Status: value, Reason: reason, Message: reason + "."})
	return &api.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Generation: 1},
		Status: api.MessagingInboxStatus{
			ObservedGeneration: 1,
			Conditions:         append(policy.Summarize(checks, failures...), checks...),
		},
	}
}

// withUnknownReady returns an inbox whose Ready has no result.
func withUnknownReady() *api.MessagingInbox {
	inbox := reconciled(api.ConditionPruningHealthy, "True", api.ReasonSucceeded)
	meta.SetStatusCondition(&inbox.Status.Conditions,
		metav1.Condition{Type: api.ConditionReady, Status: "Unknown", Reason: api.ReasonUnexpectedError, Message: "No result."})
	return inbox
}

func TestHealth_FollowsConditions(t *testing.T) {
	transient, terminal := &errclass.Failure{Class: errclass.Transient}, &errclass.Failure{Class: errclass.Terminal}
	for name, test := range map[string]struct {
		inbox *api.MessagingInbox
		want  health
	}{
		"ready":           {reconciled(api.ConditionPruningHealthy, "True", api.ReasonSucceeded), healthy},
		"no run yet":      {reconciled(api.ConditionPruningHealthy, "Unknown", api.ReasonPending), healthy},
		"paused":          {reconciled(api.ConditionPruningHealthy, "Unknown", api.ReasonSuspended), healthy},
		"failed run":      {reconciled(api.ConditionPruningHealthy, "False", api.ReasonRunFailed), healthy},
		"warning":         {reconciled(api.ConditionCoverageComplete, "False", api.ReasonUnprotectedTransports), healthy},
		"migrating":       {reconciled(api.ConditionSchemaReady, "False", api.ReasonProgressing), progressing},
		"unreachable":     {reconciled(api.ConditionDatabaseReachable, "False", api.ReasonUnreachable, transient), degraded},
		"unknown":         {withUnknownReady(), degraded},
		"needs approval":  {reconciled(api.ConditionSchemaReady, "False", api.ReasonApprovalRequired), degraded},
		"missing table":   {reconciled(api.ConditionSchemaReady, "False", api.ReasonTableMissing), degraded},
		"missing Secret":  {reconciled(api.ConditionDatabaseReachable, "False", api.ReasonSecretNotFound), degraded},
		"renewal overdue": {reconciled(api.ConditionRecordsRenewed, "False", api.ReasonRenewalOverdue), healthy},
		"lost records":    {reconciled(api.ConditionRecordsProtected, "False", api.ReasonRecordsLost), healthy},
		"short retention": {reconciled(api.ConditionRetentionSafe, "False", api.ReasonTooShort), failed},
		"wrong table":     {reconciled(api.ConditionSchemaReady, "False", api.ReasonSchemaMismatch), failed},
		"wrong database":  {reconciled(api.ConditionTransactionShared, "False", api.ReasonDatabaseMismatch), failed},
		"old server":      {reconciled(api.ConditionDatabaseReachable, "False", api.ReasonUnsupportedDatabase, terminal), failed},
	} {
		t.Run(name, func(t *testing.T) {
			inbox := test.inbox
			must.Equal(t, healthOf(t, inbox), test.want)
			inbox.Spec.Suspend, inbox.Spec.Pruning.Suspend = true, true
			must.Equal(t, healthOf(t, inbox), test.want, "while suspended")
			inbox.Generation++
			must.Equal(t, healthOf(t, inbox), progressing, "after a spec change")
			inbox.DeletionTimestamp = new(metav1.Now())
			must.Equal(t, healthOf(t, inbox), terminating, "during deletion")
		})
	}
}

func TestHealth_PassesExactlyWhenReady(t *testing.T) {
	reasons := []string{api.ReasonPending, api.ReasonProgressing, api.ReasonRunFailed, api.ReasonApprovalRequired, api.ReasonInvalidSpec}
	for _, check := range policy.Checks() {
		for _, value := range []metav1.ConditionStatus{"False", "Unknown"} {
			for _, reason := range reasons {
				inbox := reconciled(check, value, reason)
				ready, got := meta.IsStatusConditionTrue(inbox.Status.Conditions, api.ConditionReady), healthOf(t, inbox)
				if (got.argoCD == healthy.argoCD) != ready || (got.flux == healthy.flux) != ready {
					t.Errorf("%s=%s (%s): Ready is %t, but health is %v", check, value, reason, ready, got)
				}
			}
		}
	}
}

// kstatus treats a resource without a status as Current, so the CRD must provide a default.
func TestHealth_NewResourceIsProgressing(t *testing.T) {
	var definition apiextensionsv1.CustomResourceDefinition
	must.Succeed(t, yaml.Unmarshal(crd.Definition, &definition))
	inbox := &api.MessagingInbox{ObjectMeta: metav1.ObjectMeta{Generation: 1}}
	if value := definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"].Default; value != nil {
		must.Succeed(t, yaml.Unmarshal(value.Raw, &inbox.Status))
	}
	must.Equal(t, healthOf(t, inbox), progressing)
}
