package messenger

import (
	"encoding/hex"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

type kind int

const (
	nullKind kind = iota
	boolKind
	textKind // a string or a number
	listKind
	mapKind
)

// Value is a node of the configuration. The zero value is null.
type Value struct {
	// Key is the path from the root, such as transports.orders.dsn.
	Key string
	// At is the position of the value's key or, if the value is absent, of its parent.
	At Position

	name     string // the last element of Key
	kind     kind
	text     string // may contain placeholders
	variable string // the environment variable that provides the whole value, if any
	children []Value
	// firstVariable is the environment variable that provides the start of the value, if any.
	firstVariable string
}

// Get returns the value at a path of keys, or null if it is absent. If the path leads through an
// unknown value, Get returns that value, because everything below it is unknown too.
func (v Value) Get(path ...string) Value {
	current := v
	for _, name := range path {
		if current.IsUnknown() {
			break
		}
		child := Value{At: current.At, name: name}
		if i := current.index(name); i >= 0 {
			child = current.children[i]
		}
		current = current.withKey(child)
	}
	return current
}

// Children returns the items of a list or the entries of a map, in order.
func (v Value) Children() []Value {
	children := make([]Value, len(v.children))
	for i, child := range v.children {
		children[i] = v.withKey(child)
	}
	return children
}

func (v Value) withKey(child Value) Value {
	child.Key = strings.TrimPrefix(v.Key+"."+MaskValue(placeholders.ReplaceAllString(child.name, "?")), ".")
	return child
}

func (v Value) index(name string) int {
	return slices.IndexFunc(v.children, func(child Value) bool { return child.name == name })
}

func (v Value) has(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return v.index(name) < 0 })
}

// withText returns a scalar with the key and position of v.
func (v Value) withText(text string) Value {
	return Value{Key: v.Key, At: v.At, name: v.name, kind: textKind, text: text}
}

// IsSet reports whether the value is present and not null.
func (v Value) IsSet() bool { return v.kind != nullKind }

// IsUnknown reports whether any part of a scalar could not be resolved.
func (v Value) IsUnknown() bool { return hasPlaceholder(v.text) }

// IsTrue reports whether PHP's boolean filter reads the value as true.
func (v Value) IsTrue() bool { return dsn.IsTrue(v.text) }

// IsFalse reports whether the value is the boolean false. The string "false" is not.
func (v Value) IsFalse() bool { return v.kind == boolKind && !v.IsTrue() }

// Text returns a scalar, or "" if the value is unset, unknown or a collection.
func (v Value) Text() string {
	if v.IsUnknown() {
		return ""
	}
	return v.text
}

// Duration returns the value times unit, capped to fit a time.Duration. It returns false unless the
// value is a non-negative number.
func (v Value) Duration(unit time.Duration) (time.Duration, bool) {
	number, ok := dsn.ParseNumber(v.text)
	switch {
	case !ok || number < 0:
		return 0, false
	case number*float64(unit) >= math.MaxInt64:
		return time.Duration(math.MaxInt64).Truncate(24 * time.Hour), true
	}
	return time.Duration(math.Round(number * float64(unit))), true
}

// A placeholder stands for an unresolved part of a string, such as a parameter or, if marked with $,
// a variable. It contains the original text, so that equal references compare equal. The text is
// hex-encoded, so that the DSN parser finds no separators in it.
var placeholders = regexp.MustCompile(string(dsn.PlaceholderStart) + `(\$?)([0-9a-f]*)` + string(dsn.PlaceholderEnd))

func unknown(source string) string {
	return fmt.Sprintf("%c%x%c", dsn.PlaceholderStart, source, dsn.PlaceholderEnd)
}

func unknownVariable(name string) string {
	return fmt.Sprintf("%c$%x%c", dsn.PlaceholderStart, name, dsn.PlaceholderEnd)
}

func hasPlaceholder(text string) bool { return strings.ContainsRune(text, dsn.PlaceholderStart) }

// MissingVariables returns the variables that an unknown value needs. It returns nil if the value
// also needs a parameter or a PHP constant.
func (v Value) MissingVariables() []string {
	var names []string
	for _, match := range placeholders.FindAllStringSubmatch(v.text, -1) {
		name, err := hex.DecodeString(match[2])
		if err != nil || match[1] == "" {
			return nil
		}
		names = append(names, MaskValue(string(name)))
	}
	return names
}

// Variable returns the environment variable that provides the whole value, or "".
func (v Value) Variable() string { return MaskValue(v.variable) }

// IsVariable reports whether an environment variable provides the whole value.
func (v Value) IsVariable() bool { return v.variable != "" }
