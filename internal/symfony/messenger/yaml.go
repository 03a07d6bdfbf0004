package messenger

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	// dumpTitle matches the heading and the comments that debug:config prints before the YAML.
	dumpTitle = regexp.MustCompile(`Current configuration for .*\n\s*=+(?:\s+//.*)*`)
	color     = regexp.MustCompile(`\x1b\[[\d;]*m`)
	errorLine = regexp.MustCompile(`^yaml: line (\d+)`)
	decimal   = regexp.MustCompile(`^(?:0|-?[1-9][\d_]{0,17})(?:\.\d+)?$`)
	// otherNumber matches the numbers and dates on which YAML parsers and Symfony versions disagree.
	otherNumber = regexp.MustCompile(`(?i)^[-+]?(?:[\d_]*\.?[\d_]*(?:e[-+]?\d+)?|0[xo]\w+|\.inf|\.nan|\d{4}-\d+-\d.*)$`)
)

// ParseYAML parses one document. Symfony's parser is not a standard one, so values that it may read
// differently are unknown: tagged values, blocks with line breaks, dates and unusual numbers.
func ParseYAML(source Source) (Value, error) {
	if err := source.validate(); err != nil {
		return Value{}, err
	}
	content := stripConsoleOutput(source.Content)
	at := Position{File: source.Name}
	if bytes.HasPrefix(bytes.TrimSpace(content), []byte("<?")) {
		return Value{}, errorAt(at, "PHP and XML are not supported")
	}
	var document, next yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	switch err := decoder.Decode(&document); {
	case errors.Is(err, io.EOF):
		return Value{}, nil
	case err != nil: // Keep only the line number: the parser's message may quote a password.
		if match := errorLine.FindStringSubmatch(err.Error()); match != nil {
			at.Line, _ = strconv.Atoi(match[1]) // digits only
		}
		return Value{}, errorAt(at, "the file is not standard YAML (a value may need quotes)")
	case !errors.Is(decoder.Decode(&next), io.EOF):
		return Value{}, errorAt(at, "the file has more than one YAML document")
	}
	c := converter{file: source.Name}
	return c.convert(document.Content[0], 0)
}

// stripConsoleOutput removes colors, a dump's heading, and the PHP warnings or log lines before it.
// It preserves line numbers.
func stripConsoleOutput(content []byte) []byte {
	content = color.ReplaceAll(content, nil)
	title := dumpTitle.FindIndex(content)
	if title == nil {
		return content
	}
	lines := bytes.Count(content[:title[1]], []byte("\n"))
	return append(bytes.Repeat([]byte("\n"), lines), content[title[1]:]...)
}

// converter turns YAML nodes into values. It expands aliases and merge keys.
type converter struct {
	file         string
	values, size int
}

func (c *converter) convert(node *yaml.Node, depth int) (Value, error) {
	value := Value{At: Position{File: c.file, Line: node.Line, Column: node.Column}}
	c.values++
	c.size += len(node.Value)
	switch {
	case c.values > maxValues || c.size > maxBytes || depth > maxDepth:
		return value, errorAt(value.At, "the file is too large or too deeply nested with its aliases expanded")
	case node.Kind == yaml.AliasNode:
		return c.convert(node.Alias, depth+1)
	case node.Tag == "!php/const" && strings.TrimPrefix(node.Value, `\`) == "PHP_INT_MAX":
		return value.withText(phpIntMax), nil
	case node.Style&yaml.TaggedStyle != 0:
		return value.withText(unknown(node.Value)), nil
	case node.Kind == yaml.ScalarNode:
		value.kind, value.text = scalar(node)
		return value, nil
	case node.Kind == yaml.MappingNode:
		return c.convertMap(value, node, depth)
	}
	value.kind = listKind
	for i, item := range node.Content {
		child, err := c.convert(item, depth+1)
		if err != nil {
			return value, err
		}
		child.name = strconv.Itoa(i)
		value.children = append(value.children, child)
	}
	return value, nil
}

// phpIntMax is PHP_INT_MAX, a usual value of max_retries.
const phpIntMax = "9223372036854775807"

func scalar(node *yaml.Node) (kind, string) {
	switch lower := strings.ToLower(node.Value); {
	case node.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 && (lower == "" || strings.Contains(lower, "\n")):
		return textKind, unknown(node.Value)
	case node.Style != 0: // quoted, or a block scalar
		return textKind, node.Value
	case lower == "" || lower == "~" || lower == "null":
		return nullKind, ""
	case lower == "true" || lower == "false":
		return boolKind, lower
	case decimal.MatchString(lower) || lower == phpIntMax:
		return textKind, strings.ReplaceAll(lower, "_", "")
	case strings.ContainsAny(lower[:1], "+-.0123456789") && otherNumber.MatchString(lower):
		return textKind, unknown(lower)
	}
	return textKind, node.Value
}

func (c *converter) convertMap(value Value, node *yaml.Node, depth int) (Value, error) {
	value.kind = mapKind
	seen := map[string]bool{}
	var merged []Value
	for i := 0; i < len(node.Content); i += 2 {
		key, err := c.convert(node.Content[i], depth+1)
		if err != nil {
			return value, err
		}
		child, err := c.convert(node.Content[i+1], depth+1)
		if err != nil {
			return value, err
		}
		isPlainKey := key.kind == textKind && key.text != "<<" && !isAmbiguousKey(node, node.Content[i])
		switch {
		case key.text == "<<" && child.kind == mapKind:
			merged = append(merged, child)
		case key.text == "<<" && child.kind == listKind:
			merged = append(merged, child.children...)
		case !isPlainKey || seen[key.text]:
			return value, errorAt(key.At, "this key is repeated or needs quotes")
		default:
			seen[key.text] = true
			child.name = key.text
			child.At = key.At
			value.children = append(value.children, child)
		}
	}
	for _, base := range merged {
		if base.kind != mapKind {
			return value, errorAt(base.At, "only maps can be merged")
		}
		for _, child := range base.children {
			if !seen[child.name] {
				seen[child.name] = true
				value.children = append(value.children, child)
			}
		}
	}
	return value, nil
}

// isAmbiguousKey reports whether Symfony may read a key differently than a standard parser. Symfony
// treats an anchor as part of the key, and ends an unquoted key between braces at the first space.
func isAmbiguousKey(parent, key *yaml.Node) bool {
	isUnquotedInBraces := parent.Style == yaml.FlowStyle && key.Style == 0
	endsAtSpace := isUnquotedInBraces && strings.Contains(key.Value, " ")
	return key.Anchor != "" || endsAtSpace
}
