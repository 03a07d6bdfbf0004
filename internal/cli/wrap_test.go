package cli

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/must"
)

func mustFit(t *testing.T, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if len(line) > 80 {
			t.Errorf("a line has %d characters: %s", len(line), line)
		}
	}
}

func TestWrap_KeepsWordsAndColumns(t *testing.T) {
	for text, want := range map[string]string{
		"one two three four\nfive\n\nsix":          "one two three\nfour five\n\nsix",
		"  a  one two three\n     four\n  b  five": "  a  one two\n     three four\n  b  five",
		"a-word-that-is-too-long and more":         "a-word-that-is-too-long\nand more",
	} {
		must.Equal(t, wrap(unwrap(text), 15, ""), want)
	}
	must.Equal(t, wrap("  inbox audit --list", 15, ` \`), "  inbox audit \\\n  --list")
}

func TestWrap_UnalignsWideColumn(t *testing.T) {
	must.Equal(t, wrap("  --a-long-flag      one two three four", 24, ""), "  --a-long-flag  one two\n        three four")
}

func TestReports_FitEightyColumns(t *testing.T) {
	var out strings.Builder
	must.Succeed(t, printCheckTable(&out, checkAll(t.Context(), must.Get(readManifests([]string{shopSample})).Or(t), nil), 80))
	long := strings.Repeat("word ", 30)
	must.Succeed(t, printDrill(&out, drill.Report{Message: long, Checks: []drill.Check{{Expected: long, Happened: long}}}, 80))
	must.Contain(t, out.String(), "Succeeded\n  spec.retention.applicationPeriod is 168h", "\n  expected: word", "\n  happened: word")
	mustFit(t, out.String())
}
