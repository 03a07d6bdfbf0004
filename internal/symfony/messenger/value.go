package messenger

// Kind is the kind of a Value.
type Kind int

// The kinds of values.
const (
	Null Kind = iota
	Bool
	Number
	Text
	List
	Map
	// Opaque is a value that only PHP can evaluate, such as !php/const or a container tag.
	Opaque
)

func (k Kind) String() string {
	return [...]string{"null", "a boolean", "a number", "a string", "a list", "a map", "a PHP constant or tagged value"}[k]
}

// Value is a configuration node. YAML aliases share nodes, so a Value must not be modified.
type Value struct {
	Kind Kind
	// Text is the string form of a scalar, or the source text of an Opaque value.
	Text    Expression
	Items   []*Value
	Entries []Entry
	At      Position

	// dynamic is true if the value came from an environment variable.
	dynamic bool
	// types lists the possible types of a dynamic value. See providedTypes.
	types []string
	// isFloat is true if Symfony parses the number as a float, which includes 1e3 and +1.
	isFloat bool
	// tagged is true for an Opaque value with a service container tag. Such a value is an object,
	// so it is invalid in a scalar node.
	tagged bool
	size   int // number of nodes with aliases expanded
}

// Entry is a key-value pair of a map.
type Entry struct {
	Key   string
	At    Position
	Value *Value
	// Constant is true if the key is a !php/const or !php/enum. Key then holds its source text.
	Constant bool
}

// Get returns the value of a key, or nil if the key is absent or v is nil.
func (v *Value) Get(key string) *Value {
	if v == nil {
		return nil
	}
	for _, entry := range v.Entries {
		if entry.Key == key {
			return entry.Value
		}
	}
	return nil
}

// IsNull reports whether the value is absent or null.
func (v *Value) IsNull() bool { return v == nil || v.Kind == Null }

// measure sets v.size from the sizes of its children, capped at maxValues+1.
func (v *Value) measure() {
	v.size = 1
	for _, item := range v.Items {
		v.size = min(v.size+item.size, maxValues+1)
	}
	for _, entry := range v.Entries {
		v.size = min(v.size+entry.Value.size, maxValues+1)
	}
}
