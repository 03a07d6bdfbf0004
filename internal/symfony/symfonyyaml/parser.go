package symfonyyaml

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Parse parses a YAML document. An empty document yields a Null node. Errors have type *Error.
func Parse(content string) (*Node, error) {
	if !utf8.ValidString(content) {
		return nil, &Error{At: Position{1, 1}, Message: "the text is not valid UTF-8"}
	}
	source := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(content), "\n")
	lines := make([]line, 0, len(source))
	for i, content := range source {
		lines = append(lines, line{text: content, number: i + 1})
	}
	p := &parser{columns: columns{lines: source}, anchors: map[string]*Node{}}
	lines = stripMarkers(lines)
	p.total = len(lines)
	return p.block(lines, 0)
}

// parser holds the state shared by all blocks of a document.
type parser struct {
	columns columns
	anchors map[string]*Node
	open    []string // the anchors whose values are being read
	depth   int
	aliases int
	total   int // number of lines, excluding the document header
}

func (p *parser) fail(at location, message string) error {
	return &Error{At: p.columns.position(at), Message: message}
}

func (p *parser) at(node *Node, at location) *Node {
	node.At = p.columns.position(at)
	return node
}

func (p *parser) enter(at location) error {
	if p.depth++; p.depth > MaxDepth {
		return p.fail(at, "lists and maps are nested more than 128 deep")
	}
	return nil
}

func (p *parser) leave() { p.depth-- }

// alias returns the node with the given anchor.
func (p *parser) alias(name string, at location) (*Node, error) {
	node, known := p.anchors[name]
	switch {
	case !known && slices.Contains(p.open, name):
		return nil, p.fail(at, "circular alias: the anchor contains itself")
	case !known: // omit the name, which may be a password that starts with *
		return nil, p.fail(at, "an alias refers to an unknown anchor")
	}
	target := node
	if target.Kind == Tagged {
		target = target.Value
	}
	if target.Kind == List || target.Kind == Map {
		if p.aliases++; p.aliases > MaxAliases {
			return nil, p.fail(at, "more than 128 aliases refer to lists or maps")
		}
	}
	return node, nil
}

// stripMarkers removes a %YAML directive, leading comments and the --- and ... markers. Symfony
// does this for every block.
func stripMarkers(lines []line) []line {
	if len(lines) > 1 && directive.MatchString(lines[0].text) {
		lines = lines[1:]
	}
	for len(lines) > 1 && strings.HasPrefix(lines[0].text, "#") {
		lines = lines[1:]
	}
	if len(lines) < 2 || !strings.HasPrefix(lines[0].text, "---") {
		return lines
	}
	lines = lines[1:]
	for last := len(lines) - 1; last >= 0; last-- {
		rest := strings.TrimRight(lines[last].text, " \t\n\v\f\r")
		if rest == "" {
			continue
		}
		if strings.HasSuffix(rest, "...") {
			lines = lines[:last+1]
			lines[last].text = strings.TrimSuffix(rest, "...")
		}
		break
	}
	return lines
}
