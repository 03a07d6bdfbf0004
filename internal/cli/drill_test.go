package cli

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/must"
)

// A report quotes the names of triggers and rules, which the table's owner chooses.
func TestPrintDrill_RemovesTerminalEscapes(t *testing.T) {
	const happened = "the table has trigger \"\x1b[2Jaudit\""
	var out strings.Builder
	must.Succeed(t, printDrill(&out, drill.Report{
		Result: drill.ResultBroken, Message: happened, Checks: []drill.Check{{Happened: happened}},
	}))
	must.Equal(t, strings.Count(out.String(), "audit"), 2, "mentions of the trigger")
	must.Equal(t, strings.Contains(out.String(), "\x1b"), false, "the output has an escape")
}
