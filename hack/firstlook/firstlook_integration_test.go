//go:build integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestTheFirstLookShowsWhatTheOperatorDecides(t *testing.T) {
	programs := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(programs, "inbox"), "./cmd/inbox")
	build.Dir = "../.."
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	t.Setenv("PATH", programs+":"+os.Getenv("PATH"))
	t.Chdir("../..")
	var shown strings.Builder
	must.Succeed(t, run(t.Context(), &shown))
	must.Say(t, shown.String(),
		"RetentionSafe: True (CoversWindow)", "The table is up to date.", "Records renewed: 1",
		"would delete 999", "Refused (Unbounded)", "exit code 4")
}
