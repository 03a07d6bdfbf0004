package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/internal/symfony/lint"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/terminal"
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
		"one two three four five\n\nsix":     "one two three\nfour five\n\nsix",
		"  a  one two three four\n  b  five": "  a  one two\n     three four\n  b  five",
		"a-word-that-is-too-long and more":   "a-word-that-is-too-long\nand more",
	} {
		must.Equal(t, wrap(text, 15), want)
	}
}

func TestWrap_IndentsLastColumnOfTable(t *testing.T) {
	must.Equal(t, wrap("a  b  c  one two three four", 22), "a  b  c  one two three\n         four")
}

func TestWrap_KeepsWideTableThatFits(t *testing.T) {
	const table = "QUEUE   TABLE                      MESSAGES  OLDEST MESSAGE\n" +
		"failed  public.messenger_messages  1         40d ago\n"
	must.Equal(t, wrap(table, 80), table)
}

func TestWrap_UnalignsWideColumn(t *testing.T) {
	must.Equal(t, wrap("  --a-long-flag      one two three four", 24), "  --a-long-flag  one two\n        three four")
}

func TestWrap_IndentsBelowBullet(t *testing.T) {
	must.Equal(t, wrap("  - one two three four", 18), "  - one two three\n    four")
}

func TestReports_FitEightyColumns(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	inboxes := must.Get(readManifests([]string{shopSample})).Or(t)
	checks := checkAll(t.Context(), inboxes, nil)
	long := strings.Repeat("word ", 30)
	out := terminal.Output(t, func(screen io.Writer) {
		must.Succeed(t, printCheckTable(newStream(screen), checks))
		must.Succeed(t, printDrill(screen, drill.Report{Message: long, Checks: []drill.Check{{Expected: long, Happened: long}}}))
		must.Succeed(t, printAudit(screen, audit.Report{AtRisk: true, WithRecord: 1}, long))
		must.Succeed(t, printWindows(screen, outputText, inboxes))
		must.Succeed(t, printLintReport(screen, lint.Report{Unconfirmed: []string{long}}, outputText, false))
	})
	must.Contain(t, out, "Succeeded\n  spec.retention.applicationPeriod is 365d", "\n  expected: word", "\n  happened: word")
	must.Contain(t, out, "TRANSPORT AND TERM", "\n  handler time, twice    ")
	mustFit(t, out)
}
