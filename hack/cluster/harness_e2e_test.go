//go:build e2e

package main_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/hack/cluster/elevate"
)

// asRoot returns a command that runs as root, with sudo if necessary.
func asRoot(t *testing.T, arguments ...string) *exec.Cmd {
	if !elevate.Root() {
		arguments = append([]string{"sudo", "--"}, arguments...)
	}
	cmd := exec.Command(arguments[0], arguments[1:]...)
	cmd.Stderr = t.Output()
	return cmd
}

// cluster drives the built command against a state directory of its own.
type cluster struct {
	t       *testing.T
	command string
	dir     string
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t, command: filepath.Join(t.TempDir(), "cluster"), dir: filepath.Join(t.TempDir(), "state")}
	c.build(c.command, ".")
	return c
}

func (c *cluster) build(to, from string) {
	c.t.Helper()
	cmd := exec.Command("go", "build", "-o", to, from)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		c.t.Fatalf("build %s: %v\n%s", from, err, output)
	}
}

// try runs a command of the binary and returns both its outputs.
func (c *cluster) try(arguments ...string) (stdout, stderr string, err error) {
	cmd := exec.Command(c.command, append(arguments, "--dir", c.dir)...)
	var out, problems bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problems
	err = cmd.Run()
	return strings.TrimSpace(out.String()), strings.TrimSpace(problems.String()), err
}

func (c *cluster) run(arguments ...string) (stdout, stderr string) {
	c.t.Helper()
	stdout, stderr, err := c.try(arguments...)
	if err != nil {
		c.t.Fatalf("cluster %v: %v\n%s", arguments, err, stderr)
	}
	return stdout, stderr
}

func (c *cluster) up() {
	c.t.Helper()
	c.t.Cleanup(func() { c.run("down") })
	began := time.Now()
	stdout, _ := c.run("up")
	c.t.Logf("up took %s", time.Since(began).Round(100*time.Millisecond))
	if want := "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig"); stdout != want {
		c.t.Fatalf("up prints %q, want %q", stdout, want)
	}
}

func (c *cluster) tryKubectl(arguments ...string) (string, error) {
	binaries, _ := c.run("binaries")
	cmd := exec.Command(filepath.Join(binaries, "kubectl"),
		append([]string{"--kubeconfig", filepath.Join(c.dir, "kubeconfig")}, arguments...)...)
	output, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(output)), err
}

func (c *cluster) kubectl(arguments ...string) string {
	c.t.Helper()
	output, err := c.tryKubectl(arguments...)
	if err != nil {
		c.t.Fatalf("kubectl %v: %v\n%s", arguments, err, output)
	}
	return output
}

// processes returns the components' process ids by name, and the init process under "node".
func (c *cluster) processes() map[string]int {
	c.t.Helper()
	stdout, _ := c.run("status")
	found := map[string]int{}
	for line := range strings.Lines(stdout) {
		fields := strings.Fields(line)
		for i, field := range fields[:len(fields)-1] {
			if field != "process" {
				continue
			}
			pid, err := strconv.Atoi(fields[i+1])
			if err != nil {
				c.t.Fatalf("status line %q: %v", line, err)
			}
			found[fields[0]] = pid
		}
	}
	return found
}

// runWorkload starts a server behind a Service, and a Job that calls it, the API server and the host.
func (c *cluster) runWorkload() {
	c.t.Helper()
	binary := filepath.Join(c.t.TempDir(), "pod")
	c.build(binary, "./testdata/pod")
	c.run("image", "localhost/pod:test="+binary)
	gateway, _ := c.run("gateway")
	listener, err := net.Listen("tcp", net.JoinHostPort(gateway, "0"))
	if err != nil {
		c.t.Fatal(err)
	}
	greet := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello from the host") }
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(greet)}
	go func() { _ = server.Serve(listener) }()
	defer func() { _ = server.Close() }()

	c.kubectl("apply", "-f", "testdata/workload.yaml")
	c.kubectl("rollout", "status", "--namespace", "restricted", "--timeout", "2m", "deployment/server")
	job, err := os.ReadFile("testdata/job.yaml")
	if err != nil {
		c.t.Fatal(err)
	}
	file := filepath.Join(c.t.TempDir(), "job.yaml")
	job = bytes.ReplaceAll(job, []byte("MACHINE_URL"), fmt.Appendf(nil, "http://%s/", listener.Addr()))
	if err := os.WriteFile(file, job, 0o600); err != nil {
		c.t.Fatal(err)
	}
	c.kubectl("apply", "-f", file)
	c.kubectl("wait", "--namespace", "restricted", "--timeout", "2m", "--for", "condition=Complete", "job/report")
}

func (c *cluster) checkReport() {
	c.t.Helper()
	message := c.kubectl("get", "pods", "--namespace", "restricted", "--selector", "job-name=report",
		"--output", "jsonpath={.items[0].status.containerStatuses[0].state.terminated.message}")
	want := `{"api":"hello from the API","host":"hello from the host","rootIsReadOnly":true,"service":"hello from a pod","user":65532}`
	if message != want {
		c.t.Errorf("termination message\n  %s, want\n  %s", message, want)
	}
}

func (c *cluster) kill(pid int) {
	c.t.Helper()
	// A minimal system has kill only as a shell builtin.
	if err := asRoot(c.t, "sh", "-c", "kill -9 "+strconv.Itoa(pid)).Run(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) waitForExit(name string, pid int) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil || bytes.Contains(stat, []byte(") Z ")) {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%s (process %d) outlives the node", name, pid)
		}
	}
}
