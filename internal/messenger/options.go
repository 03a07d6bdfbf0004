package messenger

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// SupportsOption says whether Symfony's own transport of this type has an option of this name.
func (t *Transport) SupportsOption(option string) bool {
	_, known := kinds[t.Type()].options[option]
	return known
}

// written are all options that the sources write out, those of the DSN's query last.
func (t *Transport) written() []Option { return slices.Concat(t.declared, t.queried) }

// Unrecognized are the options that Symfony's own transport of this type does not know.
func (t *Transport) Unrecognized() []Unrecognized {
	known := kinds[t.Type()]
	if known.anyOption {
		return nil
	}
	var found []Unrecognized
	add := func(key string, at Position, place, name string, options map[string]optionIs) {
		candidates := slices.Sorted(maps.Keys(options))
		if !slices.Contains(candidates, name) && !strings.ContainsRune(name, dsn.PlaceholderStart) {
			found = append(found, Unrecognized{Key: key, At: at, Place: place, Suggestion: resembling(name, candidates)})
		}
	}
	for _, option := range t.written() {
		if t.refuses(option) {
			found = append(found, Unrecognized{Key: option.shownKey(), At: option.keyAt(), Place: "option in a DSN of " + string(t.Type())})
		}
		add(option.shownKey(), option.keyAt(), "option of "+string(t.Type()), option.Name, known.options)
		for _, below := range option.below() {
			if names := known.below[option.Name]; len(below.path) == names.depth {
				add(below.key, below.at, names.what, below.path[names.depth-1], names.options)
			}
		}
	}
	return found
}

// shownKey is the option's path, without a name that may be a password.
func (o Option) shownKey() string {
	if o.fromDSN {
		return strings.TrimSuffix(o.Field.Key, o.Name+")") + shownName(o.Name) + ")"
	}
	return strings.TrimSuffix(o.Field.Key, o.Name) + MaskValue(o.Name)
}

// keyAt is where the option's name stands.
func (o Option) keyAt() Position {
	if o.fromDSN {
		return o.Field.At
	}
	return o.At
}

// belowOption is a name below an option, one or two deep.
type belowOption struct {
	path []string
	key  string
	at   Position
}

func (o Option) below() []belowOption {
	if o.fromDSN {
		if len(o.Sub) == 0 {
			return nil
		}
		shown := make([]string, 0, len(o.Sub))
		for _, name := range o.Sub {
			shown = append(shown, "["+shownName(name)+"]")
		}
		key := strings.TrimSuffix(o.shownKey(), ")") + strings.Join(shown, "") + ")"
		return []belowOption{{path: o.Sub[:min(len(o.Sub), 2)], key: key, at: o.Field.At}}
	}
	if o.Nested == nil {
		return nil
	}
	var names []belowOption
	for _, entry := range o.Nested.Entries {
		key := o.Field.Key + "." + MaskValue(entry.Key)
		names = append(names, belowOption{path: []string{entry.Key}, key: key, at: entry.At})
		for _, deeper := range entry.Value.Entries {
			names = append(names, belowOption{path: []string{entry.Key, deeper.Key}, key: key + "." + MaskValue(deeper.Key), at: deeper.At})
		}
	}
	return names
}

// InvalidNumbers are the options of which PHP expects a number from 0 and finds something
// else, which it takes for 0 or refuses.
func (t *Transport) InvalidNumbers() []Option {
	var wrong []Option
	for _, option := range t.written() {
		if kinds[t.Type()].options[option.Name] == number && len(option.Sub) == 0 && option.Field.IsSet() && !option.Field.IsUnknown() && !option.isNumber() {
			wrong = append(wrong, option)
		}
	}
	return wrong
}

func (o Option) isNumber() bool {
	if o.Field.Kind != Number && o.Field.Kind != Text {
		return false
	}
	value, err := strconv.ParseFloat(strings.TrimSpace(o.Field.Text()), 64)
	return err == nil && value >= 0 && !math.IsInf(value, 0) // false for NaN
}
