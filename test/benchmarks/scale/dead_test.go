//go:build bench

package scale

import (
	"context"
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

const (
	// Number of dead databases of each kind.
	unresponsive, refusing, slow = 1000, 1000, 10
	deadResources                = unresponsive + refusing + slow
	// Each round creates and updates one resource. The rounds span the manager's first minute.
	rounds, betweenRounds = 12, 5 * time.Second

	deadNamespace, liveNamespace = "dead", "live"
)

// BenchmarkDeadDatabases measures the latency of healthy resources while thousands of other
// resources point to servers that never respond, refuse connections or send one byte per second.
func BenchmarkDeadDatabases(b *testing.B) {
	for _, servers := range []int{200, deadResources} {
		b.Run(fmt.Sprintf("servers=%d", servers), func(b *testing.B) { measureBesideDead(b, servers) })
	}
}

func measureBesideDead(b *testing.B, servers int) {
	kube, kubeconfig, _ := startCluster(b)
	server := startPostgres(b)
	for _, name := range []string{deadNamespace, liveNamespace} {
		must.Succeed(b, kube.Create(b.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}))
	}
	createDeadResources(b, kube, servers)
	existingURL := createDatabase(b, server, "existing")
	existing := must.Get(createInbox(b.Context(), kube, liveNamespace, "existing", existingURL)).Or(b)
	binary := buildOperator(b)
	for b.Loop() {
		started := time.Now()
		m := startManager(b, binary, kubeconfig)
		awaitReady(b, kube, existing)
		report(b, time.Since(started).Seconds(), "s-from-start-to-Ready")
		report(b, awaitJob(b, kube, existing).Sub(started).Seconds(), "s-from-start-to-Job")
		var longestNew, longestChanged time.Duration
		for round := range rounds {
			name := fmt.Sprintf("new-%d", round)
			url := createDatabase(b, server, name)
			created := time.Now()
			inbox := must.Get(createInbox(b.Context(), kube, liveNamespace, name, url)).Or(b)
			awaitReady(b, kube, inbox)
			longestNew = max(longestNew, time.Since(created))
			changed, before := time.Now(), inbox.DeepCopy()
			inbox.Spec.Retention.Period.Duration.Duration += time.Hour
			must.Succeed(b, kube.Patch(b.Context(), inbox, client.MergeFrom(before)))
			awaitReady(b, kube, inbox)
			longestChanged = max(longestChanged, time.Since(changed))
			time.Sleep(betweenRounds)
		}
		report(b, longestNew.Seconds(), "s-new-to-Ready-max")
		report(b, longestChanged.Seconds(), "s-changed-to-Ready-max")
		report(b, m.memory(b, "VmHWM"), "MiB-peak")
		m.stop(b)
	}
}

// createDeadResources creates resources that share the given number of dead servers. Each server
// has its own loopback address, and each resource its own database.
func createDeadResources(b *testing.B, kube client.Client, servers int) {
	b.Helper()
	addresses := make([]string, servers)
	for n := range addresses {
		addresses[n] = startDeadServer(b, n, n*deadResources/servers)
	}
	forEach(b, deadResources, func(ctx context.Context, n int) error {
		name := fmt.Sprintf("dead-%d", n)
		url := fmt.Sprintf("postgresql://inbox:secret@%s/%s?sslmode=disable", addresses[n%servers], name)
		_, err := createInbox(ctx, kube, deadNamespace, name, url)
		return err
	})
}

// startDeadServer returns the address of the nth dead server. Its rank among all dead resources
// selects how it fails.
func startDeadServer(b *testing.B, n, rank int) string {
	b.Helper()
	host := fmt.Sprintf("127.1.%d.%d", n/250, 1+n%250)
	var behave hostile.Behavior
	switch {
	case rank < unresponsive:
		behave = hostile.Unresponsive
	case rank < unresponsive+slow:
		behave = hostile.Postgres()["query: slow response"]
	default:
		return host + ":1" // refuses connections
	}
	running := must.Get(hostile.Start(b.Context(), host, behave)).Or(b)
	must.Cleanup(b, running.Stop)
	return running.Address()
}

// createDatabase creates a database and returns its URL.
func createDatabase(b *testing.B, server *pgtest.Server, name string) string {
	b.Helper()
	must.Succeed(b, server.CreateDatabase(b.Context(), name))
	return server.URL(name)
}

// awaitReady waits until the resource's current generation is Ready, and refreshes inbox.
func awaitReady(b *testing.B, kube client.Client, inbox *v1alpha1.MessagingInbox) {
	b.Helper()
	wait.Until(b, inbox.Name+" is Ready", func() bool {
		must.Succeed(b, kube.Get(b.Context(), client.ObjectKeyFromObject(inbox), inbox))
		ready := meta.FindStatusCondition(inbox.Status.Conditions, v1alpha1.ConditionReady)
		return ready != nil && ready.Status == metav1.ConditionTrue && ready.ObservedGeneration == inbox.Generation
	})
}

// awaitJob waits for the resource's first Job, which is due immediately to renew records, and
// returns the time at which it was seen. The resource must be alone in its namespace.
func awaitJob(b *testing.B, kube client.Client, inbox *v1alpha1.MessagingInbox) time.Time {
	b.Helper()
	var jobs batchv1.JobList
	wait.Until(b, inbox.Name+" has a Job", func() bool {
		must.Succeed(b, kube.List(b.Context(), &jobs, client.InNamespace(inbox.Namespace)))
		return len(jobs.Items) > 0
	})
	return time.Now()
}
