package messenger

import (
	"errors"
	"path"
	"regexp"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/symfonyyaml"
)

// parse reads one source as Symfony's YAML component would.
func parse(source Source) (*Value, error) {
	if err := source.validate(); err != nil {
		return nil, err
	}
	if language := source.unsupportedFormat(); language != "" {
		return nil, errorAt(Position{File: source.Name, Line: 1, Column: 1},
			"%s configuration is not supported: run %s and pass that file instead", language, DebugConfig)
	}
	node, err := symfonyyaml.Parse(withoutTitle(string(source.Content)))
	if err != nil {
		return nil, syntaxError(source, err)
	}
	reader := nodeReader{file: source.Name, done: map[*symfonyyaml.Node]*Value{}}
	return reader.read(node)
}

func syntaxError(source Source, err error) error {
	syntaxErr, ok := errors.AsType[*symfonyyaml.Error](err)
	if !ok {
		return errorAt(Position{File: source.Name}, "not valid YAML: %s", err)
	}
	at := Position{File: source.Name, Line: syntaxErr.At.Line, Column: syntaxErr.At.Column}
	if errors.Is(err, symfonyyaml.ErrDuplicateKey) {
		first := Position{File: source.Name, Line: syntaxErr.First.Line, Column: syntaxErr.First.Column}
		return errorAt(at, "duplicate key %q, first defined at %s: remove one of them", MaskValue(syntaxErr.Key), first)
	}
	return errorAt(at, "%s", syntaxErr.Message)
}

// nodeReader converts YAML nodes to values. It converts an anchored node once and shares the
// result, so nested aliases cannot cause exponential work.
type nodeReader struct {
	file string
	done map[*symfonyyaml.Node]*Value
	// written counts values and map entries, including the copies made by merge keys.
	written int
}

func (r *nodeReader) at(position symfonyyaml.Position) Position {
	return Position{File: r.file, Line: position.Line, Column: position.Column}
}

func (r *nodeReader) read(node *symfonyyaml.Node) (*Value, error) {
	if value, ok := r.done[node]; ok {
		return value, nil
	}
	value := &Value{At: r.at(node.At)}
	if r.written += 1 + len(node.Entries); r.written > 2*maxValues {
		return nil, errorAt(value.At, "this expands to more than %d values", maxValues)
	}
	switch node.Kind {
	case symfonyyaml.Bool:
		value.Kind, value.Text = Bool, literal(node.Text)
	case symfonyyaml.Int, symfonyyaml.Float:
		value.Kind, value.Text, value.isFloat = Number, literal(node.Text), node.Kind == symfonyyaml.Float
	case symfonyyaml.Text:
		value.Kind, value.Text = Text, literal(node.Text)
	case symfonyyaml.Constant:
		value.Kind, value.Text = Opaque, literal(node.Text)
	case symfonyyaml.Tagged:
		value.Kind, value.tagged = Opaque, true
		value.Text = literal(strings.TrimSpace("!" + node.Tag + " " + node.Value.Text))
	case symfonyyaml.List, symfonyyaml.Map:
		if err := r.readCollection(value, node); err != nil {
			return nil, err
		}
	}
	if value.measure(); value.size > maxValues {
		return nil, errorAt(value.At, "this expands to more than %d values", maxValues)
	}
	r.done[node] = value
	return value, nil
}

func (r *nodeReader) readCollection(value *Value, node *symfonyyaml.Node) error {
	value.Kind = Map
	if node.Kind == symfonyyaml.List {
		value.Kind = List
	}
	for _, item := range node.Items {
		read, err := r.read(item)
		if err != nil {
			return err
		}
		value.Items = append(value.Items, read)
	}
	for _, entry := range node.Entries {
		read, err := r.read(entry.Value)
		if err != nil {
			return err
		}
		value.Entries = append(value.Entries, Entry{
			Key:      entry.Key,
			Constant: entry.Constant,
			At:       r.at(entry.At),
			Value:    read,
		})
	}
	return nil
}

// DebugConfig is the command that exports Messenger's configuration as YAML. Before Symfony 8.2 its
// argument was "framework messenger" (UPGRADE-8.2.md).
const DebugConfig = "bin/console debug:config messenger --format=yaml --env=prod > messenger.yaml"

// unsupportedFormat returns "PHP" or "XML" if the source is in that format, and "" otherwise.
func (s Source) unsupportedFormat() string {
	start := strings.TrimLeft(strings.TrimPrefix(string(s.Content[:min(len(s.Content), 512)]), "\ufeff"), " \t\r\n")
	switch {
	case strings.HasPrefix(start, "<?php"), path.Ext(s.Name) == ".php":
		return "PHP"
	case strings.HasPrefix(start, "<?xml"), strings.HasPrefix(start, "<container"), path.Ext(s.Name) == ".xml":
		return "XML"
	}
	return ""
}

// titlePattern matches the heading that debug:config prints when run without --format.
var titlePattern = regexp.MustCompile(`^\s*Current configuration for [^\n]*\n[ \t]*=+[ \t\r]*(?:\n|$)`)

// withoutTitle replaces the debug:config heading with blank lines, which preserves line numbers.
func withoutTitle(content string) string {
	title := titlePattern.FindString(content)
	return strings.Repeat("\n", strings.Count(title, "\n")) + content[len(title):]
}

// isDump reports whether root is debug:config output, which lacks the messenger root key. Symfony
// would reject this layout in an application file, so it is unambiguous.
func isDump(root *Value) bool {
	if root.Get("transports").IsNull() && root.Get("buses").IsNull() {
		return false
	}
	for _, entry := range root.Entries {
		if entry.Key == "framework" || entry.Key == "messenger" || entry.Key == "imports" || entry.Key == "services" ||
			strings.HasPrefix(entry.Key, "when@") {
			return false
		}
	}
	return true
}
