package messenger

import (
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// References to parameters and variables, and the escaped percent sign. In a dump, Symfony has
// already resolved the parameters.
var (
	fileReference = regexp.MustCompile(`%%|%[^%\s]+%`)
	dumpReference = regexp.MustCompile(`%%|%env\([^%\s]+\)%`)
)

const (
	// maxExpansion limits the bytes that a resolver processes, since references can grow exponentially.
	maxExpansion = 16 << 20
	// valueSize is the approximate size of a Value in bytes.
	valueSize = 128
)

// resolver expands %parameter% and %env(...)%. A reference that it cannot expand is unknown.
type resolver struct {
	parameters map[string]Value
	// given overrides dotenv.
	given, dotenv map[string]string
	// assumed collects the variables whose value came from a .env file or a default.
	assumed map[string]bool
	// used collects all variables that were looked up.
	used map[string]bool

	depth, size int
}

func (r *resolver) resolve(value Value, reference *regexp.Regexp) Value {
	r.depth++
	defer func() { r.depth-- }()
	r.size += len(value.text) + valueSize*(1+len(value.children))
	switch {
	case r.depth > maxDepth || r.size > maxExpansion || len(value.text) > maxText:
		return value.withText(unknown(""))
	case len(value.text) > len("%%") && reference.FindString(value.text) == value.text:
		// A string that is exactly one reference takes the type of its target.
		target := r.lookup(value.text)
		target.name = value.name
		target.At = value.At
		return target
	}
	children := make([]Value, len(value.children))
	for i, child := range value.children {
		children[i] = r.resolve(child, reference)
		children[i].name, _ = r.expand(child.name, reference)
	}
	value.text, value.firstVariable = r.expand(value.text, reference)
	value.children = children
	return value
}

// expand also returns the variable that provides the start of the result, if any.
func (r *resolver) expand(text string, reference *regexp.Regexp) (expanded, firstVariable string) {
	if r.size += len(text); r.size > maxExpansion {
		return unknown(""), ""
	}
	expanded = reference.ReplaceAllStringFunc(text, func(match string) string {
		if match == "%%" {
			return "%"
		}
		target := r.lookup(match)
		if r.size += len(target.text); target.kind != textKind || r.size > maxExpansion {
			return unknownReference(match)
		}
		if strings.HasPrefix(text, match) {
			firstVariable = target.firstVariable
		}
		return target.text
	})
	return expanded, firstVariable
}

// envExpression returns the text inside %env(...)%, and false for a parameter.
func envExpression(reference string) (string, bool) {
	return strings.CutPrefix(strings.TrimSuffix(reference, ")%"), "%env(")
}

func unknownReference(reference string) string {
	if expression, ok := envExpression(reference); ok {
		return unknownVariable(expression)
	}
	return unknown(reference)
}

func (r *resolver) lookup(reference string) Value {
	if expression, ok := envExpression(reference); ok && strings.Count(expression, ":") < maxDepth {
		value := r.evaluate(expression)
		value.variable = expression[strings.LastIndexByte(expression, ':')+1:]
		value.firstVariable = value.variable
		r.used[value.variable] = true
		return value
	}
	if value, ok := r.parameters[strings.Trim(reference, "%")]; ok {
		return r.resolve(value, fileReference)
	}
	return textValue(unknownReference(reference))
}

func textValue(text string) Value { return Value{kind: textKind, text: text} }

// evaluate evaluates processors followed by a variable name, such as int:LIMIT. It supports the
// common processors. For the others, the user can give the value of the whole expression.
func (r *resolver) evaluate(expression string) Value {
	if text, ok := r.given[expression]; ok {
		return textValue(text)
	}
	processor, rest, found := strings.Cut(expression, ":")
	if !found {
		return r.assume(expression)
	}
	switch processor {
	case "default":
		if value, ok := r.withDefault(rest); ok {
			return value
		}
	case "string", "trim", "int", "float", "bool", "resolve":
		input := r.evaluate(rest)
		if input.IsUnknown() {
			return input
		}
		if value, ok := r.process(processor, input.text); ok && input.kind == textKind {
			return value
		}
	}
	return textValue(unknownVariable(expression))
}

// assume returns a variable from the .env files, or its default from the parameter env(NAME).
func (r *resolver) assume(name string) Value {
	if text, ok := r.dotenv[name]; ok {
		r.assumed[name] = true
		return textValue(text)
	}
	if value := r.resolve(r.parameters["env("+name+")"], fileReference); value.Text() != "" {
		r.assumed[name] = true
		return value
	}
	return textValue(unknownVariable(name))
}

// withDefault evaluates the PARAMETER:EXPRESSION that follows the default processor.
func (r *resolver) withDefault(arguments string) (Value, bool) {
	parameter, expression, _ := strings.Cut(arguments, ":")
	value := r.evaluate(expression)
	fallback := r.lookup("%" + parameter + "%")
	name := expression[strings.LastIndexByte(expression, ':')+1:]
	switch {
	case value.text == "":
		return fallback, value.kind == textKind && !fallback.IsUnknown()
	case value.text == unknownVariable(name) && !fallback.IsUnknown():
		r.assumed[name] = true
		return fallback, true
	}
	return value, true
}

func (r *resolver) process(processor, text string) (Value, bool) {
	switch processor {
	case "trim":
		return textValue(strings.TrimSpace(text)), true
	case "bool":
		return Value{kind: boolKind, text: strconv.FormatBool(dsn.IsTrue(text))}, true
	case "int", "float":
		number, ok := dsn.ParseNumber(text)
		if processor == "int" {
			number = math.Trunc(number)
		}
		return textValue(strconv.FormatFloat(number, 'f', -1, 64)), ok
	case "resolve":
		// If the variable refers to an unknown parameter, a dump would not help, because debug:config
		// does not expand parameters inside variables. Return false in that case, so that the user is
		// asked for the value of the whole expression.
		value := r.resolve(textValue(text), fileReference)
		return value, !value.IsUnknown() || len(value.MissingVariables()) > 0
	}
	return textValue(text), true
}
