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

// operator is a manager that runs as config/manager has it, but for its memory limit: what it
// takes is to be measured.
type operator struct {
	process          *process.Process
	metrics, profile string
}

func start(b *testing.B, binary, kubeconfig string, arguments ...string) *operator {
	b.Helper()
	ports := must.Get(process.FreePorts(b.Context(), "127.0.0.1", 2)).Or(b)
	o := &operator{metrics: fmt.Sprintf("127.0.0.1:%d", ports[0]), profile: fmt.Sprintf("127.0.0.1:%d", ports[1])}
	command := exec.CommandContext(context.Background(), binary, append([]string{
		"manager", "--job-image=localhost/inbox:1", "--metrics-secure=false", "--health-probe-bind-address=0", "--metrics-bind-address=" + o.metrics, "--pprof-bind-address=" + o.profile,
	}, arguments...)...) // #nosec G204 -- our own program
	command.Dir = b.TempDir()
	command.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "GOGC=50", "POD_NAMESPACE=default") // where the Lease of the shards is
	o.process = must.Get(process.Start(command, "manager")).Or(b)
	b.Cleanup(func() { o.stop(b) })
	must.Succeed(b, o.process.AwaitReady(b.Context(), func(ctx context.Context) error { return process.Listens(ctx, o.metrics) }))
	return o
}

func (o *operator) stop(b *testing.B) {
	b.Helper()
	must.Succeed(b, o.process.Stop())
}

// ticks of the kernel's clock, in which it counts the time of processes.
const ticks = 100

// cpu is the time that the process has worked.
func (o *operator) cpu(b *testing.B) time.Duration {
	b.Helper()
	stat := string(must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/stat", o.process.PID()))).Or(b))
	fields := strings.Fields(stat[strings.LastIndex(stat, ")")+2:])
	user, system := must.Get(strconv.Atoi(fields[11])).Or(b), must.Get(strconv.Atoi(fields[12])).Or(b)
	return time.Duration(user+system) * time.Second / ticks
}

// busy is how much of a core the process uses in the next while, in percent.
func (o *operator) busy(b *testing.B, during time.Duration) float64 {
	b.Helper()
	before := o.cpu(b)
	time.Sleep(during)
	return 100 * (o.cpu(b) - before).Seconds() / during.Seconds()
}

// memory is a line of the process's status, VmRSS or VmHWM, in MiB.
func (o *operator) memory(b *testing.B, line string) float64 {
	b.Helper()
	_, after, found := strings.Cut(string(must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/status", o.process.PID()))).Or(b)), line+":")
	if !found {
		b.Fatalf("the kernel tells no %s", line)
	}
	return float64(must.Get(strconv.Atoi(strings.Fields(after)[0])).Or(b)) / 1024
}

// series are the values of a metric by their labels, of those that have one of the given ones.
func (o *operator) series(b *testing.B, metric string, labels ...string) map[string]float64 {
	b.Helper()
	body := o.get(b, "http://"+o.metrics+"/metrics")
	defer func() { _ = body.Close() }()
	found := map[string]float64{}
	for lines := bufio.NewScanner(body); lines.Scan(); {
		of, value, _ := strings.Cut(lines.Text(), "} ")
		all, isMetric := strings.CutPrefix(of, metric+"{")
		if isMetric && slices.ContainsFunc(labels, func(label string) bool { return strings.Contains(all, label) }) {
			found[all] = must.Get(strconv.ParseFloat(value, 64)).Or(b)
		}
	}
	return found
}

// sum adds up the series of a metric that have one of the labels.
func (o *operator) sum(b *testing.B, metric string, labels ...string) (total float64) {
	b.Helper()
	for _, value := range o.series(b, metric, labels...) {
		total += value
	}
	return total
}

// ready are the resources that this manager looks after and found Ready.
func (o *operator) ready(b *testing.B) []string {
	b.Helper()
	found := o.series(b, "messaginginbox_condition_status", `condition="Ready"`)
	maps.DeleteFunc(found, func(_ string, value float64) bool { return value != 1 })
	return slices.Collect(maps.Keys(found))
}

// writes are the requests that change something; without leader election there are no others.
func (o *operator) writes(b *testing.B) float64 {
	b.Helper()
	return o.sum(b, "rest_client_requests_total", `method="POST"`, `method="PATCH"`, `method="PUT"`, `method="DELETE"`)
}

func (o *operator) requests(b *testing.B) float64 {
	b.Helper()
	return o.sum(b, "rest_client_requests_total", "method=")
}

// keepProfile writes a profile into the folder SCALE_PROFILES, for go tool pprof.
func (o *operator) keepProfile(b *testing.B, name, query string) {
	b.Helper()
	folder := os.Getenv("SCALE_PROFILES")
	if folder == "" {
		return
	}
	body := o.get(b, "http://"+o.profile+"/debug/pprof/"+query)
	defer func() { _ = body.Close() }()
	must.Succeed(b, os.WriteFile(filepath.Join(folder, name), must.Get(io.ReadAll(body)).Or(b), 0o600))
}

func (o *operator) get(b *testing.B, url string) io.ReadCloser {
	b.Helper()
	request := must.Get(http.NewRequestWithContext(b.Context(), http.MethodGet, url, nil)).Or(b)
	response, err := http.DefaultClient.Do(request)
	must.Succeed(b, err)
	if response.StatusCode != http.StatusOK {
		b.Fatalf("%s: %s", url, response.Status)
	}
	return response.Body
}
