package messenger

import (
	"math"
	"slices"
	"strings"
)

// checkTransport refuses what Symfony refuses of the keys on which nothing here depends.
func (l *loader) checkTransport(path string, child Entry) {
	switch child.Key {
	case "sign":
		l.boolean(path, child)
	case "priority":
		l.wholeNumber(path, child)
	case "claim_check":
		l.claimCheck(path, child)
	}
}

// deduplication names the factory of the locks by which Symfony recognises a message that is sent twice.
func (l *loader) deduplication(entry Entry) {
	for _, child := range normalize(l.children("deduplication", entry)) {
		l.recognize([]string{"lock_factory"}, "key of deduplication", "deduplication.", child)
		l.scalar("deduplication."+child.Key, child)
	}
}

var claimSize = numberNode{whole: true, least: 1, most: math.Inf(1)}

// claimCheck needs both of its keys: Symfony knows a default of neither.
func (l *loader) claimCheck(path string, entry Entry) {
	children := normalize(l.children(path, entry))
	missing := slices.DeleteFunc([]string{"cache_pool", "max_size"}, func(key string) bool {
		return slices.ContainsFunc(children, func(child Entry) bool { return child.Key == key })
	})
	if len(missing) > 0 {
		l.failures.add(entry.At, "%s lacks %s: Symfony asks for both cache_pool and max_size", path, strings.Join(missing, " and "))
		return
	}
	for _, child := range children {
		switch key := path + "." + child.Key; child.Key {
		case "cache_pool":
			if field := l.scalar(key, child); field.IsSet() && !field.IsUnknown() && field.Text() == "" {
				l.failures.add(field.At, "%s is empty: name a service", key)
			}
		case "max_size":
			field := l.scalar(key, child)
			l.number(field, child.Value, claimSize)
			l.checkRange(field, claimSize)
		default:
			l.failures.add(child.At, "%s", Unrecognized{Key: path + "." + MaskValue(child.Key), Place: "key of a claim check", Suggestion: resembling(child.Key, []string{"cache_pool", "max_size"})})
		}
	}
}

// wholeNumber reads a node that Symfony declares as an integer of any size.
func (l *loader) wholeNumber(path string, entry Entry) Field {
	field := l.scalar(path, entry)
	l.number(field, entry.Value, numberNode{whole: true})
	return field
}

// checkMessages refuses what is no list of classes. A class alone is one too.
func (l *loader) checkMessages(path string, entry Entry) {
	if entry.Value.Kind == Text {
		return
	}
	for _, class := range l.children(path, entry) {
		l.scalar(path, class)
	}
}
