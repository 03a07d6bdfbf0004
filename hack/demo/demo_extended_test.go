//go:build integration && extended

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

var (
	// readmeList matches the README's output of "inbox audit --list", which it attributes to the demo.
	readmeList = regexp.MustCompile("(?s)```text\n(Queue .*?)\\.\\.\\.\n```")
	messageID  = regexp.MustCompile(`[0-9a-f]{8}(\.\.\.|[0-9a-f-]{24,28})`)
)

// Each step of the demo checks its own result. The tutorial's test runs the demo in a cluster.
func TestDemo_RunsWithCLI(t *testing.T) {
	var printed strings.Builder
	d := &demo{out: io.MultiWriter(t.Output(), &printed), binary: filepath.Join(t.TempDir(), "inbox")}
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-o", d.binary, "../../cmd/inbox").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	must.Succeed(t, d.runWithCLI(t.Context()))
	must.Equal(t, d.result, result{shipmentsAlone: 2, shipmentsWithOperator: 1, renewed: 1}, "result")

	readme := must.Get(os.ReadFile("../../README.md")).Or(t)
	for line := range strings.Lines(string(readmeList.FindSubmatch(readme)[1])) {
		must.Contain(t, withoutIDs(printed.String()), withoutIDs(line))
	}
}

// withoutIDs removes the message ids, which are random, and the alignment that depends on their length.
func withoutIDs(text string) string {
	return strings.Join(strings.Fields(messageID.ReplaceAllString(text, "")), " ")
}
