package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// reasonPattern captures the reasons and results in Go source. A reason is one capitalized word. It is in a
// constant, field or assignment, such as reasonHeld = "Held" or Reason: "Held", or follows an event's type.
const reasonPattern = `(?:(?i:reason|result)\w*(?: +\w+)? *(?::=|=|:) +|EventType\w+,\s+)"([A-Z]\w+)"`

// A user can meet a reason in a condition, an event, a Job's log or the output of the CLI, so this test
// searches all product code, not a list of files. The drill is left out, because it explains its own results.
func TestRunbook_ExplainsEveryReason(t *testing.T) {
	t.Parallel()
	explained := explainedIn(t, runbook)
	sources := slices.Concat(files(t, "api", ".go"), files(t, "controllers", ".go"), files(t, "internal", ".go"))
	sources = slices.DeleteFunc(sources, func(path string) bool {
		return strings.HasSuffix(path, "_test.go") || strings.Contains(path, "internal/inbox/drill/")
	})
	for _, reason := range search(t, reasonPattern, sources...) {
		if !explained[reason.text] {
			t.Errorf("%s has the reason %s: give it a heading or a table row in the runbook", reason.file, reason.text)
		}
	}
}

// explainedIn returns the words that have their own entry on a page, or are code in a table's first column.
// A mention in a sentence is no explanation.
func explainedIn(t *testing.T, page string) map[string]bool {
	t.Helper()
	explained := map[string]bool{}
	for _, entry := range search(t, `(?m)^### (\w+)$`, page) {
		explained[entry.text] = true
	}
	code := regexp.MustCompile("`(\\w+)`")
	for _, firstCell := range search(t, `(?m)^\| ([^|]+) \|`, page) {
		for _, groups := range code.FindAllStringSubmatch(firstCell.text, -1) {
			explained[groups[1]] = true
		}
	}
	return explained
}
