// Package program builds the operator's program as the image has it, for benchmarks of what a user runs.
package program

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Build returns the path of the program. INBOX_BINARY names another one, to compare with.
func Build(t testing.TB) string {
	t.Helper()
	if declared := os.Getenv("INBOX_BINARY"); declared != "" {
		return declared
	}
	binary := filepath.Join(t.TempDir(), "inbox")
	command := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "github.com/messaginginbox/operator")
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return binary
}
