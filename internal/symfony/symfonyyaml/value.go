package symfonyyaml

import (
	"regexp"
	"strings"
)

var headerPattern = regexp.MustCompile(`^(?:(![\w!./:-]+) +)?([|>])(\+|-|\d+|\+\d+|-\d+|\d+\+|\d+-)?(?: +#.*)?$`)

// value parses a value that starts on the current line, after a key or dash.
func (b *block) value(value line) (*Node, error) {
	at := location{value.number, value.start}
	switch value.text[0] {
	case '*':
		return b.alias(aliasName(value.text), at)
	case '!', '|', '>':
		if header := headerPattern.FindStringSubmatch(value.text); header != nil {
			return b.blockScalar(header, at)
		}
	case '{', '[', '"', '\'':
		return b.delimitedValue(value)
	}
	var joined textBuilder
	joined.piece(value, 0, len(value.text))
	afterBlank := false
	for b.next() {
		current := b.line()
		if current.indentation() == 0 {
			b.current--
			break
		}
		trimmed := strings.Trim(current.text, blanks)
		if trimmed == "" {
			joined.join("\n")
			afterBlank = true
			continue
		}
		if !afterBlank {
			joined.join(" ")
		}
		afterBlank = false
		begin := len(current.text) - len(strings.TrimLeft(current.text, blanks))
		joined.piece(current, begin, begin+len(trimmed))
	}
	node, err := b.inline(joined.inline())
	if err == nil && b.mapping != nil && node.Kind == Text && value.text[0] != '!' && strings.Contains(node.Text, ": ") {
		return nil, b.fail(at, "a value that contains a colon and a space must be quoted")
	}
	return node, err
}

// aliasName returns the name in "*name # comment".
func aliasName(text string) string {
	if comment := strings.IndexByte(text, '#'); comment >= 0 {
		return text[1:max(1, comment-1)]
	}
	return text[1:]
}

// delimitedValue parses a quoted string or flow collection, which may span several lines.
func (b *block) delimitedValue(value line) (*Node, error) {
	cursor := len(trimRight(b.line().text)) - len(trimRight(value.text))
	quoted := value.text[0] == '"' || value.text[0] == '\''
	joined, err := b.gather(&cursor)
	if err != nil {
		return nil, err
	}
	node, err := b.inline(joined)
	if err != nil {
		return nil, err
	}
	if quoted && cursor < len(b.line().text) && hasTrailingText(b.line().text[cursor:]) {
		return nil, b.fail(b.here(cursor), "unexpected text after the closing quote")
	}
	return node, nil
}

var commentPattern = regexp.MustCompile(`^[ \t\n\v\f\r]*(?:#.*)?$`)

// hasTrailingText reports whether rest contains more than a comment. PHP treats "0" as empty.
func hasTrailingText(rest string) bool { return rest != "0" && !commentPattern.MatchString(rest) }

// standaloneValue parses a block that consists of a single value.
func (b *block) standaloneValue() (*Node, error) {
	current := b.line()
	at := b.here(0)
	inside := b.isList || b.mapping != nil
	switch first := current.text[0]; {
	case strings.IndexByte(`"'{[`, first) >= 0:
		if inside {
			return nil, b.fail(at, "expected a key or a list item")
		}
		cursor := 0
		joined, err := b.gather(&cursor)
		if err != nil {
			return nil, err
		}
		node, err := b.inline(joined)
		for err == nil && (first == '{' || first == '[') && b.next() {
			if !b.line().isEmpty() {
				err = b.fail(b.here(0), "unexpected text after the closing bracket")
			}
		}
		return node, err
	case current.text == "---":
		return nil, b.fail(at, "multiple YAML documents are not supported: use one per file")
	case strings.HasPrefix(current.text, "? "):
		return nil, b.fail(at, "complex keys (starting with a question mark) are not supported")
	}
	if single, ok := b.onlyLine(); ok {
		return b.inline(single.inline())
	}
	if b.current == 0 {
		if node, err := b.folded(); err != nil || node != nil {
			return node, err
		}
	}
	return nil, b.fail(at, "expected a key or a list item")
}

// onlyLine returns the block's first line, and true if it has no surrounding whitespace and all
// other lines are blank.
func (b *block) onlyLine() (line, bool) {
	for _, other := range b.lines[1:] {
		if strings.Trim(other.text, blanks) != "" {
			return line{}, false
		}
	}
	return b.lines[0], b.lines[0].text == strings.Trim(b.lines[0].text, blanks)
}

// folded parses the block as a multiline plain scalar. It returns nil if the block is not one.
func (b *block) folded() (*Node, error) {
	var joined textBuilder
	afterBlank, afterBackslash := false, false
	for _, current := range b.lines {
		trimmed := strings.Trim(current.text, blanks)
		switch {
		case strings.HasPrefix(trimmed, "#"):
			continue
		case b.lines[0].number+b.shift == 1 && strings.HasPrefix(current.text, " "):
			return nil, nil
		case strings.Contains(current.text, ": "):
			return nil, b.fail(location{current.number, current.start},
				"a multiline value that contains a colon and a space must be quoted")
		case trimmed == "":
			joined.join("\n")
		case !afterBlank && !afterBackslash:
			joined.join(" ")
		}
		afterBlank, afterBackslash = trimmed == "", strings.HasSuffix(current.text, `\`) && trimmed != ""
		if trimmed != "" {
			begin := len(current.text) - len(strings.TrimLeft(current.text, blanks))
			end := begin + len(trimmed)
			if afterBackslash {
				end = len(current.text) - 1
			}
			joined.piece(current, begin, max(begin, end))
		}
	}
	node, err := b.inline(joined.inline())
	if err == nil && node.Kind == Constant {
		return b.at(&Node{}, b.here(0)), nil // Symfony evaluates neither constants nor tags here
	}
	if err != nil || node.Kind == Tagged {
		return nil, nil //nolint:nilerr // like Symfony, the caller reports the line instead
	}
	return node, nil
}
