package messenger

import "slices"

// Symfony's XML format writes each child as an element with a singular name. The same form is valid
// in YAML: transport: { name: orders, dsn: 'amqp://' }.

// plural maps a singular key to its plural. attribute is the key that holds a child's name, or ""
// if the children are unnamed.
type plural struct{ one, all, attribute string }

// All singular keys of Symfony 8.2's configuration tree.
var (
	messengerPlurals = []plural{
		{"transport", "transports", "name"}, {"stop_worker_on_signal", "stop_worker_on_signals", ""},
		{"bus", "buses", "name"},
	}
	transportPlurals  = []plural{{"option", "options", "key"}}
	busPlurals        = []plural{{"message", "messages", ""}}
	middlewarePlurals = []plural{{"argument", "arguments", ""}}
)

// pluralize rewrites singular keys to their plural form, like Symfony's ArrayNode::remapXml.
func (l *loader) pluralize(path string, entries []Entry, known []plural) []Entry {
	for _, name := range known {
		one := indexOf(entries, name.one)
		if one < 0 {
			continue
		}
		singular := entries[one]
		entries = slices.Delete(slices.Clone(entries), one, one+1)
		all := indexOf(entries, name.all)
		switch value := singular.Value; {
		case all >= 0 && !isArray(entries[all].Value):
			l.failures.add(singular.At, "%s%s can only be combined with %s if that is a list or map", path, name.one,
				name.all)
		case all >= 0: // Symfony then drops the singular
		case isArray(value) && len(pairsOf(value)) > 0 && isIndex(pairsOf(value)[0].Key):
			entries = append(entries, Entry{Key: name.all, At: singular.At, Value: value})
		case isArray(value) && name.attribute != "" && value.Get(name.attribute).IsNull():
			l.failures.add(singular.At, "%s%s declares one of the %s and needs the key %q: did you mean %s?", path,
				name.one, name.all, name.attribute, name.all)
		case isArray(value), value.Kind == Text, value.Kind == Opaque, value.dynamic:
			list := &Value{Kind: List, Items: []*Value{value}, At: value.At}
			list.measure()
			entries = append(entries, Entry{Key: name.all, At: singular.At, Value: list})
		default:
			l.failures.add(singular.At, "%s%s is %s, not a string, list or map", path, name.one, value.Kind)
		}
	}
	return entries
}

// indexOf returns the index of key in entries, or -1 if it is absent or null.
func indexOf(entries []Entry, key string) int {
	return slices.IndexFunc(entries,
		func(entry Entry) bool { return entry.Key == key && !entry.Constant && !entry.Value.IsNull() })
}

// isArray reports whether value is an array in PHP.
func isArray(value *Value) bool { return value.Kind == List || value.Kind == Map }

// namedChildren is like children, but a child may set its own name with the given attribute.
func (l *loader) namedChildren(attribute, key string, entry Entry) []Entry {
	children := l.children(key, entry)
	taken := map[string]bool{}
	for i, child := range children {
		if isArray(child.Value) {
			name := child.Value.Get(attribute)
			switch {
			case !name.IsNull():
				children[i].Key, children[i].Value = textOf(name), without(attribute, child.Value)
			case entry.Value.Kind == List:
				l.failures.add(child.At, "%s is a list, but this item lacks the key %s: use a map of names", key, attribute)
				return nil
			}
			if taken[children[i].Key] {
				l.failures.add(child.At, "%s has two items named %s", key, MaskValue(children[i].Key))
				return nil
			}
		}
		taken[children[i].Key] = true
	}
	return children
}

// without removes an attribute from a map. If only the key "value" remains, it returns that key's value.
func without(attribute string, value *Value) *Value {
	rest := *value
	rest.Entries = slices.DeleteFunc(slices.Clone(value.Entries), func(entry Entry) bool { return entry.Key == attribute })
	if len(rest.Entries) == 1 && rest.Entries[0].Key == "value" {
		return rest.Entries[0].Value
	}
	return &rest
}
