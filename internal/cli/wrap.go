package cli

import (
	"fmt"
	"regexp"
	"strings"
	"text/tabwriter"
)

// margin matches a line's indentation and bullet or, in a list with two columns, the first column. Such a list is
// indented, or has labels that end with a colon. In a wider table, it matches the first three columns.
var margin = regexp.MustCompile(`^( +- | +(\S+( \S+){0,2}  +)?|[A-Z][a-z]+( [a-z]+)?:  +|(\S+  +){3})?`)

// colorCode matches an escape sequence that sets a color.
var colorCode = regexp.MustCompile(`\x1b\[\d+m`)

// visibleLength is the length of text without its colors.
func visibleLength(text string) int { return len(colorCode.ReplaceAllString(text, "")) }

// indexOfColumn returns the index of the byte that a terminal shows in the given column.
func indexOfColumn(line string, column int) int {
	for _, code := range colorCode.FindAllStringIndex(line, -1) {
		if code[0] < column {
			column += code[1] - code[0]
		}
	}
	return column
}

// wrap breaks lines between words. A width of 0 changes nothing.
func wrap(text string, width int) string {
	if width == 0 {
		return text
	}
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		indent := visibleLength(margin.FindString(line))
		tooLong := visibleLength(line) > width
		if tooLong && indent > width/2 { // The second column would be too narrow for its words.
			line, indent = unalign(line, indent)
		}
		for visibleLength(line) > width {
			start := indexOfColumn(line, indent)
			end := strings.LastIndexByte(line[:indexOfColumn(line, width+1)], ' ')
			if end <= start { // The word is longer than the line, so break after it.
				if end = start + strings.IndexByte(line[start:], ' '); end <= start {
					break
				}
			}
			lines = append(lines, strings.TrimRight(line[:end], " "))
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
	second := indexOfColumn(line, column)
	first := strings.TrimRight(line[:second], " ")
	return first + "  " + line[second:], min(column, hangingIndent)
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
