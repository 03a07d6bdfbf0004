//go:build bench

package scale

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/process"
)

// jobImage is never pulled, because there is no kubelet.
const jobImage = "localhost/inbox:1"

// buildOperator returns the path of the operator binary, building it unless INBOX_BINARY is set.
func buildOperator(b *testing.B) string {
	b.Helper()
	if binary := os.Getenv("INBOX_BINARY"); binary != "" {
		return binary
	}
	binary := filepath.Join(b.TempDir(), "inbox")
	command := exec.CommandContext(b.Context(), "go", "build", "-o", binary, "github.com/messaginginbox/operator")
	if output, err := command.CombinedOutput(); err != nil {
		b.Fatalf("build the operator: %v\n%s", err, output)
	}
	return binary
}

// manager is a running manager process. It has the GOGC of config/manager but no memory limit, so
// that its unconstrained memory use can be measured.
type manager struct {
	process          *process.Process
	metrics, profile string
}

func startManager(b *testing.B, binary, kubeconfig string, arguments ...string) *manager {
	b.Helper()
	ports := must.Get(process.FreePorts(b.Context(), "127.0.0.1", 2)).Or(b)
	m := &manager{metrics: fmt.Sprintf("127.0.0.1:%d", ports[0]), profile: fmt.Sprintf("127.0.0.1:%d", ports[1])}
	command := exec.CommandContext(context.Background(), binary, append([]string{
		"manager", "--job-image=" + jobImage, "--metrics-secure=false", "--health-probe-bind-address=0",
		"--metrics-bind-address=" + m.metrics, "--pprof-bind-address=" + m.profile,
	}, arguments...)...) // #nosec G204 -- the operator binary
	command.Dir = b.TempDir()
	command.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "GOGC=50", "POD_NAMESPACE=default") // for leader election
	m.process = must.Get(process.Start(command, "manager")).Or(b)
	b.Cleanup(func() { m.stop(b) })
	must.Succeed(b, m.process.AwaitReady(b.Context(), func(ctx context.Context) error { return process.Listens(ctx, m.metrics) }))
	return m
}

func (m *manager) stop(b *testing.B) {
	b.Helper()
	must.Succeed(b, m.process.Stop())
}

// ticksPerSecond is USER_HZ, the unit of CPU times in /proc.
const ticksPerSecond = 100

// cpu returns the user and system CPU time that the process has used.
func (m *manager) cpu(b *testing.B) time.Duration {
	b.Helper()
	stat := string(must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/stat", m.process.PID()))).Or(b))
	fields := strings.Fields(stat[strings.LastIndex(stat, ")")+2:])
	user, system := must.Get(strconv.Atoi(fields[11])).Or(b), must.Get(strconv.Atoi(fields[12])).Or(b)
	return time.Duration(user+system) * time.Second / ticksPerSecond
}

// memory returns a field of /proc/<pid>/status, such as VmRSS or VmHWM, in MiB.
func (m *manager) memory(b *testing.B, field string) float64 {
	b.Helper()
	_, after, found := strings.Cut(string(must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/status", m.process.PID()))).Or(b)), field+":")
	if !found {
		b.Fatalf("the process status has no field %s", field)
	}
	return float64(must.Get(strconv.Atoi(strings.Fields(after)[0])).Or(b)) / 1024
}

// series returns the values of a metric, keyed by label set, for series that match any of labels.
func (m *manager) series(b *testing.B, metric string, labels ...string) map[string]float64 {
	b.Helper()
	body := m.get(b, "http://"+m.metrics+"/metrics")
	defer func() { _ = body.Close() }()
	found := map[string]float64{}
	for lines := bufio.NewScanner(body); lines.Scan(); {
		series, value, _ := strings.Cut(lines.Text(), "} ")
		labelSet, isMetric := strings.CutPrefix(series, metric+"{")
		if isMetric && slices.ContainsFunc(labels, func(label string) bool { return strings.Contains(labelSet, label) }) {
			found[labelSet] = must.Get(strconv.ParseFloat(value, 64)).Or(b)
		}
	}
	return found
}

// sum adds up the series of a metric that match any of labels.
func (m *manager) sum(b *testing.B, metric string, labels ...string) (total float64) {
	b.Helper()
	for _, value := range m.series(b, metric, labels...) {
		total += value
	}
	return total
}

// withCondition returns the label sets of the resources whose condition this manager reports as True.
func (m *manager) withCondition(b *testing.B, condition string) []string {
	b.Helper()
	found := m.series(b, "messaginginbox_condition_status", "condition="+strconv.Quote(condition))
	maps.DeleteFunc(found, func(_ string, value float64) bool { return value != 1 })
	return slices.Collect(maps.Keys(found))
}

// writes returns the number of mutating API requests, including any for leader election.
func (m *manager) writes(b *testing.B) float64 {
	b.Helper()
	return m.sum(b, "rest_client_requests_total", `method="POST"`, `method="PATCH"`, `method="PUT"`, `method="DELETE"`)
}

func (m *manager) requests(b *testing.B) float64 {
	b.Helper()
	return m.sum(b, "rest_client_requests_total", "method=")
}

// saveHeapProfile writes a heap profile to the directory SCALE_PROFILES, if that is set.
func (m *manager) saveHeapProfile(b *testing.B, name string) {
	b.Helper()
	dir := os.Getenv("SCALE_PROFILES")
	if dir == "" {
		return
	}
	body := m.get(b, "http://"+m.profile+"/debug/pprof/heap")
	defer func() { _ = body.Close() }()
	must.Succeed(b, os.WriteFile(filepath.Join(dir, name), must.Get(io.ReadAll(body)).Or(b), 0o600))
}

func (m *manager) get(b *testing.B, url string) io.ReadCloser {
	b.Helper()
	request := must.Get(http.NewRequestWithContext(b.Context(), http.MethodGet, url, nil)).Or(b)
	response, err := http.DefaultClient.Do(request)
	must.Succeed(b, err)
	if response.StatusCode != http.StatusOK {
		b.Fatalf("%s: %s", url, response.Status)
	}
	return response.Body
}
