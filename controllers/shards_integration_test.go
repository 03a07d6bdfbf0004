//go:build integration

package controllers

import (
	"testing"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestShards_IgnoreOtherResources(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {suspend: true}")
	s.Selector = labels.SelectorFromSet(labels.Set{"shard": "a"})
	must.Equal(t, s.step(t).RequeueAfter, 0, "requeue")
	must.Equal(t, len(s.inbox.Status.Conditions), 0, "conditions")
}

func TestShards_MoveResourceByLabel(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	putSecret(t, namespace, "url", pgtest.Shared(t).NewDatabase(t))
	start := func(shard string) (*v1alpha1.MessagingInbox, func()) {
		inbox := newInbox(t, namespace, "")
		inbox.Name, inbox.Labels = shard, map[string]string{"shard": shard}
		apply(t, inbox)
		selector := labels.SelectorFromSet(inbox.Labels)
		return inbox, runManager(t, apiConfig,
			func(options *ctrl.Options) { options.Cache = CacheOptions(selector, namespace) },
			func(r *Reconciler) { r.Selector = selector }, namespace)
	}
	moved, stop := start("a")
	awaitReady(t, moved)
	stop()

	other, _ := start("b")
	awaitReady(t, other)

	// Changing the label is enough to move a resource.
	change(t, moved, func(spec *v1alpha1.MessagingInboxSpec) { spec.Pruning.Suspend = true })
	relabel := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": {"shard": "b"}}}`))
	must.Succeed(t, kube.Patch(t.Context(), moved, relabel))
	awaitReady(t, moved)
}
