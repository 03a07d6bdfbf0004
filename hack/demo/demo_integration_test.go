//go:build integration

package main

import (
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// auditAge matches the age in a row of "inbox audit --list".
var auditAge = regexp.MustCompile(`(?m)^ +\d+ +(\d+[dh]\w*) +App`)

// Each step of the demo checks its own result. The tutorial's test runs the demo in a cluster.
func TestDemo_RunsWithCLI(t *testing.T) {
	var printed strings.Builder
	d := &demo{out: io.MultiWriter(t.Output(), &printed), binary: filepath.Join(t.TempDir(), "inbox")}
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-o", d.binary, "../../cmd/inbox").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	must.Succeed(t, d.runWithCLI(t.Context()))
	must.Equal(t, d.result, result{shipmentsAlone: 2, shipmentsWithOperator: 1, renewed: 1}, "result")

	var ages []string
	for _, row := range auditAge.FindAllStringSubmatch(printed.String(), -1) {
		ages = append(ages, row[1])
	}
	must.Equal(t, strings.Join(ages, " "), "8d 2d 90d", "ages in the audit's list, which the README shows")
}
