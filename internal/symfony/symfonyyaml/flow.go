package symfonyyaml

import (
	"regexp"
	"strings"
)

// flow parses a scalar or flow collection whose lines have been joined.
type flow struct {
	*parser
	text inline
	i    int
}

func (p *parser) inline(joined inline) (*Node, error) {
	f := flow{parser: p, text: joined.trim()}
	if f.text.text == "" {
		return p.at(&Node{Kind: Text}, joined.location(0)), nil
	}
	start := f.location()
	tag, tagged, err := f.tag()
	if err != nil {
		return nil, err
	}
	node, isCollection, err := f.collection()
	if err == nil && !isCollection {
		node, err = f.plainOrQuoted()
	}
	if err != nil {
		return nil, err
	}
	if f.i < len(f.text.text) && hasTrailingText(f.text.text[f.i:]) {
		return nil, f.here("unexpected text after the value: quote values that contain brackets, quotes or #")
	}
	if tagged && tag != "" {
		node = p.at(&Node{Kind: Tagged, Tag: tag, Value: node}, start)
	}
	return node, nil
}

func (f *flow) location() location { return f.text.location(f.i) }

func (f *flow) here(message string) error { return f.fail(f.location(), message) }

// peek returns the current byte, or 0 at the end of the input.
func (f *flow) peek() byte {
	if f.i < len(f.text.text) {
		return f.text.text[f.i]
	}
	return 0
}

// tag consumes the tag before a value. It leaves built-in scalar tags for evaluate.
func (f *flow) tag() (tag string, tagged bool, err error) {
	all := f.text.text
	if f.peek() != '!' {
		return "", false, nil
	}
	end := f.i + 1
	for end < len(all) && !strings.ContainsRune(" \t\n[]{},", rune(all[end])) {
		end++
	}
	tag = all[f.i+1 : end]
	next := end
	for next < len(all) && all[next] == ' ' {
		next++
	}
	hasNext := next < len(all)
	if tag == "" && (!hasNext || strings.IndexByte("]},", all[next]) >= 0) {
		return "", false, f.here("a lone exclamation mark must be quoted")
	}
	beforeCollection := hasNext && (all[next] == '[' || all[next] == '{')
	if tag != "" && !beforeCollection &&
		(tag[0] == '!' || tag == "str" || tag == "php/const" || tag == "php/enum" || tag == "php/object") {
		return "", false, nil
	}
	switch {
	case tag != "" && tag[0] == '!':
		return "", false, f.here("unsupported !! tag")
	case tag != "" && !hasNext:
		return "", false, f.here("missing value after the tag")
	}
	f.i = next
	return tag, true, nil
}

// collection parses a list or map, including its closing bracket, if one starts here.
func (f *flow) collection() (node *Node, found bool, err error) {
	switch f.peek() {
	case '[':
		node, err = f.list()
	case '{':
		node, err = f.mapping()
	default:
		return nil, false, nil
	}
	f.i++
	return node, true, err
}

// plainOrQuoted parses a scalar that extends to the end of the input.
func (f *flow) plainOrQuoted() (*Node, error) {
	start := f.location()
	if c := f.peek(); c == '"' || c == '\'' {
		content, err := f.quoted()
		return f.at(&Node{Kind: Text, Text: content}, start), err
	}
	plain := f.text.text[f.i:]
	f.i = len(f.text.text)
	if comment := plainComment.FindStringIndex(plain); comment != nil {
		plain = plain[:comment[0]]
	}
	if err := f.reserved(plain, start); err != nil {
		return nil, err
	}
	return f.evaluate(plain, start)
}

var plainComment = regexp.MustCompile(`[ \t]+#`)

