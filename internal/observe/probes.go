package observe

import (
	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// ProbeTargets returns the targets of the transports that are probed. A transport whose target cannot
// be resolved, for example for lack of a Secret, gets a failed result instead.
func ProbeTargets(
	spec *v1alpha1.MessagingInboxSpec, resolve func(runconfig.Queue) (probe.Target, error),
) (targets []probe.Target, failed []queuestate.Result) {
	for i, queue := range runconfig.Queues(spec) {
		if !policy.IsProbed(spec, &spec.Transports[i]) {
			continue
		}
		target, err := resolve(queue)
		if cause := Failure(err); cause != nil {
			failure := &queuestate.Failure{Reason: cause.Reason, Message: cause.Message}
			failed = append(failed, queuestate.Result{Transport: queue.Name, Failure: failure})
			continue
		}
		targets = append(targets, target)
	}
	return targets, failed
}
