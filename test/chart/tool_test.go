//go:build (integration && extended) || e2e

package chart

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

const namespace = "messaging-inbox-system"

// tool runs a tool of hack/tool and returns its standard output. The error omits the arguments, so
// that tests match only the tool's own message.
func tool(t *testing.T, input, name string, arguments ...string) (string, error) {
	t.Helper()
	var stderr strings.Builder
	command := exec.CommandContext(t.Context(), "../../hack/tool", append([]string{name}, arguments...)...)
	command.Stdin, command.Stderr = strings.NewReader(input), &stderr
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", name, err, output, stderr.String())
	}
	return string(output), nil
}
