package messenger

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// SupportsOption reports whether Symfony's bridge for this transport type has the named option.
func (t *Transport) SupportsOption(option string) bool {
	_, known := kinds[t.Type()].options[option]
	return known
}

// explicitOptions returns the options from the options map, followed by those from the DSN's query.
func (t *Transport) explicitOptions() []Option { return slices.Concat(t.declared, t.queried) }

// Unrecognized returns the options that Symfony's bridge for this transport type does not support.
func (t *Transport) Unrecognized() []Unrecognized {
	known := kinds[t.Type()]
	if known.anyOption {
		return nil
	}
	var found []Unrecognized
	add := func(key string, at Position, label, name string, options map[string]optionType) {
		candidates := slices.Sorted(maps.Keys(options))
		if !slices.Contains(candidates, name) && !strings.ContainsRune(name, dsn.PlaceholderStart) {
			found = append(found, Unrecognized{Key: key, At: at, Label: label, Suggestion: closestName(name, candidates)})
		}
	}
	for _, option := range t.explicitOptions() {
		if t.invalidInDSN(option) {
			found = append(found, Unrecognized{
				Key:   option.maskedKey(),
				At:    option.keyAt(),
				Label: string(t.Type()) + " DSN option",
			})
		}
		add(option.maskedKey(), option.keyAt(), string(t.Type())+" option", option.Name, known.options)
		for _, child := range option.nestedKeys() {
			if names := known.nested[option.Name]; len(child.path) == names.depth {
				add(child.key, child.at, names.label, child.path[names.depth-1], names.options)
			}
		}
	}
	return found
}

// maskedKey returns the option's path, masking a name that may be a password.
func (o Option) maskedKey() string {
	if o.fromDSN {
		return strings.TrimSuffix(o.Field.Key, o.Name+")") + maskName(o.Name) + ")"
	}
	return strings.TrimSuffix(o.Field.Key, o.Name) + MaskValue(o.Name)
}

// keyAt returns the position of the option's name.
func (o Option) keyAt() Position {
	if o.fromDSN {
		return o.Field.At
	}
	return o.At
}

// nestedKey is a key one or two levels under an option.
type nestedKey struct {
	path []string
	key  string
	at   Position
}

func (o Option) nestedKeys() []nestedKey {
	if o.fromDSN {
		if len(o.Sub) == 0 {
			return nil
		}
		shown := make([]string, 0, len(o.Sub))
		for _, name := range o.Sub {
			shown = append(shown, "["+maskName(name)+"]")
		}
		key := strings.TrimSuffix(o.maskedKey(), ")") + strings.Join(shown, "") + ")"
		return []nestedKey{{path: o.Sub[:min(len(o.Sub), 2)], key: key, at: o.Field.At}}
	}
	if o.Nested == nil {
		return nil
	}
	var names []nestedKey
	for _, entry := range o.Nested.Entries {
		key := o.Field.Key + "." + MaskValue(entry.Key)
		names = append(names, nestedKey{path: []string{entry.Key}, key: key, at: entry.At})
		for _, deeper := range entry.Value.Entries {
			names = append(names, nestedKey{
				path: []string{entry.Key, deeper.Key},
				key:  key + "." + MaskValue(deeper.Key),
				at:   deeper.At,
			})
		}
	}
	return names
}

// InvalidNumbers returns the numeric options whose value is not a non-negative number. PHP either
// rejects such a value or converts it to 0.
func (t *Transport) InvalidNumbers() []Option {
	var wrong []Option
	for _, option := range t.explicitOptions() {
		if kinds[t.Type()].options[option.Name] == number && len(option.Sub) == 0 && option.Field.IsSet() &&
			!option.Field.IsUnknown() && !option.isNumber() {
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

// CertificateFile is a transport option that refers to a TLS file.
type CertificateFile struct {
	// Key is the option's path, safe to print.
	Key string
	At  Position
	// IsCA is true for a CA bundle and false for a client certificate or key.
	IsCA bool
}

// certificateOptions maps the AMQP and Redis options that refer to TLS files to whether the file is
// a CA bundle. The Redis options are nested under ssl.
var certificateOptions = map[string]bool{
	"cacert": true, "cafile": true, "capath": true, "cert": false, "local_cert": false, "local_pk": false, "key": false,
}

// CertificateFiles returns the transport's options that refer to TLS files.
func (t *Transport) CertificateFiles() []CertificateFile {
	var files []CertificateFile
	add := func(name, key string, at Position) {
		if isAuthority, names := certificateOptions[name]; names {
			files = append(files, CertificateFile{Key: key, At: at, IsCA: isAuthority})
		}
	}
	for _, option := range t.explicitOptions() {
		if t.SupportsOption(option.Name) && option.Field.IsSet() && len(option.Sub) == 0 {
			add(option.Name, option.maskedKey(), option.keyAt())
		}
		for _, below := range option.nestedKeys() {
			if option.Name == "ssl" && len(below.path) == 1 {
				add(below.path[0], below.key, below.at)
			}
		}
	}
	return files
}

// KeepsHandled returns the options that make the broker keep messages that may have been handled.
// An option with an unknown value is included.
func (t *Transport) KeepsHandled() []Field {
	if keepsHandled := kinds[t.Type()].keepsHandled; keepsHandled != nil {
		return keepsHandled(t)
	}
	return nil
}

// deadLetters returns the x-dead-letter-exchange arguments of the transport's RabbitMQ queues.
func (t *Transport) deadLetters() []Field {
	below := []string{"arguments", "x-dead-letter-exchange"}
	var found []Field
	for _, option := range t.explicitOptions() {
		switch {
		case option.Name != "queues":
		case option.fromDSN && len(option.Sub) > 0 && slices.Equal(option.Sub[1:], below):
			found = append(found, option.Field)
		case option.Field.IsUnknown():
			found = append(found, option.Field)
		case option.Nested != nil:
			for _, queue := range option.Nested.Entries {
				if field := nestedField(option.Field.Key+"."+MaskValue(queue.Key), queue.Value, below); field.IsSet() {
					found = append(found, field)
				}
			}
		}
	}
	return found
}

// nestedField returns the field at a path of keys under value. It stops early at an unknown value.
func nestedField(key string, value *Value, names []string) Field {
	if value.IsNull() {
		return Field{}
	}
	if field := fieldOf(key, value); len(names) == 0 || field.IsUnknown() {
		return field
	}
	return nestedField(key+"."+names[0], value.Get(names[0]), names[1:])
}
