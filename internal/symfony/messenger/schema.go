package messenger

import (
	"strconv"
	"strings"
)

// schema describes how a node of Messenger's configuration is abbreviated and merged. If the fields
// keys and each are both nil, the node is a leaf, which later files replace as a whole.
type schema struct {
	// keys holds the schema of every key of a map with fixed keys.
	keys map[string]*schema
	// each is the schema of all entries of a map with arbitrary keys, such as transports.
	each *schema
	// shorthand is the key to set if a string is written instead of the map. For example, a transport
	// that is written as a string sets dsn.
	shorthand string
	// enables is true if writing the map implies enabled: true.
	enables bool
	// kind is the required kind of a leaf. nullKind allows any value, even an unresolved one.
	kind kind
	// inlined is true if Symfony reads a boolean leaf's variable while it compiles the container.
	inlined bool
}

var (
	anyLeaf  = &schema{}
	boolLeaf = &schema{kind: boolKind}
	nameLeaf = &schema{kind: textKind}
)

// messengerSchema has the keys of all versions up to Symfony 8.2.
var messengerSchema = &schema{keys: map[string]*schema{
	"enabled": boolLeaf, "identity_stamps": boolLeaf, "reject_redelivered_messages": boolLeaf,
	"default_bus": nameLeaf, "failure_transport": nameLeaf,
	"deduplication": anyLeaf, "reset_on_message": anyLeaf, "routing": anyLeaf, "serializer": anyLeaf,
	"stop_worker_on_signals": anyLeaf,
	"transports":             {each: transportSchema},
	"buses":                  {each: busSchema},
}}

var transportSchema = &schema{shorthand: "dsn", keys: map[string]*schema{
	"dsn": anyLeaf, "outbox": anyLeaf, "failure_transport": nameLeaf,
	"claim_check": anyLeaf, "priority": anyLeaf, "rate_limiter": anyLeaf, "serializer": anyLeaf, "sign": anyLeaf,
	"options": {each: anyLeaf},
	"inbox": {enables: true, keys: map[string]*schema{
		"enabled":    {kind: boolKind, inlined: true},
		"connection": nameLeaf, "table_name": nameLeaf, "retention": anyLeaf,
	}},
	"retry_strategy": {shorthand: "service", keys: map[string]*schema{
		"service": nameLeaf, "max_retries": anyLeaf,
		"delay": anyLeaf, "multiplier": anyLeaf, "max_delay": anyLeaf, "jitter": anyLeaf,
	}},
	"cooldown_strategy": {shorthand: "service", enables: true, keys: map[string]*schema{
		"enabled": boolLeaf, "service": nameLeaf, "failure_threshold": anyLeaf,
		"delay": anyLeaf, "multiplier": anyLeaf, "max_delay": anyLeaf, "jitter": anyLeaf,
	}},
}}

var busSchema = &schema{keys: map[string]*schema{
	"middleware": anyLeaf, "messages": anyLeaf, "unwrap_exceptions": anyLeaf,
	"default_middleware": {shorthand: "allow_no_handlers", enables: true, keys: map[string]*schema{
		"enabled": boolLeaf, "allow_no_handlers": anyLeaf, "allow_no_senders": anyLeaf,
	}},
}}

// merge returns base with value merged into it.
func (c *Configuration) merge(base, value Value, s *schema) (Value, error) {
	if s.keys == nil && s.each == nil {
		return c.leaf(value, s)
	}
	entries, ok := s.entries(value)
	if !ok {
		return base, c.unsupported(value, "is not a map")
	}
	if !base.IsSet() {
		base = Value{At: value.At, name: value.name, kind: mapKind}
	}
	for _, entry := range entries {
		child := s.each
		if child == nil {
			entry.name = strings.ReplaceAll(entry.name, "-", "_")
			child = s.keys[entry.name]
		}
		switch {
		case child == nil && c.Complete: // Symfony accepted the key, so it belongs to a later version.
			continue
		case child == nil || !isName(entry.name):
			return base, c.unsupported(entry.withText(entry.name), "is not a supported key")
		case len(base.children) > maxEntries:
			return base, errorAt(value.At, "%s has more than %d entries", value.Key, maxEntries)
		case !base.has(entry.name):
			base.children = append(base.children, Value{name: entry.name})
		}
		i := base.index(entry.name)
		var err error
		if base.children[i], err = c.merge(base.children[i], entry, child); err != nil {
			return base, err
		}
	}
	return base, nil
}

// entries returns the entries of a map in its long form. It returns false for an unsupported form.
func (s *schema) entries(value Value) ([]Value, bool) {
	var entries []Value
	isSwitch := value.kind == boolKind || value.kind == nullKind
	togglesSection := isSwitch && s.keys["enabled"] != nil
	if s.enables || togglesSection {
		entries = []Value{{At: value.At, name: "enabled", kind: boolKind, text: strconv.FormatBool(!value.IsFalse())}}
		if value.kind == boolKind && s.keys["enabled"].inlined {
			entries[0].variable = value.variable
		}
	}
	switch value.kind {
	case textKind:
		value.name = s.shorthand
		return append(entries, value), s.shorthand != "" && (!s.enables || !value.IsUnknown())
	case listKind:
		return entries, len(value.children) == 0
	case boolKind:
		return entries, len(entries) > 0
	default:
		return append(entries, value.Children()...), true
	}
}

func (c *Configuration) leaf(value Value, s *schema) (Value, error) {
	switch want := s.kind; {
	case s.inlined && value.variable != "" && !value.IsUnknown():
		value.text = strconv.FormatBool(value.IsTrue())
		value.kind = boolKind
	case want == boolKind && (!value.IsSet() || value.variable != ""):
		// Symfony reads null as true. A variable that is not inlined is also true, because Symfony
		// tests its non-empty placeholder. An unknown one counts as true, which keeps more records.
		value.text = "true"
		value.kind = boolKind
	case want == boolKind && value.kind != boolKind:
		return value, c.unsupported(value, "is neither true nor false")
	case want == textKind && value.IsSet():
		if value.kind != textKind || !isName(value.text) {
			return value, c.unsupported(value, "is not a name")
		}
	}
	return value, nil
}

// isName reports whether text is known and safe to print. A misplaced DSN is not.
func isName(text string) bool {
	const maxName = 1000
	if len(text) > maxName || hasPlaceholder(text) {
		return false
	}
	return !strings.Contains(text, "://") && MaskValue(text) == text
}

func (c *Configuration) unsupported(value Value, problem string) error {
	switch {
	case value.IsUnknown():
		return errorAt(value.At, "%s is unknown. %s", value.Key, c.Advice(value))
	case c.Complete:
		return errorAt(value.At, "%s %s", value.Key, problem)
	}
	return errorAt(value.At, "%s %s. If Symfony accepts it, add --console or pass the output of %q.", value.Key, problem, c.DumpCommand())
}
