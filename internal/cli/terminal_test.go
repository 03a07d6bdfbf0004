package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/internal/symfony/lint"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/terminal"
)

func TestStream_ColorsOnlyItsOwnTerminal(t *testing.T) {
	terminal.AllowColors(t)
	var piped strings.Builder
	stderr := terminal.Output(t, func(screen io.Writer) {
		arguments := []string{"inbox", "check", "-f", "missing.yaml"}
		Invocation{Arguments: arguments, Stdout: &piped, Stderr: screen}.Run(t.Context())
	})
	must.Contain(t, stderr, "\x1b[31minbox:\x1b[0m ")

	stdout := terminal.Output(t, func(screen io.Writer) {
		Invocation{Arguments: []string{"inbox", "unknown"}, Stdout: screen, Stderr: &piped}.Run(t.Context())
	})
	must.Equal(t, stdout, "")
	must.Equal(t, strings.HasPrefix(piped.String(), "inbox: "), true, "the piped error is plain")
}

func TestStream_HonorsVariables(t *testing.T) {
	for name, value := range map[string]string{"NO_COLOR": "1", "TERM": "dumb"} {
		terminal.AllowColors(t)
		t.Setenv(name, value)
		must.Equal(t, terminal.Output(t, func(screen io.Writer) { printWarning(screen, "late") }), "Warning: late\n", name)
	}
}

func TestPrintWarning_RemovesEscapesAndWrapsByVisibleLength(t *testing.T) {
	terminal.AllowColors(t)
	fillsLine := strings.Repeat("x", terminal.Columns-len("Warning:  [32mDone "))
	got := terminal.Output(t, func(screen io.Writer) { printWarning(screen, "\x1b[32mDone %s next", fillsLine) })
	must.Equal(t, got, "\x1b[33mWarning:\x1b[0m  [32mDone "+fillsLine+"\nnext\n")
}

func TestStream_KeepsCommandsOnOneLine(t *testing.T) {
	narrow := stream{width: 20}
	for _, line := range []string{
		"run: kubectl create secret generic database --from-literal=url='<the URL>'",
		"  kubectl inbox status --context production -n shop orders",
		"  INBOX_DATABASE_URL='<the URL of the database>'",
	} {
		must.Equal(t, narrow.wrap(line), line)
	}
	for _, command := range []string{
		"kubectl annotate --overwrite -n shop messaginginbox/orders messaginginbox.dev/acknowledge=late-1",
		"inbox prune -f inbox.yaml --dry-run",
		"inbox migrate --dry-run",
		"--ignore inbox-without-transaction",
		"bin/console debug:config messenger --env=prod",
		"GRANT SELECT, DELETE ON public.messenger_inbox TO app;",
		"ALTER TABLE public.messenger_inbox SET LOGGED.",
		"inbox: {retention: 31536000}",
	} {
		must.Equal(t, narrow.wrap("Use "+command+" Then try again."), "Use\n"+command+"\nThen try again.")
	}
}

func TestPrintLintReport_ColorsOnlyLabels(t *testing.T) {
	terminal.AllowColors(t)
	report := lint.Report{Unconfirmed: []string{"\x1b[2J"}}
	for _, severity := range []lint.Severity{lint.Error, lint.Warning, lint.Note} {
		rule := &lint.Rule{ID: "a-b", Severity: severity, Summary: "c", Fix: "d"}
		report.Findings = append(report.Findings, lint.Finding{Rule: rule})
	}
	got := terminal.Output(t, func(screen io.Writer) {
		must.Equal(t, printLintReport(screen, report, outputText, false) != nil, true, "lint fails")
	})
	const rest = " c\n  \x1b[32mfix:\x1b[0m d\n\n"
	must.Contain(t, got, "\x1b[31merror[a-b]:\x1b[0m"+rest+"\x1b[33mwarning[a-b]:\x1b[0m"+rest+"note[a-b]:"+rest,
		"\nUnconfirmed:  [2J.", "\nerrors: 1, warnings: 1, notes: 1\n")
}

func TestListPrinter_FitsTerminalAndColorsOnlyVerdicts(t *testing.T) {
	terminal.AllowColors(t)
	printer := newListPrinter(outputText, nil)
	for _, class := range []string{"handled", "\x1b[32mhandled", `App\RecalculateSubscriptionInvoiceTotalsCommand`} {
		must.Succeed(t, printer.print(failedEntry("12345", class, audit.Finding{Verdict: audit.Handled}), time.Now()))
	}
	must.Succeed(t, printer.print(failedEntry("12346", "Order", audit.Finding{Verdict: audit.NoRecord}), time.Now()))
	got := terminal.Output(t, func(screen io.Writer) { must.Succeed(t, printer.finish(screen)) })
	mustFit(t, colorCode.ReplaceAllString(got, ""))
	uncolored := strings.ReplaceAll(got, "\x1b[31mhandled\x1b[0m", "")
	must.Equal(t, strings.Count(got, "\x1b[31mhandled"), 4, "verdicts in the rows and the legend")
	must.Equal(t, strings.Contains(uncolored, "\x1b"), false, "other text has an escape")
}
