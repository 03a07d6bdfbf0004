//go:build e2e

package e2e

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers"
	"github.com/messaginginbox/operator/test/environment"
	"github.com/messaginginbox/operator/test/must"
)

// onlyByHand never fires while a test runs.
const onlyByHand = "pruning: {schedule: '0 0 1 1 *'}\n"

// prune makes a Job now, as kubectl inbox prune does, and waits until its run is in the status.
func (made team) prune(t *testing.T) *v1alpha1.MessagingInbox {
	t.Helper()
	image := controllers.JobImage{PullPolicy: corev1.PullIfNotPresent, Name: kubectl(t, "-n", environment.Namespace, "get", "deployment", "messaging-inbox-manager",
		"-o", "jsonpath={.spec.template.spec.containers[0].image}")}
	job := must.Get(controllers.PruneNow(t.Context(), kube, made.inbox(t), image, false)).Or(t)
	return made.await(t, "the end of "+job.Name, func(inbox *v1alpha1.MessagingInbox) bool {
		return inbox.Status.Pruning != nil && inbox.Status.Pruning.LastRun != nil && inbox.Status.Pruning.LastRun.Job == job.Name
	})
}
