package conditions

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// DrillBlocker returns the first condition that forbids a drill, or nil.
func DrillBlocker(conditions []metav1.Condition, generation int64) *metav1.Condition {
	return failingGate(drillGates, conditions, generation)
}
