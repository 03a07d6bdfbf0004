package messenger

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// finish completes and validates the configuration after all sources are merged.
func (l *loader) finish() {
	configuration := l.configuration
	if bus := configuration.DefaultBus; bus.Text() != "" &&
		(len(configuration.Buses) > 0 || bus.Text() != "messenger.bus.default" && !configuration.mayDeclareMore()) &&
		!slices.ContainsFunc(configuration.Buses, func(b *Bus) bool { return b.Name == bus.Text() }) {
		l.failures.add(bus.At, "default_bus %q is not a declared bus", MaskValue(bus.Text()))
	}
	if len(configuration.Buses) > 1 && !configuration.DefaultBus.IsSet() {
		l.failures.add(configuration.Buses[1].At, "%d buses are declared without a default: set default_bus",
			len(configuration.Buses))
	}
	if bus := configuration.WithoutBus; bus.Key != "" && configuration.Enabled && !configuration.mayDeclareMore() {
		l.failures.add(bus.At, "buses is empty, so Symfony cannot compile its container: declare a bus or remove the key")
	}
	for _, transport := range configuration.Transports {
		transport.parseDSN()
		l.finishStrategy(retryStrategy, transport.Retry.field)
		l.finishStrategy(cooldownStrategy, transport.Cooldown.field)
		l.finishInbox(transport)
	}
	l.addOutboxes()
	l.finishRoutes()
}

// finishRoutes rejects routes without a declared transport. It accepts an undeclared name that a
// PHP constant or an unread file could declare.
func (l *loader) finishRoutes() {
	configuration := l.configuration
	for _, route := range configuration.Routes {
		if len(route.Senders) == 0 {
			l.failures.add(route.At, "routing.%s has no transport: add at least one", MaskValue(route.Message))
		}
	}
	if len(configuration.UnknownKeys) > 0 || configuration.mayDeclareMore() || !configuration.Enabled {
		return
	}
	for _, route := range configuration.Routes {
		for _, sender := range route.Senders {
			name := strings.TrimPrefix(sender.Text(), "messenger.transport.")
			if name != "" && configuration.Transport(name) == nil && configuration.Transport(sender.Text()) == nil {
				l.failures.add(sender.At,
					"routing.%s uses the undeclared transport %q: also pass the file that declares it",
					MaskValue(route.Message), MaskValue(name))
			}
		}
	}
}

// checkTransport validates the transport keys whose values this package does not use.
func (l *loader) checkTransport(path string, child Entry) {
	switch child.Key {
	case "sign":
		l.boolean(path, child)
	case "priority":
		l.integer(path, child)
	case "claim_check":
		l.checkClaimCheck(path, child)
	}
}

// checkDeduplication validates the deduplication section, which selects a lock factory.
func (l *loader) checkDeduplication(entry Entry) {
	for _, child := range normalize(l.children("deduplication", entry)) {
		l.checkKey([]string{"lock_factory"}, "deduplication key", "deduplication.", child)
		l.scalar("deduplication."+child.Key, child)
	}
}

var claimSize = numberNode{integer: true, minimum: 1, maximum: math.Inf(1)}

// checkClaimCheck validates claim_check. Both of its keys are required.
func (l *loader) checkClaimCheck(path string, entry Entry) {
	children := normalize(l.children(path, entry))
	missing := slices.DeleteFunc([]string{"cache_pool", "max_size"}, func(key string) bool {
		return slices.ContainsFunc(children, func(child Entry) bool { return child.Key == key })
	})
	if len(missing) > 0 {
		l.failures.add(entry.At, "%s is missing %s: set both cache_pool and max_size", path, strings.Join(missing, " and "))
		return
	}
	for _, child := range children {
		switch key := path + "." + child.Key; child.Key {
		case "cache_pool":
			if field := l.scalar(key, child); field.IsSet() && !field.IsUnknown() && field.Text() == "" {
				l.failures.add(field.At, "%s is empty: set it to a service name", key)
			}
		case "max_size":
			field := l.scalar(key, child)
			l.checkNumber(field, child.Value, claimSize)
			l.checkRange(field, claimSize)
		default:
			l.failures.add(child.At, "%s", Unrecognized{
				Key:        path + "." + MaskValue(child.Key),
				Label:      "claim_check key",
				Suggestion: closestName(child.Key, []string{"cache_pool", "max_size"}),
			})
		}
	}
}

// integer reads an integer node that has no range limits.
func (l *loader) integer(path string, entry Entry) Field {
	field := l.scalar(path, entry)
	l.checkNumber(field, entry.Value, numberNode{integer: true})
	return field
}

// checkMessages validates a bus's messages key: a class name or a list of class names.
func (l *loader) checkMessages(path string, entry Entry) {
	if entry.Value.Kind == Text {
		return
	}
	for _, class := range l.children(path, entry) {
		l.scalar(path, class)
	}
}

// numberNode describes a numeric node of Symfony's configuration tree.
type numberNode struct {
	integer          bool
	minimum, maximum float64
}

