package symfonyyaml

import (
	"slices"
	"strings"
)

// pair parses a key and its value. trimmed is the current line without trailing whitespace.
func (b *block) pair(trimmed string, found keySpan) error {
	if b.isList {
		return b.fail(b.here(0), "unexpected key in a list")
	}
	if b.mapping == nil {
		b.mapping = newMapping()
	}
	current := b.line()
	keyText := current
	keyText.text = trimmed[:found.end]
	entry := Entry{At: b.columns.position(location{keyText.number, keyText.start})}
	key, err := b.key(keyText)
	if err != nil {
		return err
	}
	entry.Key, entry.Constant = key.Text, key.Kind == Constant
	value := line{number: current.number, start: current.start + len(trimmed)}
	if found.value >= 0 {
		value = current.from(found.value)
		value.text = trimmed[found.value:]
	}
	name := ""
	anchor := anchorPattern.FindStringSubmatchIndex(value.text)
	if anchor != nil {
		name = value.text[anchor[2]:anchor[3]]
	}
	if entry.Key == "<<" {
		return b.mergeKey(value, name, entry.At)
	}
	if anchor != nil {
		value = value.from(anchor[4])
	}
	entry.Value, err = b.anchored(name, func() (*Node, error) { return b.pairValue(value) })
	if err != nil {
		return err
	}
	return b.mapping.set(entry)
}

func (b *block) key(text line) (*Node, error) {
	at := location{text.number, text.start}
	reader := flow{parser: &parser{columns: b.columns, anchors: map[string]*Node{}}, text: text.inline()}
	key, err := reader.plainOrQuoted()
	if err != nil {
		return nil, err
	}
	switch key.Kind {
	case Text, Int, Constant:
		return key, nil
	}
	return nil, b.fail(at, "a key must be a string or an integer: quote it")
}

func (b *block) pairValue(value line) (*Node, error) {
	at := location{value.number, value.start}
	tag, err := b.lineTag(value, true)
	if err != nil {
		return nil, err
	}
	if value.text != "" && value.text[0] != '#' && tag == "" {
		return b.value(value)
	}
	if !b.nextIsIndented() && !b.nextIsItem() {
		return b.at(&Node{}, at), nil
	}
	lines, err := b.embedded(-1, false)
	if err != nil {
		return nil, err
	}
	node, err := b.nested(lines, at)
	if tag != "" && err == nil {
		node = b.tagged(tag, node, at)
	}
	return node, err
}

// mergeKey applies a << key. name is the anchor of the merged value, if any.
func (b *block) mergeKey(value line, name string, at Position) error {
	b.mapping.merged = b.mapping.merged || name == ""
	where := location{value.number, value.start}
	if alias, ok := strings.CutPrefix(value.text, "*"); ok {
		node, err := b.alias(trimRight(alias), where)
		if err != nil {
			return err
		}
		return b.mergeAll(at, node)
	}
	lines := []line{value}
	if value.text == "" || name != "" {
		if name != "" && !b.nextIsIndented() && !b.nextIsItem() { // without a nested block, << is an ordinary key
			return b.mapping.set(Entry{Key: "<<", At: at, Value: b.at(&Node{}, where)})
		}
		var err error
		if lines, err = b.embedded(-1, false); err != nil {
			return err
		}
	}
	node, err := b.nested(lines, where)
	if err != nil {
		return err
	}
	if name != "" {
		b.anchors[name] = node
	}
	items := node.pairs()
	if name != "" || !slices.ContainsFunc(items,
		func(item Entry) bool { return item.Key == "0" && item.Value.Kind != Null }) {
		return b.mergeAll(at, node)
	}
	for _, item := range items { // Symfony treats any array with key 0 as a list
		if err := b.mergeAll(at, item.Value); err != nil {
			return err
		}
	}
	return nil
}

func (b *block) mergeAll(at Position, node *Node) error {
	if node.Kind != List && node.Kind != Map {
		return &Error{At: at, Message: "the merge key << needs a map or a list of maps"}
	}
	b.mapping.add(node)
	return nil
}

