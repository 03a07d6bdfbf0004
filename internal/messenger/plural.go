package messenger

import "slices"

// In XML, each child of a node has an element of its own, with the singular of the node's name and its own name as an
// attribute. Symfony accepts the same in YAML: transport: { name: orders, dsn: 'amqp://' }.

// plural joins the singular of a key with the key that it stands for, and with the attribute that names a
// child; "" when the children have no names.
type plural struct{ one, all, attribute string }

// The singulars of Symfony 8.2's configuration tree. It knows no others.
var (
	messengerPlurals  = []plural{{"transport", "transports", "name"}, {"stop_worker_on_signal", "stop_worker_on_signals", ""}, {"bus", "buses", "name"}}
	transportPlurals  = []plural{{"option", "options", "key"}}
	busPlurals        = []plural{{"message", "messages", ""}}
	middlewarePlurals = []plural{{"argument", "arguments", ""}}
)

// plurals puts what stands under a singular in its place, as Symfony's ArrayNode::remapXml does.
func (l *loader) plurals(path string, entries []Entry, known []plural) []Entry {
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
			l.failures.add(singular.At, "%s%s stands beside %s, which Symfony refuses unless that is a list or map", path, name.one, name.all)
		case all >= 0: // Symfony then drops the singular
		case isArray(value) && len(pairsOf(value)) > 0 && isIndex(pairsOf(value)[0].Key):
			entries = append(entries, Entry{Key: name.all, At: singular.At, Value: value})
		case isArray(value) && name.attribute != "" && value.Get(name.attribute).IsNull():
			l.failures.add(singular.At, "%s%s is one of the %s, and has no key %s: did you mean %s?", path, name.one, name.all, name.attribute, name.all)
		case isArray(value), value.Kind == Text, value.Kind == Opaque, value.dynamic:
			list := &Value{Kind: List, Items: []*Value{value}, At: value.At}
			list.measure()
			entries = append(entries, Entry{Key: name.all, At: singular.At, Value: list})
		default:
			l.failures.add(singular.At, "%s%s is %s, where Symfony expects a string, a list or a map", path, name.one, value.Kind)
		}
	}
	return entries
}

// indexOf a key with a value; null is none.
func indexOf(entries []Entry, key string) int {
	return slices.IndexFunc(entries, func(entry Entry) bool { return entry.Key == key && !entry.Constant && !entry.Value.IsNull() })
}

// isArray says that PHP has an array for the value.
func isArray(value *Value) bool { return value.Kind == List || value.Kind == Map }

// namedChildren reads a node whose children may say their name themselves, with an attribute.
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
				l.failures.add(child.At, "%s is a list, and this item has no key %s: write a map of names", key, attribute)
				return nil
			}
			if taken[children[i].Key] {
				l.failures.add(child.At, "%s has two items of the name %s", key, MaskValue(children[i].Key))
				return nil
			}
		}
		taken[children[i].Key] = true
	}
	return children
}

// without an attribute, a map that has nothing else than the key value is that value.
func without(attribute string, value *Value) *Value {
	rest := *value
	rest.Entries = slices.DeleteFunc(slices.Clone(value.Entries), func(entry Entry) bool { return entry.Key == attribute })
	if len(rest.Entries) == 1 && rest.Entries[0].Key == "value" {
		return rest.Entries[0].Value
	}
	return &rest
}
