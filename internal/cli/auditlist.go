package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/messaginginbox/operator/internal/inbox/audit"
)

const (
	// alignedLines is the number of lines that are buffered to align their columns.
	alignedLines = 1000
	// listWidth is the width of the list, unless the terminal is narrower. Only class names are shortened
	// to fit it, so an unusually long id can exceed it.
	listWidth = 100
	// minClassWidth is the width below which no class name is shortened, in a list of full width.
	minClassWidth = 20
	columnGap     = 2
)

func listWidthOf(s stream) int { return min(cmp.Or(s.width, listWidth), listWidth) }

const checkApplicationData = "Before you retry it, check in the application's data whether its work was done."

// listPrinter formats failed messages as tables or as JSON. It keeps them in memory until the
// scan has ended, because a slow reader such as a pager would keep the queue table locked.
type listPrinter struct {
	asJSON   bool
	verdicts []string // if empty, all verdicts are printed

	json bytes.Buffer
	// tables has the rows of each queue by heading. Row ids are unique only within a queue's source.
	tables map[string][]listRow
	// found has the verdicts that occur, and reasons the reasons for Unknown, in the order of their numbers.
	found   map[audit.Verdict]bool
	reasons []string
}

// listRow holds the cells of one message.
type listRow struct {
	row, age, class, id, label string
	verdict                    audit.Verdict // decides the color of label
}

func newListPrinter(format string, verdicts []string) *listPrinter {
	return &listPrinter{
		asJSON: format == outputJSON, verdicts: verdicts, tables: map[string][]listRow{}, found: map[audit.Verdict]bool{},
	}
}

func (p *listPrinter) print(e audit.Entry, now time.Time) error {
	if len(p.verdicts) > 0 && !slices.Contains(p.verdicts, string(e.Verdict)) {
		return nil
	}
	p.found[e.Verdict] = true
	if p.asJSON {
		return p.printElement(e)
	}
	row := listRow{row: e.Row, age: "-", class: cmp.Or(e.Class, "-"), id: cmp.Or(e.MessageID, "-"), verdict: e.Verdict}
	row.label = string(e.Verdict)
	if !e.Queued.IsZero() {
		row.age = duration.HumanDuration(max(now.Sub(e.Queued), 0))
	}
	if e.Verdict == audit.Unknown {
		if !slices.Contains(p.reasons, e.Reason) {
			p.reasons = append(p.reasons, e.Reason)
		}
		row.label = unknownLabel(slices.Index(p.reasons, e.Reason))
	}
	heading := e.Source + ":"
	if e.Queue != "" {
		heading = fmt.Sprintf("Queue %q in %s:", e.Queue, e.Source)
	}
	p.tables[heading] = append(p.tables[heading], row)
	return nil
}

// unknownLabel returns the verdict that refers to the reason with the given index.
func unknownLabel(index int) string { return fmt.Sprintf("%s (%d)", audit.Unknown, index+1) }

func (p *listPrinter) printElement(e audit.Entry) error {
	encoded, err := json.Marshal(e)
	if err != nil {
		return err
	}
	separator := ","
	if p.json.Len() == 0 {
		separator = `{"messages": [`
	}
	_, err = fmt.Fprintf(&p.json, "%s\n%s", separator, encoded)
	return err
}

// finish writes the list to out.
func (p *listPrinter) finish(out io.Writer) error {
	switch {
	case p.asJSON && len(p.found) == 0:
		_, err := fmt.Fprintln(out, `{"messages": []}`)
		return err
	case p.asJSON:
		p.json.WriteString("\n]}\n")
		_, err := p.json.WriteTo(out)
		return err
	case len(p.found) == 0:
		return printLine(out, "No messages to list.")
	}
	s := newStream(out)
	var text bytes.Buffer
	for _, heading := range slices.Sorted(maps.Keys(p.tables)) {
		text.WriteString(wrap(s.clean(heading), listWidthOf(s)) + "\n")
		writeListTable(&text, s, p.tables[heading])
		text.WriteString("\n")
	}
	text.WriteString(wrap(p.legend(s), listWidthOf(s)))
	_, err := text.WriteTo(out)
	return err
}

// writeListTable aligns the rows below a header. Class names get the width that the other columns leave.
func writeListTable(text *bytes.Buffer, s stream, messages []listRow) {
	rows := append([]listRow{{row: "ROW", age: "AGE", class: "CLASS", id: "MESSAGE ID", label: "VERDICT"}}, messages...)
	var widths [4]int
	for _, r := range rows {
		for i, cell := range []string{r.row, r.age, r.id, r.label} {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	classWidth := listWidthOf(s)
	for _, width := range widths {
		classWidth -= width + columnGap
	}
	classWidth = max(classWidth, minClassWidth*listWidthOf(s)/listWidth, len("..."))

	table := tabwriter.NewWriter(text, 0, 0, columnGap, ' ', 0) // A write to a buffer cannot fail.
	for i, r := range rows {
		class := shortenClass(r.class, classWidth)
		label := paintVerdict(s, r.verdict, r.label)
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", s.clean(r.row), r.age, s.clean(class), s.clean(r.id), label)
		if (i+1)%alignedLines == 0 {
			_ = table.Flush()
		}
	}
	_ = table.Flush()
}

// paintVerdict colors a verdict that speaks against a retry. NoRecord stays plain, because it is no assurance.
func paintVerdict(s stream, verdict audit.Verdict, label string) string {
	switch verdict {
	case audit.Handled:
		return s.Bad(label)
	case audit.Unknown, audit.NoID, audit.Unreadable:
		return s.Caution(label)
	default:
		return label
	}
}

// shortenClass drops the namespace of a class that is too long, and then the end of its name.
func shortenClass(class string, width int) string {
	if utf8.RuneCountInString(class) <= width {
		return class
	}
	name := []rune(class[strings.LastIndexByte(class, '\\')+1:])
	if len(name) <= width {
		return string(name)
	}
	return string(name[:width-len("...")]) + "..."
}

// legend explains the verdicts that occur in the list.
func (p *listPrinter) legend(s stream) string {
	text := "What the verdicts mean:\n"
	line := func(verdict audit.Verdict, label, meaning string) {
		if p.found[verdict] {
			padding := strings.Repeat(" ", max(len(unknownLabel(0))-len(label), 0))
			text += "  " + paintVerdict(s, verdict, label) + padding + "  " + s.clean(meaning) + "\n"
		}
	}
	explain := func(verdict audit.Verdict, meaning string) { line(verdict, string(verdict), meaning) }
	explain(audit.Handled, "The inbox has a record of the message. Its work is done, so it needs no retry.")
	explain(audit.NoRecord, "The inbox has no record of the message, so a retry runs the handlers. "+
		"The work may still have been done if the inbox was off or records were lost.")
	for i, reason := range p.reasons {
		line(audit.Unknown, unknownLabel(i), reason+" "+checkApplicationData)
	}
	explain(audit.NoID, "The message has no id, so the inbox cannot record it. "+checkApplicationData)
	explain(audit.Unreadable, "The id of the message cannot be read. Pruning can stay on hold until you retry or "+
		"remove the message. "+checkApplicationData)
	return text
}
