//go:build bench

package scale

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const (
	// settleTime lets the manager finish writing events after all resources are Ready.
	settleTime = 15 * time.Second
	// idleTime is how long API writes are counted while nothing changes.
	idleTime = 30 * time.Second
	// scrapeInterval is long because a scrape of thousands of resources costs the manager CPU time.
	scrapeInterval = 5 * time.Second
	// stallTimeout ends a benchmark in which no further resource becomes Ready.
	stallTimeout = 3 * time.Minute
)

// BenchmarkResources measures a manager's first start, its idle writes and a restart, and then
// divides the same resources between two label shards.
func BenchmarkResources(b *testing.B) {
	for size := range strings.SplitSeq(cmp.Or(os.Getenv("SCALE_SIZES"), "5000"), ",") {
		b.Run(size, func(b *testing.B) { measure(b, must.Get(strconv.Atoi(size)).Or(b)) })
	}
}

func measure(b *testing.B, size int) {
	kube, kubeconfig, etcd := startCluster(b)
	f := fleet{kube: kube, server: startPostgres(b), store: etcd, size: size}
	f.create(b)
	binary := buildOperator(b)
	for b.Loop() {
		started := time.Now()
		m := startManager(b, binary, kubeconfig)
		f.awaitReady(b, m)
		report(b, time.Since(started).Seconds(), "s-to-all-Ready")
		report(b, m.cpu(b).Seconds(), "CPU-s-to-all-Ready")
		report(b, m.requests(b), "API-requests-to-all-Ready")
		report(b, m.memory(b, "VmHWM"), "MiB-peak")
		report(b, f.connections(b), "connections")
		m.saveHeapProfile(b, fmt.Sprintf("heap-of-%d-started", size))
		f.measureIdle(b, m)
		m.stop(b)
		f.measureRestart(b, binary, kubeconfig)
		f.measureShards(b, binary, kubeconfig)
	}
}

// startCluster starts an API server and returns a client, the path of a kubeconfig and the server's etcd.
func startCluster(b *testing.B) (kube client.Client, kubeconfig string, etcd store) {
	b.Helper()
	log.SetLogger(logr.Discard())
	environment, config, err := apiserver.Start()
	must.Succeed(b, err)
	must.Cleanup(b, environment.Stop)
	kubeconfig = filepath.Join(b.TempDir(), "kubeconfig")
	must.Succeed(b, os.WriteFile(kubeconfig, environment.KubeConfig, 0o600))
	kube = must.Get(apiserver.Client(config, clientgoscheme.AddToScheme, v1alpha1.AddToScheme)).Or(b)
	return kube, kubeconfig, store(environment.ControlPlane.Etcd.URL.String())
}

// startPostgres starts a server with enough connections for several managers.
func startPostgres(b *testing.B) *pgtest.Server {
	b.Helper()
	return pgtest.Run(b, pgtest.Options{Settings: map[string]string{"max_connections": "2000", "autovacuum": "off"}})
}

func (f fleet) measureIdle(b *testing.B, m *manager) {
	b.Helper()
	time.Sleep(settleTime)
	writes := m.writes(b)
	time.Sleep(idleTime)
	report(b, m.writes(b)-writes, "API-writes-idle")
	report(b, f.connections(b), "connections-idle")
	report(b, m.memory(b, "VmRSS"), "MiB-idle")
	m.saveHeapProfile(b, fmt.Sprintf("heap-of-%d-idle", f.size))
}

// measureRestart measures a new manager that finds all resources already Ready.
func (f fleet) measureRestart(b *testing.B, binary, kubeconfig string) {
	b.Helper()
	m := startManager(b, binary, kubeconfig)
	started := time.Now()
	f.awaitReady(b, m)
	report(b, time.Since(started).Seconds(), "s-to-all-Ready-after-restart")
	report(b, m.writes(b), "API-writes-after-restart")
	m.stop(b)
}

// awaitReady waits until the managers' metrics report at least f.size resources as Ready,
// and returns their label sets, sorted.
func (f fleet) awaitReady(b *testing.B, managers ...*manager) []string {
	b.Helper()
	count := 0
	for progressed := time.Now(); time.Since(progressed) < stallTimeout; time.Sleep(scrapeInterval) {
		var ready []string
		for _, m := range managers {
			ready = append(ready, m.withCondition(b, v1alpha1.ConditionReady)...)
		}
		if len(ready) >= f.size {
			slices.Sort(ready)
			return ready
		}
		if len(ready) > count {
			count, progressed = len(ready), time.Now()
		}
	}
	var first v1alpha1.MessagingInbox
	must.Succeed(b, f.kube.Get(b.Context(), client.ObjectKey{Namespace: namespaceOf(0), Name: nameOf(0)}, &first))
	b.Fatalf("only %d of %d resources are Ready\n%s: %v\nmanager log:\n%s", count, f.size, first.Name,
		meta.FindStatusCondition(first.Status.Conditions, v1alpha1.ConditionReady), managers[0].process.Output())
	return nil
}

// report records a metric. It also logs the value, which would be lost if a later phase failed.
func report(b *testing.B, value float64, unit string) {
	b.Helper()
	b.Logf("%.1f %s", value, unit)
	b.ReportMetric(value, unit)
}

// connections returns the number of the operator's sessions in pg_stat_activity.
func (f fleet) connections(b *testing.B) float64 {
	b.Helper()
	return pgtest.ValueAt[float64](b, f.server.URL("postgres"),
		`SELECT count(*) FROM pg_stat_activity WHERE application_name = 'messaging-inbox'`)
}