// checkNumber validates the type of a numeric field. Symfony rejects quoted numbers, null, and
// floats such as 1e4 in integer nodes. It validates a variable using the zero value of its
// processor's type.
func (l *loader) checkNumber(field Field, value *Value, number numberNode) {
	wanted := map[bool]string{true: "int", false: "float"}[number.integer]
	switch {
	case field.Key == "": // already reported
	case !value.provides(wanted):
		l.failures.add(field.At, "%s is a variable of the wrong type: use %%env(%s:VARIABLE)%%", field.Key, wanted)
	case value.types != nil && number.minimum > 0:
		l.failures.add(field.At,
			"%s cannot be a variable, because Symfony validates it as 0, which is out of range: use a number", field.Key)
	case field.IsUnknown(), value.types != nil:
	case field.Kind == Text && isNumber(field.Text()):
		l.failures.add(field.At, "%s is a string, not a number: remove the quotes", field.Key)
	case field.Kind == Text: // omit the value, which may be a misplaced password
		l.failures.add(field.At, "%s is not a number: use digits without a unit", field.Key)
	case field.Kind == Null:
		l.failures.add(field.At, "%s is null: set a number or remove the key", field.Key)
	case field.Kind == Bool:
		l.failures.add(field.At, "%s is not a number", field.Key)
	case number.integer && value.isFloat:
		l.failures.add(field.At, "%s must be an integer, without a fraction or exponent", field.Key)
	}
}

func isNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil
}

// checkRange validates the range of a numeric field after merging.
func (l *loader) checkRange(field Field, number numberNode) {
	value, err := strconv.ParseFloat(field.Text(), 64)
	switch {
	case !field.IsSet() || field.IsUnknown() || field.Kind != Number: // checkNumber reports wrong types
	case err != nil || math.IsNaN(value) || math.IsInf(value, 0):
		l.failures.add(field.At, "%s is not a number", field.Key)
	case number.integer && value != math.Trunc(value):
		l.failures.add(field.At, "%s is %s, but must be an integer", field.Key, field.Text())
	case value < number.minimum && math.IsInf(number.maximum, 1):
		l.failures.add(field.At, "%s is %s, but must be at least %v", field.Key, field.Text(), number.minimum)
	case value < number.minimum || value > number.maximum:
		l.failures.add(field.At, "%s is %s, but must be between %v and %v", field.Key, field.Text(), number.minimum,
			number.maximum)
	}
}

// Duration returns the field's value multiplied by unit. It returns false if the field is unset,
// unknown, not a number, negative, or too large for a time.Duration.
func (f Field) Duration(unit time.Duration) (time.Duration, bool) {
	number, err := strconv.ParseFloat(f.Text(), 64)
	if err != nil || math.IsNaN(number) || number < 0 || number*float64(unit) >= math.MaxInt64 {
		return 0, false
	}
	if integer, err := strconv.ParseInt(f.Text(), 10, 64); err == nil {
		return time.Duration(integer) * unit, true
	}
	return time.Duration(number * float64(unit)), true
}

// anyType lists the types of a processor that can return any value.
var anyType = []string{"bool", "int", "float", "string", "array"}

// providedTypes maps each built-in processor to its result types. When compiling the container,
// Symfony checks a variable by the types of its first processor, not by its value. Custom
// processors are not checked here.
var providedTypes = map[string][]string{
	"base64": {"string"}, "bool": {"bool"}, "const": anyType, "csv": {"array"}, "default": anyType, "defined": {"bool"},
	"enum": {"object"}, "file": {"string"}, "float": {"float"}, "int": {"int"}, "json": {"array"}, "key": anyType,
	"not": {"bool"}, "query_string": {"array"}, "require": anyType, "resolve": {"string"}, "shuffle": {"array"},
	"string": {"string"}, "trim": {"string"}, "url": {"array"}, "urlencode": {"string"},
}

func typesOf(expression string) []string {
	processor, _, processed := strings.Cut(expression, ":")
	if !processed {
		return []string{"string"}
	}
	return providedTypes[processor]
}

// provides reports whether every possible type of the variable is allowed. It returns true if v is
// not exactly one variable.
func (v *Value) provides(allowed ...string) bool {
	return !slices.ContainsFunc(v.types, func(name string) bool { return !slices.Contains(allowed, name) })
}

// requireScalarType reports an error and returns false if value is a variable that may be a list or map.
func (l *loader) requireScalarType(key string, value *Value) bool {
	if value.provides("bool", "int", "float", "string") {
		return true
	}
	l.failures.add(value.At,
		"%s is a variable that may be a list or map: add the string processor, "+
			"as in %%env(string:default:NAME:VARIABLE)%%", key)
	return false
}

// requireStatic reports an error and returns false if entry is a variable. Symfony must know the
// keys of a list or map when it compiles the container.
func (l *loader) requireStatic(key string, entry Entry) bool {
	if !entry.Value.dynamic {
		return true
	}
	l.failures.add(entry.Value.At,
		"%s cannot be a variable, because it is a list or map: use a separate variable for each key", key)
	return false
}
