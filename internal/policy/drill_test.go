package policy

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestDrill_IsBlockedByEachGate(t *testing.T) {
	const generation = 3
	open := allGood()
	for i := range open {
		open[i].ObservedGeneration = generation
	}
	if blocker := DrillBlocker(open, generation); blocker != nil {
		t.Errorf("%s forbids a drill", blocker.Type)
	}
	if DrillBlocker(open, generation+1) == nil {
		t.Error("an earlier generation's conditions allow a drill")
	}
	for _, gate := range drillGates {
		shut := append([]metav1.Condition(nil), open...)
		for i := range shut {
			if shut[i].Type == gate {
				shut[i].Status = metav1.ConditionFalse
			}
		}
		if blocker := DrillBlocker(shut, generation); blocker == nil || blocker.Type != gate {
			t.Errorf("%s = False does not forbid a drill", gate)
		}
	}
}

func TestDrill_UsesReservedTransportName(t *testing.T) {
	must.Equal(t, drill.TransportName, v1alpha1.ReservedTransportName)
}
