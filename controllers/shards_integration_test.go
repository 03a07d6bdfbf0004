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

func TestShards_ProtectSharedTable(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	putSecret(t, namespace, "url", pgtest.Shared(t).NewDatabase(t))
	start := func(shard, spec string) (*v1alpha1.MessagingInbox, func()) {
		inbox := newInbox(t, namespace, spec)
		inbox.Name, inbox.Labels = shard, map[string]string{"shard": shard}
		apply(t, inbox)
		selector := labels.SelectorFromSet(inbox.Labels)
		return inbox, runManager(t, apiConfig,
			func(options *ctrl.Options) { options.Cache = CacheOptions(selector, namespace) },
			func(r *Reconciler) { r.Selector = selector }, namespace)
	}
	long, stop := start("a", "retention: {period: 400h, applicationPeriod: 400h}\n"+
		"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]")
	awaitReady(t, long)
	stop()

	// Shard b does not see the resource of shard a, only its retention lease.
	short, _ := start("b", "retention: {period: 48h}")
	awaitReady(t, short)
	short = get(t, short)
	must.Equal(t, short.Status.Retention.PruneAfter.String(), "330h")
	must.Equal(t, len(short.Status.Retention.OtherLeases), 1, "leases of other shards")

	// Changing the label is enough to move a resource.
	change(t, long, func(spec *v1alpha1.MessagingInboxSpec) { spec.Pruning.Suspend = true })
	relabel := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": {"shard": "b"}}}`))
	must.Succeed(t, kube.Patch(t.Context(), long, relabel))
	awaitReady(t, long)
}