// whiteSpace is the set that \s matches in PHP.
const whiteSpace = " \t\n\v\f\r"

// keySpan holds the offsets in a line where a key ends and its value starts. value is -1 if the
// line has no value.
type keySpan struct{ end, value int }

// findKey finds the key at the start of a line in linear time. A key is an optional tag and a
// quoted or plain string, followed by a colon and then whitespace or the end of the line.
func findKey(text string) (keySpan, bool) {
	if tag := strings.IndexAny(text, whiteSpace); strings.HasPrefix(text, "!") && tag > 1 {
		// Backtrack over the whitespace after the tag, because a key may start with a tab.
		for start := tag + len(text[tag:]) - len(strings.TrimLeft(text[tag:], whiteSpace)); start > tag; start-- {
			if span, found := keyFrom(text, start); found {
				return span, true
			}
		}
	}
	return keyFrom(text, 0)
}

func keyFrom(text string, start int) (keySpan, bool) {
	if end := start + quotedLength(text[start:]); end > start {
		colon := end + len(text[end:]) - len(strings.TrimLeft(text[end:], " "))
		if colon < len(text) && text[colon] == ':' && endsKey(text[colon+1:]) {
			return keySpan{end, valueOffset(text, colon)}, true
		}
		return keySpan{}, false
	}
	for _, constant := range []string{"!!php/const:", "!php/const:"} {
		if strings.HasPrefix(text[start:], constant) {
			start += len(constant)
			break
		}
	}
	if start >= len(text) || strings.IndexByte(` '"[{!`, text[start]) >= 0 {
		return keySpan{}, false
	}
	colon := plainColon(text, start+1, endsKey)
	if colon < 0 {
		return keySpan{}, false
	}
	end := start + 1 + len(strings.TrimRight(text[start+1:colon], " "))
	return keySpan{end, valueOffset(text, colon)}, true
}

// plainColon returns the index of the first colon in text[from:] that ends a key, or -1.
func plainColon(text string, from int, ends func(string) bool) int {
	for {
		next := strings.IndexByte(text[from:], ':')
		if next < 0 {
			return -1
		}
		if from += next; ends(text[from+1:]) {
			return from
		}
		from++
	}
}

// endsKey reports whether rest, the text after a colon, is empty or is whitespace followed by a value.
func endsKey(rest string) bool {
	return rest == "" || len(rest) > 1 && (rest[0] == ' ' || rest[0] == '\t')
}

func valueOffset(text string, colon int) int {
	if colon+1 == len(text) {
		return -1
	}
	return min(len(text)-1, len(text)-len(strings.TrimLeft(text[colon+1:], " \t")))
}

// quotedLength returns the length of the quoted string at the start of text, or 0.
func quotedLength(text string) int {
	if text == "" || text[0] != '"' && text[0] != '\'' {
		return 0
	}
	for i := 1; i < len(text); i++ {
		switch {
		case text[0] == '"' && text[i] == '\\':
			if i++; i < len(text) && text[i] == '\n' { // Symfony has already joined escaped newlines
				return 0
			}
		case text[i] != text[0]:
		case text[0] == '\'' && i+1 < len(text) && text[i+1] == '\'':
			i++
		default:
			return i + 1
		}
	}
	return 0
}

// compactValue reports whether a list item is a map that starts on the dash's line, and returns the
// text after its first key.
func compactValue(text string) (value string, isMap bool) {
	colon := -1
	if end := quotedLength(text); end > 0 {
		rest := strings.TrimLeft(text[end:], " ")
		if strings.HasPrefix(rest, ":") && endsCompactKey(rest[1:]) {
			colon = len(text) - len(rest)
		}
	} else if text != "" && strings.IndexByte(` '"{[`, text[0]) < 0 {
		colon = plainColon(text, 1, endsCompactKey)
	}
	if colon < 0 {
		return "", false
	}
	return strings.Trim(text[colon+1:], whiteSpace), true
}

func endsCompactKey(rest string) bool {
	return rest == "" || strings.IndexByte(whiteSpace, rest[0]) >= 0
}
