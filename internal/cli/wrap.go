package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"text/tabwriter"

	"golang.org/x/term"
)

// terminalWidth returns 0 unless out is a terminal. Files and pipes keep one line per fact, for grep.
func terminalWidth(out io.Writer) int {
	if file, isFile := out.(*os.File); isFile {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil { // #nosec G115 -- descriptors are small
			return width
		}
	}
	return 0
}

// margin matches a line's indentation and, in an indented list with two columns, the first column.
var margin = regexp.MustCompile(`^( +(\S+( \S+){0,2}  +)?)?`)

// wrap breaks lines between words, and ends each broken line with suffix. A width of 0 changes nothing.
func wrap(text string, width int, suffix string) string {
	if width == 0 {
		return text
	}
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		indent := len(margin.FindString(line))
		if indent > width/2 { // The second column would be too narrow for its words.
			line, indent = unalign(line, indent)
		}
		for len(line) > width {
			end := strings.LastIndexByte(line[:max(width-len(suffix)+1, 0)], ' ')
			if end <= indent { // The word is longer than the line, so break after it.
				if end = indent + strings.IndexByte(line[indent:], ' '); end <= indent {
					break
				}
			}
			lines = append(lines, strings.TrimRight(line[:end], " ")+suffix)
			line = strings.Repeat(" ", indent) + strings.TrimLeft(line[end:], " ")
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// unalign moves the text at column next to the first column. It returns the new line, and the
// indentation of its continuation lines.
func unalign(line string, column int) (unaligned string, indent int) {
	const hangingIndent = 8
	first := strings.TrimRight(line[:column], " ")
	return first + "  " + line[column:], min(column, hangingIndent)
}

// unwrap joins the lines of each paragraph, and of each entry in a list with two columns.
func unwrap(text string) string {
	indentation := func(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }
	var lines []string
	previous := ""
	for line := range strings.SplitSeq(text, "\n") {
		previousIndent := indentation(previous)
		indent := indentation(line)
		bothHaveText := previous != "" && line != ""
		continuesParagraph := previousIndent == 0 && indent == 0
		continuesEntry := previousIndent > 0 && indent > previousIndent
		if bothHaveText && (continuesParagraph || continuesEntry) {
			lines[len(lines)-1] += " " + line[indent:]
			continue
		}
		lines = append(lines, line)
		previous = line
	}
	return strings.Join(lines, "\n")
}

// formatTable aligns rows, of which the first is the header. If width is not 0, the columns after the
// first three move below their row, because sentences do not fit next to them.
func formatTable(rows [][]string, width int) string {
	const short = 3
	var aligned, text strings.Builder
	table := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		if width > 0 {
			row = row[:short]
		}
		_, _ = fmt.Fprintln(table, strings.Join(row, "\t")) // A write to a builder cannot fail.
	}
	_ = table.Flush()
	for i, line := range strings.Split(aligned.String(), "\n")[:len(rows)] {
		text.WriteString(line + "\n")
		for column := short; width > 0 && i > 0 && column < len(rows[i]); column++ {
			label := ""
			if len(rows[0]) > short+1 {
				label = strings.ToLower(rows[0][column]) + ": "
			}
			text.WriteString("  " + label + rows[i][column] + "\n")
		}
	}
	return text.String()
}
