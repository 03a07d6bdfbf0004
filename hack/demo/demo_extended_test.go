//go:build integration && extended

package main

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// Each step of the demo checks its own result. The tutorial's test runs the demo in a cluster.
func TestDemo_RunsWithCLI(t *testing.T) {
	d := &demo{out: t.Output(), binary: filepath.Join(t.TempDir(), "inbox")}
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-o", d.binary, "../../cmd/inbox").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	must.Succeed(t, d.runWithCLI(t.Context()))
	must.Equal(t, d.result, result{shipmentsAlone: 2, shipmentsWithOperator: 1, renewed: 1}, "result")
}
