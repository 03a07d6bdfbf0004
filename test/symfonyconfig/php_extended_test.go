//go:build integration && extended

package symfonyconfig

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

// runPHP runs a script from testdata, which reads and writes one JSON value per line.
func runPHP[Result, Input any](t *testing.T, script string, inputs []Input) []Result {
	t.Helper()
	var stdin bytes.Buffer
	encoder := json.NewEncoder(&stdin)
	for _, input := range inputs {
		must.Succeed(t, encoder.Encode(input))
	}
	command := exec.CommandContext(t.Context(), "php", "-d", "display_errors=stderr", "testdata/"+script)
	command.Stdin = &stdin
	var stderr strings.Builder
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		t.Fatalf("running php (see hack/install-dependencies): %v\n%s", err, stderr.String())
	}
	var results []Result
	lines := bufio.NewScanner(bytes.NewReader(output))
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		var result Result
		if err := json.Unmarshal(lines.Bytes(), &result); err != nil {
			t.Fatalf("%s: %v", lines.Bytes(), err)
		}
		results = append(results, result)
	}
	if err := lines.Err(); err != nil || len(results) != len(inputs) {
		t.Fatalf("%d results for %d inputs: %v\n%s", len(results), len(inputs), err, stderr.String())
	}
	return results
}

// phpValue is a value that Symfony computed, or the reason why it refused the input.
type phpValue struct {
	Leaves  []leaf
	Refused *string
}

type leaf struct {
	Path []string
	Text string
}

// contradicts reports whether our value is known and differs from Symfony's. The loader may refuse
// input or call a value unknown, but it must never read another value than Symfony does.
func (l leaf) contradicts(root messenger.Value) bool {
	ours := root.Get(l.Path...)
	a, errA := strconv.ParseFloat(ours.Text(), 64)
	b, errB := strconv.ParseFloat(l.Text, 64)
	return !ours.IsUnknown() && ours.Text() != l.Text && (errA != nil || errB != nil || a != b)
}

func source(content string) messenger.Source {
	return messenger.Source{Name: "m.yaml", Content: []byte(content)}
}