// scalar parses a scalar up to one of the delimiters. If evaluate is false, it is always a string.
func (f *flow) scalar(delimiters string, evaluate bool) (node *Node, quoted bool, err error) {
	start := f.location()
	if c := f.peek(); c == '"' || c == '\'' {
		content, syntaxErr := f.quoted()
		if syntaxErr != nil {
			return nil, true, syntaxErr
		}
		rest := strings.TrimLeft(f.text.text[f.i:], " \n")
		if rest == "" || strings.IndexByte(delimiters, rest[0]) < 0 {
			return nil, true, f.here("expected a comma, colon or closing bracket after the quoted string")
		}
		return f.at(&Node{Kind: Text, Text: content}, start), true, nil
	}
	rest := f.text.text[f.i:]
	end := strings.IndexAny(rest, delimiters)
	if newline := strings.IndexByte(rest, '\n'); end < 0 || newline >= 0 && newline < end {
		return nil, false, f.here("malformed inline map or list: expected a comma, a colon and a space, or a closing bracket")
	}
	f.i += end
	plain := strings.Trim(rest[:end], blanks)
	if err = f.reserved(plain, start); err != nil {
		return nil, false, err
	}
	if !evaluate {
		return f.at(&Node{Kind: Text, Text: plain}, start), false, nil
	}
	node, err = f.evaluate(plain, start)
	return node, false, err
}

func (f *flow) reserved(plain string, at location) error {
	if plain != "" && strings.IndexByte("@`|>%", plain[0]) >= 0 {
		return f.fail(at, "a value that begins with "+plain[:1]+" must be in quotes")
	}
	return nil
}

func (f *flow) list() (*Node, error) {
	start := f.location()
	if err := f.enter(start); err != nil {
		return nil, err
	}
	defer f.leave()
	list := &Node{Kind: List}
	f.i++
	separated, filled := false, false
	for f.i < len(f.text.text) {
		switch f.peek() {
		case ']':
			return f.at(list, start), nil
		case ',':
			if separated || !filled {
				list.Items = append(list.Items, f.at(&Node{}, f.location()))
			} else {
				separated = true
			}
			f.i++
			continue
		case ' ':
			f.i++
			continue
		}
		item, err := f.listItem()
		if err != nil {
			return nil, err
		}
		list.Items = append(list.Items, item)
		separated, filled = false, true
	}
	return nil, f.fail(start, "unterminated inline list")
}

func (f *flow) listItem() (*Node, error) {
	start := f.location()
	tag, tagged, err := f.tag()
	if err != nil {
		return nil, err
	}
	begin := f.i
	node, isCollection, err := f.collection()
	if err == nil && !isCollection {
		var quoted bool
		node, quoted, err = f.scalar(",]", !tagged)
		if err == nil && node.Kind == Text && !quoted {
			node, err = f.plainItem(node, begin)
		}
	}
	if err != nil {
		return nil, err
	}
	if tagged && tag != "" {
		node = f.at(&Node{Kind: Tagged, Tag: tag, Value: node}, start)
	}
	return node, nil
}

// plainItem parses [a: b] as [{a: b}], and registers the item's anchor if it has one.
func (f *flow) plainItem(node *Node, begin int) (*Node, error) {
	if strings.Contains(node.Text, ": ") {
		from := f.text.location(begin)
		from.offset--
		inner := flow{parser: f.parser, text: inline{"{" + node.Text + "}", []mark{{0, from}}}}
		return inner.mapping()
	}
	return f.anchoredText(node), nil
}

func (f *flow) anchoredText(node *Node) *Node {
	match := anchorPattern.FindStringSubmatch(node.Text)
	if match == nil {
		return node
	}
	named := &Node{Kind: Text, Text: match[2], At: node.At}
	f.anchors[match[1]] = named
	return named
}

