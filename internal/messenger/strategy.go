package messenger

import (
	"maps"
	"slices"
	"strings"
)

// strategyNode is a map of numbers, or the name of a service that decides in their place.
type strategyNode struct {
	// what it is, for a message.
	what    string
	numbers map[string]numberNode
	// besideService is the number that Symfony accepts beside a service; "" when there is none.
	besideService string
}

func (n strategyNode) keys() []string {
	return slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(n.numbers)), "service")))
}

// isService says that a text stands for a whole strategy.
func isService(value *Value) bool {
	return value.Kind == Text || value.Kind == Opaque && !value.tagged
}

// mergeStrategy reads a map, or the name of a service alone, into the fields of a strategy.
func (l *loader) mergeStrategy(node strategyNode, field func(key string) *Field, path string, entry Entry) {
	if isService(entry.Value) { // 8.2
		*field("service") = l.named(l.scalar(path, entry))
		return
	}
	var service, others bool
	for _, child := range normalize(l.children(path, entry)) {
		read := l.scalar(path+"."+child.Key, child)
		number, known := node.numbers[child.Key]
		switch {
		case child.Key == "service":
			read = l.named(read)
			service = read.IsSet()
		case known:
			l.number(read, child.Value, number)
			others = others || read.IsSet() && child.Key != node.besideService
		default:
			l.refuseOption(node, path, child)
			continue
		}
		*field(child.Key) = read
	}
	if service && others {
		l.failures.add(entry.At, "%s has a service and other options: Symfony allows one or the other", path)
	}
}

func (l *loader) refuseOption(node strategyNode, path string, child Entry) {
	unknown := Unrecognized{Key: path + "." + MaskValue(child.Key), Place: "option of " + node.what, Suggestion: resembling(child.Key, node.keys())}
	if unknown.Suggestion != "" {
		l.failures.add(child.At, "%s", unknown)
		return
	}
	l.failures.add(child.At, "%s: it knows %s", unknown, strings.Join(node.keys(), ", "))
}

// finishStrategy checks how large the numbers are: of several files, only the last number counts.
func (l *loader) finishStrategy(node strategyNode, field func(key string) *Field) {
	for _, key := range node.keys() {
		if number, ok := node.numbers[key]; ok {
			l.checkRange(*field(key), number)
		}
	}
}
