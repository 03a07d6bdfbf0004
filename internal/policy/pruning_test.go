package policy

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
)

func TestPruningHealthy_ReportsLastRun(t *testing.T) {
	spec := declared(t,
		"transports: [{name: orders, type: amqp}, {name: bulk, type: amqp, batchHandlers: true}, {name: mail, type: "+
			"amqp, inbox: false}]")
	for name, test := range map[string]struct {
		run    v1alpha1.PruningRun
		status metav1.ConditionStatus
		reason string
		says   string
	}{
		"done": {
			v1alpha1.PruningRun{Result: v1alpha1.RunDone, RowsDeleted: 5}, metav1.ConditionTrue,
			v1alpha1.ReasonSucceeded, "Job a deleted 5 expired records.",
		},
		"on hold": {
			v1alpha1.PruningRun{Result: v1alpha1.RunDone, HoldUntil: hoursAgo(-1), Message: "on hold"}, metav1.ConditionTrue,
			v1alpha1.ReasonSucceeded, "Job a: on hold",
		},
		"kept by another row": {
			v1alpha1.PruningRun{Result: v1alpha1.RunDone, LastingHold: true, Message: "kept"}, metav1.ConditionTrue,
			v1alpha1.ReasonSucceeded, "Job a: kept",
		},
		"with work left": {
			v1alpha1.PruningRun{Result: v1alpha1.RunIncomplete, RowsDeleted: 5, Message: "a replica lagged"}, metav1.ConditionTrue,
			v1alpha1.ReasonRunIncomplete, "did not finish. a replica lagged",
		},
		"refused": {
			v1alpha1.PruningRun{Result: v1alpha1.RunRefused, Message: "too many wait"}, metav1.ConditionFalse,
			v1alpha1.ReasonRunFailed, "Job a refused to prune: too many wait",
		},
		"failed": {
			v1alpha1.PruningRun{Result: v1alpha1.RunFailed, Message: "redis is down"}, metav1.ConditionFalse,
			v1alpha1.ReasonRunFailed, "Job a failed: redis is down",
		},
		"unknown result": {
			v1alpha1.PruningRun{Message: "from a newer version"}, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, "from a newer version",
		},
	} {
		t.Run(name, func(t *testing.T) {
			test.run.Job = "a"
			mustBe(t, pruningHealthy(spec, pruningState{LastRun: &test.run}), test.status, test.reason, test.says)
		})
	}
}

func TestPruningHealthy_IgnoresOnlySuccessfulRenewalRun(t *testing.T) {
	spec := declared(t, ordinary)
	after := func(result v1alpha1.PruningRun) metav1.Condition {
		return pruningHealthy(spec, pruningState{LastRun: &result})
	}
	mustBe(t, after(v1alpha1.PruningRun{RenewOnly: true, Result: v1alpha1.RunDone}), metav1.ConditionUnknown, v1alpha1.ReasonPending)
	mustBe(t, after(v1alpha1.PruningRun{RenewOnly: true, Result: v1alpha1.RunFailed}), metav1.ConditionFalse, v1alpha1.ReasonRunFailed)
}

func TestPruningHealthy_IsPendingOnlyIfCheckFindsIndexThatMigrationAdds(t *testing.T) {
	for name, test := range map[string]struct {
		standalone bool
		class      errclass.Class
		status     metav1.ConditionStatus
		reason     string
	}{
		"check, missing index":   {true, errclass.Transient, metav1.ConditionUnknown, v1alpha1.ReasonPending},
		"check, extra column":    {true, errclass.WaitingOnUser, metav1.ConditionFalse, v1alpha1.ReasonSchemaMismatch},
		"manager, missing index": {false, errclass.Transient, metav1.ConditionFalse, v1alpha1.ReasonSchemaMismatch},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, ordinary)
			w.facts.Standalone = test.standalone
			w.facts.Database.Schema.Plan = &v1alpha1.PlanStatus{Digest: "sha256:1"}
			w.facts.Database.Schema.DeletionBlocker = &errclass.Failure{Class: test.class, Message: "blocker"}
			w.step().mustBe(v1alpha1.ConditionPruningHealthy, test.status, test.reason, "blocker")
		})
	}
}
