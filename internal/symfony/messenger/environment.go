package messenger

import (
	"regexp"
	"strings"
)

// environment evaluates the expression inside %env(...)%: any number of processors followed by a
// variable name. Processors that read files, call PHP or use randomness yield an unknown value.
func (p *parameters) environment(expression string, at Position) *Value {
	if !environmentName.MatchString(expression) {
		p.failures.add(at, "invalid character in %%env(...)%%: use letters, digits, underscores, hyphens, dots, "+
			"backslashes and colons")
		return &Value{At: at, size: 1}
	}
	value, found := p.variable(expression, at, 0)
	if found != known {
		return &Value{
			Kind:    Text,
			Text:    unknownVariable(expression),
			At:      at,
			dynamic: true,
			types:   typesOf(expression),
			size:    1,
		}
	}
	evaluated := *value
	evaluated.dynamic, evaluated.types = true, typesOf(expression)
	return &evaluated
}

var environmentName = regexp.MustCompile(`^(?:[-.\w\\]*:)*\w*$`)

func variableName(expression string) string {
	return expression[strings.LastIndexByte(expression, ':')+1:]
}

// resolution is the outcome of evaluating a variable.
type resolution int

const (
	known resolution = iota
	// opaque means that only the running application can compute the value.
	opaque
	// missing means that the variable or key was not provided, so a default: processor applies.
	missing
)

// maxProcessors limits the length of a processor chain. Symfony's own code uses fewer than 10.
const maxProcessors = 32

func (p *parameters) variable(expression string, at Position, depth int) (*Value, resolution) {
	processor, rest, processed := strings.Cut(expression, ":")
	switch {
	case depth > maxProcessors:
		p.failures.add(at, "%%env(...)%% chains more than %d processors", maxProcessors)
		return nil, opaque
	case !processed:
		return p.plainVariable(expression, at)
	case processor == "default":
		return p.withDefault(rest, at, depth)
	case processor == "key":
		return p.keyOf(rest, at, depth)
	}
	value, found := p.variable(rest, at, depth+1)
	if found != known {
		return nil, found
	}
	if processor == "resolve" && value.Kind != Null {
		return p.resolveVariable(value, rest, at)
	}
	text, resolved := value.Text.Known()
	if !resolved && processor != "string" {
		return nil, opaque
	}
	if processor == "string" && !resolved {
		return value, known
	}
	result, found, problem := process(processor, value, text, at)
	if problem != "" { // omit the value, which may be a password
		p.failures.add(at, "the variable %s %s", MaskValue(variableName(rest)), problem)
	}
	return result, found
}

// plainVariable returns a variable as a string, falling back to the env(NAME) parameter.
func (p *parameters) plainVariable(name string, at Position) (*Value, resolution) {
	if text, given := p.variables[name]; given {
		p.given[name] = true
		return &Value{Kind: Text, Text: literal(text), At: at, size: 1}, known
	}
	fallback, ok := p.values["env("+name+")"]
	switch {
	case !ok:
		return nil, missing
	case p.open["env("+name+")"]:
		return nil, opaque
	}
	p.open["env("+name+")"] = true
	defer delete(p.open, "env("+name+")")
	value := p.resolve(fallback)
	switch value.Kind {
	case Text:
	case Null:
		value = &Value{Kind: Text, At: at, size: 1}
	case Opaque:
		return nil, opaque
	default:
		p.failures.add(fallback.At, "a variable's default must be a string or null, not %s: quote it", value.Kind)
		return nil, opaque
	}
	p.defaults[name] = fallback.At
	return value, known
}