func (f *flow) mapping() (*Node, error) {
	start := f.location()
	if err := f.enter(start); err != nil {
		return nil, err
	}
	defer f.leave()
	incomplete := func() error { return f.fail(start, "unterminated inline map") }
	entries := newMapping()
	f.i++
	for f.i < len(f.text.text) {
		switch f.peek() {
		case ' ', ',', '\n':
			f.i++
			continue
		case '}':
			return f.at(&Node{Kind: Map, Entries: entries.entries}, start), nil
		}
		entry, err := f.flowKey()
		if err != nil {
			return nil, err
		}
		for f.i < len(f.text.text) && strings.IndexByte(": \n", f.peek()) >= 0 {
			f.i++
		}
		if f.i >= len(f.text.text) {
			return nil, incomplete()
		}
		if err := f.flowValue(entries, entry); err != nil {
			return nil, err
		}
	}
	return nil, incomplete()
}

// flowKey parses a key and advances to its colon. Like Symfony, it ignores anything in between.
func (f *flow) flowKey() (Entry, error) {
	at, begin := f.location(), f.i
	key, quoted, err := f.scalar(": ", false)
	if err != nil {
		return Entry{}, err
	}
	if f.i == begin {
		return Entry{}, f.here("missing key before the colon")
	}
	entry := Entry{Key: key.Text, At: f.columns.position(at)}
	if key.Text == "!php/const" || key.Text == "!php/enum" {
		name, err := f.constantKey()
		if err != nil {
			return Entry{}, err
		}
		entry.Key, entry.Constant = key.Text+" "+name, true
	}
	colon := strings.IndexByte(f.text.text[f.i:], ':')
	if colon < 0 {
		return Entry{}, f.fail(at, "missing colon after the key")
	}
	f.i += colon
	if quoted {
		return entry, nil
	}
	if !entry.Constant {
		evaluated, err := f.evaluate(entry.Key, at)
		if err != nil {
			return Entry{}, err
		}
		if entry.Key != "" && evaluated.Kind != Text && evaluated.Kind != Int {
			return Entry{}, f.fail(at, "a key must be a string or an integer: quote it")
		}
	}
	if f.i+1 >= len(f.text.text) || strings.IndexByte(" ,[]{}\n", f.text.text[f.i+1]) < 0 {
		return Entry{}, f.here("missing space after the colon in an inline map: add one or quote the text")
	}
	return entry, nil
}

// constantKey reads the A::B of a "!php/const A::B" key, up to the first single colon.
func (f *flow) constantKey() (string, error) {
	rest := f.text.text[f.i:]
	for i := 0; i+1 < len(rest); i++ {
		if rest[i] != ':' {
			continue
		}
		if rest[i+1] == ':' {
			i++
			continue
		}
		f.i += i
		return strings.Trim(rest[:i], blanks), nil
	}
	return "", f.here("missing colon after the key")
}

func (f *flow) flowValue(entries *mapping, entry Entry) error {
	merge := entry.Key == "<<" && !entry.Constant
	entries.merged = entries.merged || merge
	start := f.location()
	tag, tagged, err := f.tag()
	if err != nil {
		return err
	}
	quoted := false
	value, collection, err := f.collection()
	if err == nil && !collection {
		value, quoted, err = f.scalar(",}\n", !tagged)
	}
	entry.Value = value
	switch {
	case err != nil:
		return err
	case merge:
		return f.mergeFlow(entries, entry, collection)
	case !collection && !quoted && entry.Value.Kind == Text:
		entry.Value = f.anchoredText(entry.Value)
	}
	if tagged && (tag != "" || collection) {
		entry.Value = f.at(&Node{Kind: Tagged, Tag: tag, Value: entry.Value}, start)
	}
	return entries.set(entry)
}

// mergeFlow applies a merge key. A literal list is merged item by item, any other value as a whole.
func (f *flow) mergeFlow(entries *mapping, entry Entry, written bool) error {
	sources := []*Node{entry.Value}
	if written && entry.Value.Kind == List {
		sources = entry.Value.Items
	}
	for _, source := range sources {
		if source.Kind != List && source.Kind != Map {
			return &Error{At: entry.At, Message: "the merge key << needs a map or a list of maps"}
		}
		entries.add(source)
	}
	return nil
}
