package symfonyyaml

import (
	"regexp"
	"strings"
)

var (
	directive     = regexp.MustCompile(`^%YAML[: ][\d.]+`)
	anchorPattern = regexp.MustCompile(`^&([^ ]+) *(.*)`)
	tagPattern    = regexp.MustCompile(`^(![\w!./:-]+) *(?: +#.*)?$`)
)

// block parses the lines at one indentation level: a map, a list or a single value.
type block struct {
	*parser
	lines   []line
	current int
	items   []*Node
	mapping *mapping // nil in a list
	isList  bool
	// shift reproduces an error in Symfony's line numbers: it numbers a block that starts after a
	// dash from the block's last line. This affects how it detects the start and end of the
	// document.
	shift int
}

// nested reads a block inside this one.
func (b *block) nested(lines []line, at location) (*Node, error) { return b.shifted(lines, at, 0) }

func (b *block) shifted(lines []line, at location, by int) (*Node, error) {
	if err := b.enter(at); err != nil {
		return nil, err
	}
	defer b.leave()
	if len(lines) == 0 {
		return b.at(&Node{}, at), nil
	}
	return b.block(stripMarkers(lines), b.shift+by)
}

func (p *parser) block(lines []line, shift int) (*Node, error) {
	b := &block{parser: p, lines: lines, shift: shift}
	for b.line().isEmpty() {
		if !b.next() {
			return p.at(&Node{}, b.here(0)), nil
		}
	}
	at := b.here(0)
	tag, err := b.lineTag(b.line(), false)
	if err != nil {
		return nil, err
	}
	if tag != "" && !b.next() {
		return b.tagged(tag, b.at(&Node{Kind: Text}, at), at), nil
	}
	node, err := b.content()
	switch {
	case err != nil || node != nil: // Symfony drops a tag on its own line before a scalar or flow collection
		return node, err
	case b.isList:
		node = &Node{Kind: List, Items: b.items}
	case b.mapping != nil && len(b.mapping.entries) > 0 || tag != "":
		node = &Node{Kind: Map}
		if b.mapping != nil {
			node.Entries = b.mapping.entries
		}
	default:
		node = &Node{}
	}
	if node = b.at(node, at); tag != "" {
		return b.tagged(tag, node, at), nil
	}
	return node, nil
}

func (b *block) tagged(tag string, value *Node, at location) *Node {
	return b.at(&Node{Kind: Tagged, Tag: tag, Value: value}, at)
}