// withDefault evaluates default:PARAMETER:REST. If the variable is missing or empty, the result is
// the parameter, or null if PARAMETER is empty. A missing variable may still be set in production,
// so the fallback is recorded in p.defaults.
func (p *parameters) withDefault(rest string, at Position, depth int) (*Value, resolution) {
	parameter, variable, ok := strings.Cut(rest, ":")
	if !ok {
		p.failures.add(at, "%%env(default:%s)%% must be %%env(default:PARAMETER:VARIABLE)%%", rest)
		return nil, opaque
	}
	value, found := p.variable(variable, at, depth+1)
	switch {
	case found == opaque:
		return nil, opaque
	case found == known && value.Kind != Null && (value.Kind != Text || value.Text.text != ""):
		return value, known
	}
	name := variableName(variable)
	_, given := p.variables[name]
	notProvided := found == missing && !given
	if parameter == "" {
		if notProvided {
			return nil, missing // a null default suggests that production sets the variable
		}
		return &Value{Kind: Null, At: at, size: 1}, known
	}
	result := p.lookup(parameter, at)
	if notProvided {
		if result.Text.hasUnknown() {
			return nil, opaque // report the variable as unknown, since the user can provide it
		}
		p.defaults[name] = at
	}
	return result, known
}

// keyOf evaluates key:NAME:REST.
func (p *parameters) keyOf(rest string, at Position, depth int) (*Value, resolution) {
	key, variable, ok := strings.Cut(rest, ":")
	if !ok {
		p.failures.add(at, "%%env(key:%s)%% must be %%env(key:KEY:VARIABLE)%%", MaskValue(rest))
		return nil, opaque
	}
	value, found := p.variable(variable, at, depth+1)
	if found != known {
		return nil, found
	}
	for _, entry := range pairsOf(value) {
		if entry.Key == key {
			return entry.Value, known
		}
	}
	if value.Kind != List && value.Kind != Map {
		if !value.Text.hasUnknown() {
			p.failures.add(at, "the variable %s is not a list or map, so it has no key %s",
				MaskValue(variableName(variable)), MaskValue(key))
		}
		return nil, opaque
	}
	return nil, missing
}

// resolveVariable implements the resolve: processor, which expands %name% and %% in a variable.
func (p *parameters) resolveVariable(value *Value, name string, at Position) (*Value, resolution) {
	if value.Kind == List || value.Kind == Map {
		p.failures.add(at, "the variable %s is %s, but the resolve processor needs a scalar",
			MaskValue(variableName(name)), value.Kind)
		return nil, opaque
	}
	if len(p.open) > maxDepth {
		p.failures.add(at, "variable references are nested more than %d levels deep", maxDepth)
		return nil, opaque
	}
	open := "resolve " + name
	if p.open[open] {
		p.failures.add(at, "the variable %s refers to itself", MaskValue(variableName(name)))
		return nil, opaque
	}
	p.open[open] = true
	defer delete(p.open, open)
	source := asText(value)
	text := source.text
	var result expressionBuilder
	end := 0
	for _, match := range parameterPattern.FindAllStringSubmatchIndex(text, -1) {
		result.add(source.substring(text[end:match[0]]))
		end = match[1]
		if match[2] < 0 {
			result.add(literal("%"))
			continue
		}
		target := p.lookup(text[match[2]:match[3]], at)
		switch target.Kind {
		case List, Map:
			p.failures.add(at, "a parameter in the variable %s is %s, which cannot be embedded in a string",
				MaskValue(variableName(name)), target.Kind)
		case Opaque:
			result.add(unknown("%env(resolve:"+name+")%", variableName(name)))
		default:
			result.add(asText(target))
		}
		if result.text.Len() > maxText {
			return p.tooLong(value), opaque
		}
	}
	result.add(source.substring(text[end:]))
	return &Value{Kind: Text, Text: result.expression(), At: at, size: 1}, known
}

// asText implements PHP's cast of a scalar to a string.
func asText(value *Value) Expression {
	switch {
	case value.Kind == Bool && value.Text.text == "true":
		return literal("1")
	case value.Kind == Bool && value.Text.text == "false", value.Kind == Null:
		return literal("")
	}
	return value.Text
}

// pairsOf returns the entries of a map, or the items of a list keyed by index.
func pairsOf(value *Value) []Entry {
	if value.Kind != List {
		return value.Entries
	}
	return numbered(value.Items)
}
