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
	"github.com/messaginginbox/operator/test/support/wait"
)

// measureShards divides the resources between two managers. Each resource must have exactly one.
func (f fleet) measureShards(b *testing.B, binary, kubeconfig string) {
	b.Helper()
	each(b, f.size, func(ctx context.Context, n int) error {
		inbox := &v1alpha1.MessagingInbox{ObjectMeta: metav1.ObjectMeta{Namespace: namespaceOf(n), Name: nameOf(n)}}
		label := fmt.Appendf(nil, `{"metadata": {"labels": {"shard": "%d"}}}`, n%2)
		return f.kube.Patch(ctx, inbox, client.RawPatch(types.MergePatchType, label))
	})
	began := time.Now()
	even := start(b, binary, kubeconfig, "--leader-elect", "--watch-label-selector=shard=0")
	defer even.stop(b)
	odd := start(b, binary, kubeconfig, "--leader-elect", "--watch-label-selector=shard=1")
	defer odd.stop(b)

	var ready []string
	wait.Within(20*time.Minute, 5*time.Second, func() bool {
		ready = slices.Concat(even.ready(b), odd.ready(b))
		return len(ready) >= f.size
	})
	slices.Sort(ready)
	must.Equal(b, len(ready), f.size, "Ready resources")
	must.Equal(b, len(slices.Compact(ready)), f.size, "distinct Ready resources")
	b.ReportMetric(time.Since(began).Seconds(), "s-to-ready-by-two")
	b.ReportMetric(max(even.memory(b, "VmHWM"), odd.memory(b, "VmHWM")), "MiB-highest-of-two")
}
