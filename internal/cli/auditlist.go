package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/messaginginbox/operator/internal/inbox/audit"
)

// alignedLines is the number of lines that are buffered to align their columns.
const alignedLines = 1000

// notHandledCaveat follows a table that has the verdict not-handled.
const notHandledCaveat = "not-handled cannot know of a time with the inbox switched off, undeclared batch handlers, " +
	"a restored queue, rows moved back from a copy of a queue table, " +
	"a week's backlog in an unscanned queue, or an unnoticed loss of records."

// listPrinter formats failed messages as a table or a JSON array. It keeps the text in memory until
// the scan has ended, because a slow reader such as a pager would keep the queue table locked.
type listPrinter struct {
	table    *tabwriter.Writer
	out      *bytes.Buffer
	asJSON   bool
	verdicts []string // if empty, all verdicts are printed
	printed  int
	caveat   bool // whether notHandledCaveat applies
}

func newListPrinter(format string, verdicts []string) *listPrinter {
	out := &bytes.Buffer{}
	return &listPrinter{
		table: tabwriter.NewWriter(out, 0, 0, 2, ' ', 0), out: out, asJSON: format == outputJSON, verdicts: verdicts,
	}
}

func (p *listPrinter) print(e audit.Entry, now time.Time) error {
	if len(p.verdicts) > 0 && !slices.Contains(p.verdicts, string(e.Verdict)) {
		return nil
	}
	p.printed++
	if p.asJSON {
		return p.printElement(e)
	}
	if p.printed == 1 {
		_, _ = fmt.Fprintln(p.table, "ROW\tQUEUE\tCLASS\tAGE\tMESSAGE ID\tVERDICT") // Flush reports write errors.
	}
	p.caveat = p.caveat || e.Verdict == audit.NotHandled
	queue := e.Queue
	if !strings.HasSuffix(e.Source, ".messenger_messages") { // Row ids are unique only within a source.
		queue += " (" + e.Source + ")"
	}
	age := "-"
	if !e.Queued.IsZero() {
		age = duration.HumanDuration(max(now.Sub(e.Queued), 0))
	}
	_, _ = fmt.Fprintf(p.table, "%s\t%s\t%s\t%s\t%s\t%s\n",
		e.Row, queue, cmp.Or(e.Class, "-"), age, cmp.Or(e.MessageID, "-"), verdictText(e.Finding))
	if p.printed%alignedLines == 0 {
		return p.table.Flush()
	}
	return nil
}

func (p *listPrinter) printElement(e audit.Entry) error {
	encoded, err := json.Marshal(e)
	if err != nil {
		return err
	}
	separator := ","
	if p.printed == 1 {
		separator = "["
	}
	_, err = fmt.Fprintf(p.out, "%s\n%s", separator, encoded)
	return err
}

// finish writes the list to out.
func (p *listPrinter) finish(out io.Writer) error {
	switch {
	case p.asJSON && p.printed == 0:
		return printLine(out, "[]")
	case p.asJSON:
		p.out.WriteString("\n]\n")
	case p.printed == 0:
		return printLine(out, "No messages to list.")
	}
	_ = p.table.Flush() // A write to a buffer cannot fail.
	if p.caveat {
		p.out.WriteString("\n" + notHandledCaveat + "\n")
	}
	_, err := p.out.WriteTo(out)
	return err
}

func verdictText(f audit.Finding) string {
	switch {
	case f.Verdict == audit.Handled:
		return "handled: do not retry"
	case f.Reason != "":
		return string(f.Verdict) + ": " + f.Reason
	}
	return string(f.Verdict)
}
