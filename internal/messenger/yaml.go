package messenger

import (
	"errors"
	"strings"

	"github.com/messaginginbox/operator/internal/symfonyyaml"
)

// parse reads one source as Symfony's YAML component would.
func parse(source Source) (*Value, error) {
	if err := source.admit(); err != nil {
		return nil, err
	}
	if language := source.foreign(); language != "" {
		return nil, errorAt(Position{File: source.Name, Line: 1, Column: 1}, "this is %s, which is not executed here: let Symfony write it as YAML with %s, and name the file messenger.yaml instead", language, DebugConfig)
	}
	node, err := symfonyyaml.Parse(withoutTitle(string(source.Content)))
	if err != nil {
		return nil, syntaxError(source, err)
	}
	reader := nodeReader{file: source.Name, done: map[*symfonyyaml.Node]*Value{}}
	return reader.read(node)
}

func syntaxError(source Source, err error) error {
	refused, ok := errors.AsType[*symfonyyaml.Error](err)
	if !ok {
		return errorAt(Position{File: source.Name}, "not valid YAML: %s", err)
	}
	at := Position{File: source.Name, Line: refused.At.Line, Column: refused.At.Column}
	if errors.Is(err, symfonyyaml.ErrRepeated) {
		first := Position{File: source.Name, Line: refused.First.Line, Column: refused.First.Column}
		return errorAt(at, "the key %q is repeated: it is already at %s, and Symfony refuses a key that comes twice", MaskValue(refused.Key), first)
	}
	return errorAt(at, "%s", refused.Message)
}

// nodeReader turns nodes into values. An anchor is read once and shared, so a document of
// nested aliases costs no more than its text.
type nodeReader struct {
	file string
	done map[*symfonyyaml.Node]*Value
	// written counts values, and the entries that merge keys copied: copies are not shared.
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
		return nil, errorAt(value.At, "written out, this is more than %d values", maxValues)
	}
	switch node.Kind {
	case symfonyyaml.Bool:
		value.Kind, value.Text = Bool, literal(node.Text)
	case symfonyyaml.Int, symfonyyaml.Float:
		value.Kind, value.Text, value.fraction = Number, literal(node.Text), node.Kind == symfonyyaml.Float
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
		return nil, errorAt(value.At, "written out, this is more than %d values", maxValues)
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
		value.Entries = append(value.Entries, Entry{Key: entry.Key, Constant: entry.Constant, At: r.at(entry.At), Value: read})
	}
	return nil
}
