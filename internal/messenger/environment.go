package messenger

import (
	"regexp"
	"strings"
)

// environment evaluates what is between the parentheses of %env(...)%: a variable behind any
// number of processors. What reads a file, calls PHP or is random stays unknown.
func (p *parameters) environment(expression string, at Position) *Value {
	if !environmentName.MatchString(expression) {
		p.failures.add(at, "%%env(...)%% holds a character that Symfony refuses: letters, digits, hyphens, dots, backslashes and colons are allowed")
		return &Value{At: at, size: 1}
	}
	value, found := p.variable(expression, at, 0)
	if found != known {
		return &Value{Kind: Text, Text: unknownVariable(expression), At: at, dynamic: true, types: typesOf(expression), size: 1}
	}
	evaluated := *value
	evaluated.dynamic, evaluated.types = true, typesOf(expression)
	return &evaluated
}

var environmentName = regexp.MustCompile(`^(?:[-.\w\\]*:)*\w*$`)

func lastName(expression string) string {
	return expression[strings.LastIndexByte(expression, ':')+1:]
}

// finding is what became of a variable.
type finding int

const (
	known finding = iota
	// opaque is a value that only the application knows.
	opaque
	// missing is a variable, or a key in one, that nobody gave: default: stands in for it.
	missing
)

// maxProcessors is the longest chain of processors; Symfony's own code stays below 10.
const maxProcessors = 32

func (p *parameters) variable(expression string, at Position, depth int) (*Value, finding) {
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
	text, whole := value.Text.Known()
	if !whole && processor != "string" {
		return nil, opaque
	}
	if processor == "string" && !whole {
		return value, known
	}
	result, found, refusal := process(processor, value, text, at)
	if refusal != "" { // the value is not quoted: it may be a password
		p.failures.add(at, "the variable %s %s", MaskValue(lastName(rest)), refusal)
	}
	return result, found
}

// plainVariable prefers what the user gave to the default of the parameter env(NAME). It is
// always a text.
func (p *parameters) plainVariable(name string, at Position) (*Value, finding) {
	if text, given := p.variables[name]; given {
		p.given[name] = true
		return &Value{Kind: Text, Text: literal(text), At: at, size: 1}, known
	}
	byDefault, ok := p.values["env("+name+")"]
	switch {
	case !ok:
		return nil, missing
	case p.open["env("+name+")"]:
		return nil, opaque
	}
	p.open["env("+name+")"] = true
	defer delete(p.open, "env("+name+")")
	value := p.resolve(byDefault)
	switch value.Kind {
	case Text:
	case Null:
		value = &Value{Kind: Text, At: at, size: 1}
	case Opaque:
		return nil, opaque
	default:
		p.failures.add(byDefault.At, "the default of a variable is %s: Symfony takes only a string or null here, so write it in quotes", value.Kind)
		return nil, opaque
	}
	p.defaults[name] = byDefault.At
	return value, known
}

// withDefault evaluates default:PARAMETER:REST: the parameter, or null when it has no
// name, stands in for a variable that is not set or empty. A variable that nobody
// gave may well be set where the application runs, so only the user can say that it is not.
func (p *parameters) withDefault(rest string, at Position, depth int) (*Value, finding) {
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
	name := lastName(variable)
	_, given := p.variables[name]
	nobodyGave := found == missing && !given
	if parameter == "" {
		if nobodyGave {
			return nil, missing // null is no default to count on: the variable is meant to be given
		}
		return &Value{Kind: Null, At: at, size: 1}, known
	}
	result := p.lookUp(parameter, at)
	if nobodyGave {
		if result.Text.hasUnknown() {
			return nil, opaque // the variable would tell, and the parameter does not
		}
		p.defaults[name] = at
	}
	return result, known
}

// keyOf evaluates key:NAME:REST.
func (p *parameters) keyOf(rest string, at Position, depth int) (*Value, finding) {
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
			p.failures.add(at, "the variable %s is no list or map that could have the key %s", MaskValue(lastName(variable)), MaskValue(key))
		}
		return nil, opaque
	}
	return nil, missing
}

// resolveVariable puts parameters in the place of %name%, and a percent sign in that of %%.
func (p *parameters) resolveVariable(value *Value, name string, at Position) (*Value, finding) {
	if value.Kind == List || value.Kind == Map {
		p.failures.add(at, "the variable %s is %s, which resolve: cannot take", MaskValue(lastName(name)), value.Kind)
		return nil, opaque
	}
	if len(p.open) > maxDepth {
		p.failures.add(at, "variables refer to each other more than %d deep", maxDepth)
		return nil, opaque
	}
	open := "resolve " + name
	if p.open[open] {
		p.failures.add(at, "the variable %s refers to itself", MaskValue(lastName(name)))
		return nil, opaque
	}
	p.open[open] = true
	defer delete(p.open, open)
	source := asText(value)
	text := source.text
	var result expressionBuilder
	end := 0
	for _, place := range parameterPattern.FindAllStringSubmatchIndex(text, -1) {
		result.add(source.of(text[end:place[0]]))
		end = place[1]
		if place[2] < 0 {
			result.add(literal("%"))
			continue
		}
		target := p.lookUp(text[place[2]:place[3]], at)
		switch target.Kind {
		case List, Map:
			p.failures.add(at, "a parameter in the variable %s is %s, which cannot stand inside a text", MaskValue(lastName(name)), target.Kind)
		case Opaque:
			result.add(unknown("%env(resolve:"+name+")%", lastName(name)))
		default:
			result.add(asText(target))
		}
		if result.text.Len() > maxText {
			return p.tooLong(value), opaque
		}
	}
	result.add(source.of(text[end:]))
	return &Value{Kind: Text, Text: result.expression(), At: at, size: 1}, known
}

// asText is PHP's conversion of a scalar to a text.
func asText(value *Value) Expression {
	switch {
	case value.Kind == Bool && value.Text.text == "true":
		return literal("1")
	case value.Kind == Bool && value.Text.text == "false", value.Kind == Null:
		return literal("")
	}
	return value.Text
}

// pairsOf are the entries of a map, or the items of a list under their indexes.
func pairsOf(value *Value) []Entry {
	if value.Kind != List {
		return value.Entries
	}
	return numbered(value.Items)
}
