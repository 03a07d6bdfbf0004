//go:build bench

package scale

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// measureShards divides the resources between two managers by label, and checks that exactly one
// manager reconciles each resource.
func (f fleet) measureShards(b *testing.B, binary, kubeconfig string) {
	b.Helper()
	forEach(b, f.size, func(ctx context.Context, n int) error {
		inbox := &v1alpha1.MessagingInbox{ObjectMeta: metav1.ObjectMeta{Namespace: namespaceOf(n), Name: nameOf(n)}}
		label := fmt.Appendf(nil, `{"metadata": {"labels": {"shard": "%d"}}}`, n%2)
		return f.kube.Patch(ctx, inbox, client.RawPatch(types.MergePatchType, label))
	})
	started := time.Now()
	even := startManager(b, binary, kubeconfig, "--leader-elect", "--watch-label-selector=shard=0")
	defer even.stop(b)
	odd := startManager(b, binary, kubeconfig, "--leader-elect", "--watch-label-selector=shard=1")
	defer odd.stop(b)

	ready := f.awaitReady(b, even, odd)
	must.Equal(b, len(ready), f.size, "Ready resources")
	must.Equal(b, len(slices.Compact(ready)), f.size, "distinct Ready resources")
	report(b, time.Since(started).Seconds(), "s-to-all-Ready-with-two-shards")
	report(b, max(even.memory(b, "VmHWM"), odd.memory(b, "VmHWM")), "MiB-peak-per-shard")
}