// content parses a map or list into b and returns nil. If the block is a single value, it returns
// that value.
func (b *block) content() (*Node, error) {
	for more := true; more; more = b.next() {
		current := b.line()
		if current.isEmpty() {
			continue
		}
		if current.text[0] == '\t' {
			return nil, b.fail(b.here(0), "tab in indentation: use spaces")
		}
		trimmed := trimRight(current.text)
		if current.text[0] == '-' && (trimmed == "-" || blankWidth(trimmed) > 0) {
			if err := b.item(trimmed); err != nil {
				return nil, err
			}
			continue
		}
		key, found := findKey(trimmed)
		if !found || !isKey(trimmed[:key.end]) {
			return b.standaloneValue()
		}
		if err := b.pair(trimmed, key); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// isKey returns false for an unquoted key that contains a comment, since the colon is then commented out.
func isKey(key string) bool {
	return key[0] == '"' || key[0] == '\'' || !strings.Contains(key, " #")
}

// lineTag returns the tag if text consists only of a tag, and "" otherwise. The tagged value is on
// the following lines, which must be indented if nextIndented is set.
func (b *block) lineTag(text line, nextIndented bool) (string, error) {
	match := tagPattern.FindStringSubmatch(text.text)
	if match == nil || nextIndented && !b.nextIsIndented() {
		return "", nil
	}
	tag := match[1][1:]
	if strings.HasPrefix(tag, "!") {
		return "", b.fail(location{text.number, text.start}, "unsupported !! tag")
	}
	return tag, nil
}

func (b *block) anchored(name string, read func() (*Node, error)) (*Node, error) {
	if name == "" {
		return read()
	}
	b.open = append(b.open, name)
	node, err := read()
	b.open = b.open[:len(b.open)-1]
	if err == nil {
		b.anchors[name] = node
	}
	return node, err
}

// item parses a list item. trimmed is the current line without trailing whitespace.
func (b *block) item(trimmed string) error {
	if b.mapping != nil {
		return b.fail(b.here(0), "unexpected list item in a map")
	}
	b.isList = true
	value, name, width := line{}, "", blankWidth(trimmed)
	hasValue := trimmed != "-"
	if hasValue {
		value = b.line().from(1 + width)
		value.text = trimmed[1+width:]
		if anchor := anchorPattern.FindStringSubmatchIndex(value.text); anchor != nil {
			name = value.text[anchor[2]:anchor[3]]
			value = value.from(anchor[4])
		}
		if strings.HasPrefix(value.text, "? ") {
			return b.fail(location{value.number, value.start},
				"complex keys (starting with a question mark) are not supported")
		}
	}
	node, err := b.anchored(name, func() (*Node, error) { return b.itemValue(value, hasValue, width) })
	b.items = append(b.items, node)
	return err
}

func (b *block) itemValue(value line, hasValue bool, width int) (*Node, error) {
	inner := strings.TrimLeft(value.text, " ")
	switch {
	case hasValue && strings.HasPrefix(inner, "-"):
		return b.compact(b.line().from(width+1), width+1, true)
	case !hasValue, strings.Trim(value.text, " ") == "", strings.HasPrefix(inner, "#"):
		at := b.here(0)
		lines, err := b.embedded(-1, true)
		if err != nil {
			return nil, err
		}
		return b.nested(lines, at)
	}
	at := location{value.number, value.start}
	tag, err := b.lineTag(value.from(len(value.text)-len(inner)), true)
	if err != nil {
		return nil, err
	}
	if tag != "" {
		lines, err := b.embedded(-1, true)
		if err != nil {
			return nil, err
		}
		node, err := b.nested(lines, at)
		return b.tagged(tag, node, at), err
	}
	rest, isMap := compactValue(withoutTag(value.text))
	if value.text[0] != '!' && !isMap {
		return b.value(value)
	}
	below := b.nextIsIndented() || value.text[0] != '!' && rest == ">-"
	if below {
		return b.compact(value, b.line().indentation()+width+1, false)
	}
	own := b.lines[b.current : b.current+1]
	own[0] = value
	return b.nested(own, at)
}

// blankWidth returns the number of whitespace bytes after a list item's dash.
func blankWidth(item string) int {
	return len(item) - 1 - len(strings.TrimLeft(item[1:], " \t\n\v\f\r"))
}

func withoutTag(text string) string {
	if text[0] != '!' {
		return text
	}
	end := strings.IndexAny(text, " \r\n")
	if end < 0 {
		return ""
	}
	return strings.TrimLeft(text[end:], " ")
}

// compact reads a map or list that begins on the line of its dash.
func (b *block) compact(first line, indentation int, inList bool) (*Node, error) {
	start := b.current
	at := location{first.number, first.start}
	lines, err := b.embedded(indentation, inList)
	if err != nil {
		return nil, err
	}
	own := append([]line{first}, lines...)
	if len(lines) > 0 { // the lines are adjacent, so reuse the slice
		own = b.lines[start : start+1+len(lines)]
		own[0] = first
	}
	if inList {
		for len(own) > 0 && trimRight(own[len(own)-1].text) == "" {
			own = own[:len(own)-1]
		}
		own[len(own)-1].text = trimRight(own[len(own)-1].text)
		return b.nested(own, at)
	}
	if len(lines) == 0 {
		own = append(own, line{number: first.number, start: first.start + len(first.text)})
	}
	return b.shifted(own, at, b.current-start)
}

func (b *block) line() line { return b.lines[b.current] }

func (b *block) here(offset int) location {
	return location{b.line().number, b.line().start + offset}
}

func (b *block) next() bool {
	if b.current+1 >= len(b.lines) {
		return false
	}
	b.current++
	return true
}

// following returns the next line that is neither blank nor a comment.
func (b *block) following() (line, bool) {
	for i := b.current + 1; i < len(b.lines); i++ {
		if !b.lines[i].isEmpty() {
			return b.lines[i], true
		}
	}
	return line{}, false
}

func (b *block) nextIsIndented() bool {
	following, ok := b.following()
	return ok && following.indentation() > b.line().indentation()
}

// nextIsItem reports whether a list item follows at the current line's indentation.
func (b *block) nextIsItem() bool {
	following, ok := b.following()
	return ok && following.indentation() == b.line().indentation() && following.isItem()
}

// embedded consumes the lines nested under the current line and strips their indentation. If
// indentation is negative, the first non-empty line determines it. The lines are modified in place,
// so deep nesting needs no copies.
func (b *block) embedded(indentation int, inList bool) ([]line, error) {
	before := b.line().indentation()
	if !b.next() {
		return nil, nil
	}
	start := b.current
	known := indentation >= 0
	if !known {
		for i := b.current; i < len(b.lines) && !known; i++ {
			if !b.lines[i].isEmpty() {
				indentation, known = b.lines[i].indentation(), true
			}
		}
		if !b.line().isEmpty() && indentation == 0 && !b.line().isItem() {
			return nil, b.fail(b.here(0), "this line must be indented")
		}
	}
	indentation = max(indentation, 0)
	first := b.line()
	if first.indentation() < indentation && !first.isEmpty() {
		b.current--
		return nil, nil
	}
	if cut := first.from(indentation); inList && known && before == indentation &&
		first.indentation() >= indentation && cut.text != "" && cut.text[0] == '-' {
		b.current-- // an empty item, followed by the next item
		return nil, nil
	}
	end, err := b.endOfEmbedded(indentation)
	if err != nil {
		return nil, err
	}
	for i := start; i < end; i++ {
		if current := b.lines[i]; current.indentation() >= indentation || current.isBlank() {
			b.lines[i] = current.from(indentation)
		}
	}
	b.current = end - 1
	return b.lines[start:end], nil
}

// endOfEmbedded returns the index of the first line after the nested block that starts at the
// current line.
func (b *block) endOfEmbedded(indentation int) (int, error) {
	items, comment := b.line().isItem(), b.line().isComment()
	for i := b.current + 1; i < len(b.lines); i++ {
		current := b.lines[i]
		if comment && !items {
			items, comment = current.isItem(), current.isComment()
		}
		indented := current.indentation()
		switch {
		case items && !current.isEmpty() && !current.isItem() && indented == indentation:
			return i, nil
		case current.isBlank(), indented >= indentation, current.isComment():
		case indented == 0:
			return i, nil
		default:
			return 0, b.fail(location{current.number, current.start + indented},
				"indentation does not match any enclosing block")
		}
	}
	return len(b.lines), nil
}
