package statusview

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// The styles are ANSI codes, so the terminal's theme chooses the colors.
const (
	plain  = ""
	bold   = "1"
	red    = "31"
	green  = "32"
	yellow = "33"
	faint  = "2"
)

// painter applies styles if color is enabled.
type painter struct{ color bool }

func (p painter) paint(style, text string) string {
	if !p.color || style == plain || text == "" {
		return text
	}
	return "\x1b[" + style + "m" + text + "\x1b[0m"
}

// cell is a table cell. Its style does not count towards the column width.
type cell struct{ text, style string }

// table writes indented rows in aligned columns. The last column is not padded.
func (p painter) table(out *strings.Builder, indent string, rows [][]cell) {
	var widths []int
	for _, row := range rows {
		for i, c := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(c.text))
		}
	}
	for _, row := range rows {
		line := indent
		for i, c := range row {
			padding := ""
			if i < len(row)-1 {
				padding = strings.Repeat(" ", widths[i]-utf8.RuneCountInString(c.text)+2)
			}
			line += p.paint(c.style, c.text) + padding
		}
		out.WriteString(strings.TrimRight(line, " ") + "\n")
	}
}

// printable collapses whitespace and replaces control characters, so that text from a database or
// broker cannot control the terminal.
func printable(text string) string {
	shown := strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		default:
			return r
		}
	}, text)
	return strings.Join(strings.Fields(shown), " ")
}

// wrap breaks text between words into lines of at most width characters, including the prefix:
// first for the first line, indent for the others. Long words are not split.
func wrap(text, first, indent string, width int) string {
	line, lines := first, []string{}
	empty := true
	for _, word := range strings.Fields(printable(text)) {
		if !empty && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			lines = append(lines, line)
			line, empty = indent, true
		}
		if !empty {
			line += " "
		}
		line += word
		empty = false
	}
	return strings.Join(append(lines, line), "\n") + "\n"
}
