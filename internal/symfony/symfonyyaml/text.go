package symfonyyaml

import (
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"
)

// line is one line of a block, without the indentation of the block.
type line struct {
	text   string
	number int // source line number, starting at 1
	start  int // byte offset of text in the source line
}

func (l line) isBlank() bool   { return strings.Trim(l.text, " ") == "" }
func (l line) isComment() bool { return strings.HasPrefix(strings.TrimLeft(l.text, " "), "#") }
func (l line) isEmpty() bool   { return l.isBlank() || l.isComment() }
func (l line) indentation() int {
	return len(l.text) - len(strings.TrimLeft(l.text, " "))
}

// isItem reports whether the line is an unindented list item.
func (l line) isItem() bool { return trimRight(l.text) == "-" || strings.HasPrefix(l.text, "- ") }

func (l line) from(offset int) line {
	offset = min(offset, len(l.text))
	return line{text: l.text[offset:], number: l.number, start: l.start + offset}
}

// blanks is the set of characters that PHP's trim removes.
const blanks = " \t\n\r\x00\x0B"

func trimRight(text string) string { return strings.TrimRight(text, blanks) }

// location is a source line number, starting at 1, and a byte offset in that line.
type location struct{ line, offset int }

// textBuilder concatenates pieces of lines and records the source location of each.
type textBuilder struct {
	built strings.Builder
	marks []mark
}

// join appends a separator, which has no source location.
func (t *textBuilder) join(with string) { t.built.WriteString(with) }

type mark struct {
	at   int // offset in the joined text
	from location
}

// piece appends from.text[start:end].
func (t *textBuilder) piece(from line, start, end int) {
	at := location{from.number, from.start + start}
	last := len(t.marks) - 1
	if last < 0 || t.marks[last].from.line != at.line ||
		at.offset-t.marks[last].from.offset != t.built.Len()-t.marks[last].at {
		t.marks = append(t.marks, mark{t.built.Len(), at})
	}
	t.built.WriteString(from.text[start:end])
}

// inline is the text of a scalar or flow collection, with its source locations.
type inline struct {
	text  string
	marks []mark
}

func (t *textBuilder) inline() inline { return inline{t.built.String(), t.marks} }

func (l line) inline() inline {
	return inline{l.text, []mark{{0, location{l.number, l.start}}}}
}

func (t inline) location(offset int) location {
	if len(t.marks) == 0 {
		return location{line: 1}
	}
	i := sort.Search(len(t.marks), func(i int) bool { return t.marks[i].at > offset }) - 1
	if i < 0 {
		return t.marks[0].from
	}
	return location{t.marks[i].from.line, t.marks[i].from.offset + offset - t.marks[i].at}
}

// from returns the suffix of t that starts at offset.
func (t inline) from(offset int) inline {
	if offset == 0 {
		return t
	}
	moved := []mark{{0, t.location(offset)}}
	for _, one := range t.marks {
		if one.at > offset {
			moved = append(moved, mark{one.at - offset, one.from})
		}
	}
	return inline{t.text[offset:], moved}
}

func (t inline) trim() inline {
	left := len(t.text) - len(strings.TrimLeft(t.text, blanks))
	trimmed := t.from(left)
	trimmed.text = trimRight(trimmed.text)
	return trimmed
}

// columns converts byte offsets to rune columns. It resumes from the previous offset, which keeps a
// left-to-right pass over a long line linear.
type columns struct {
	lines  []string
	last   location
	column int
}

func (c *columns) position(at location) Position {
	if at.line < 1 || at.line > len(c.lines) {
		return Position{Line: at.line, Column: 1}
	}
	source := c.lines[at.line-1]
	at.offset = max(0, min(at.offset, len(source)))
	if c.last.line != at.line || at.offset < c.last.offset {
		c.last, c.column = location{at.line, 0}, 1
	}
	c.column += utf8.RuneCountInString(source[c.last.offset:at.offset])
	c.last.offset = at.offset
	return Position{Line: at.line, Column: c.column}
}

// pairs returns the entries of a map, or the items of a list keyed by index.
func (n *Node) pairs() []Entry {
	if n.Kind != List {
		return n.Entries
	}
	pairs := make([]Entry, 0, len(n.Items))
	for i, item := range n.Items {
		pairs = append(pairs, Entry{Key: strconv.Itoa(i), At: item.At, Value: item})
	}
	return pairs
}
