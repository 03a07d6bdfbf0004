package symfonyyaml

import "errors"

// Kind is the kind of a Node.
type Kind int

// The kinds of nodes.
const (
	Null Kind = iota
	Bool
	Int
	Float
	Text
	List
	Map
	// Constant is a PHP constant or enum case, which is not evaluated.
	Constant
	// Tagged is a value with a custom tag, such as a service container tag.
	Tagged
)

// Node is a YAML value. Aliases share nodes, so a Node must not be modified.
type Node struct {
	Kind Kind
	// Text is "true" or "false", a decimal number, a string, or the source text of a constant.
	Text    string
	Items   []*Node
	Entries []Entry
	// Tag is the tag of a Tagged node without its exclamation mark. Value is the tagged value.
	Tag   string
	Value *Node
	At    Position
}

// Entry is a key-value pair of a map.
type Entry struct {
	Key string
	// Constant is true if the key is a PHP constant. Key then holds its source text.
	Constant bool
	At       Position
	Value    *Node
}

// Position is a location in the document. Line and Column start at 1, and Column counts runes.
type Position struct{ Line, Column int }

// Error describes input that Symfony would reject.
type Error struct {
	At      Position
	Message string
	// For ErrDuplicateKey, Key is the key and First is the position of its first occurrence.
	Key   string
	First Position
	cause error
}

func (e *Error) Error() string { return e.Message }

// Unwrap returns the sentinel errors that e matches, or nil.
func (e *Error) Unwrap() error { return e.cause }

var (
	// ErrDuplicateKey means that a map has the same key twice.
	ErrDuplicateKey = errors.New("duplicate key")
	// ErrDuplicateNullKey accompanies ErrDuplicateKey if the first value is null. Symfony accepted
	// this before version 8.
	ErrDuplicateNullKey = errors.New("duplicate key after a null value")
)

// The limits of Symfony's own parser.
const (
	// MaxDepth is how deep lists and maps may be nested.
	MaxDepth = 128
	// MaxAliases is how many aliases of lists and maps a document may contain.
	MaxAliases = 128
)

// mapping collects the entries of one map in order.
type mapping struct {
	entries []Entry
	index   map[string]int
	// merged is true after a merge key, when Symfony allows duplicate keys.
	merged bool
}

func newMapping() *mapping { return &mapping{index: map[string]int{}} }

func (m *mapping) set(entry Entry) error {
	i, repeated := m.index[entry.Key]
	if !repeated {
		m.index[entry.Key] = len(m.entries)
		m.entries = append(m.entries, entry)
		return nil
	}
	if !m.merged {
		first := m.entries[i]
		cause := ErrDuplicateKey
		if first.Value.Kind == Null {
			cause = errors.Join(ErrDuplicateKey, ErrDuplicateNullKey)
		}
		return &Error{At: entry.At, Message: "duplicate key", Key: entry.Key, First: first.At, cause: cause}
	}
	m.entries[i] = entry
	return nil
}

// add copies the entries of node whose keys m lacks. As in PHP, a list is keyed by index.
func (m *mapping) add(node *Node) {
	for _, entry := range node.pairs() {
		if _, exists := m.index[entry.Key]; !exists {
			m.index[entry.Key] = len(m.entries)
			m.entries = append(m.entries, entry)
		}
	}
}
