package messenger

import (
	"regexp"
	"strings"
)

// maxText limits the length of an expanded string, in bytes.
const maxText = 64 << 10

// parameters resolves %parameter% and %env(...)% like Symfony's service container, using only the
// variables that the user provided.
type parameters struct {
	values    map[string]*Value
	variables map[string]string
	resolved  map[string]*Value
	open      map[string]bool
	failures  *Errors
	defaults  map[string]Position // variables whose default was used
	given     map[string]bool     // variables whose given value was used
}

// parameterPattern matches %% (an escaped percent sign), %env(...)% and %name%.
var parameterPattern = regexp.MustCompile(`%%|%(env\([^%]*\)|[^%\s]+)%`)

// resolve returns value with all known parameters and variables expanded. It adds errors to p.failures.
func (p *parameters) resolve(value *Value) *Value {
	seen := map[*Value]*Value{}
	return p.resolveShared(value, seen)
}

func (p *parameters) resolveShared(value *Value, seen map[*Value]*Value) *Value {
	if done, ok := seen[value]; ok {
		return done
	}
	result := value
	switch value.Kind {
	case Text:
		result = p.resolveText(value)
	case List:
		result = &Value{Kind: List, At: value.At}
		for _, item := range value.Items {
			result.Items = append(result.Items, p.resolveShared(item, seen))
		}
	case Map:
		result = &Value{Kind: Map, At: value.At}
		for _, entry := range value.Entries {
			resolved := entry
			resolved.Key, resolved.Value = p.resolveKey(entry), p.resolveShared(entry.Value, seen)
			result.Entries = append(result.Entries, resolved)
		}
	}
	if result.measure(); result.size > maxValues {
		p.failures.add(value.At, "this expands to more than %d values", maxValues)
		result = &Value{At: value.At, size: 1}
	}
	seen[value] = result
	return result
}

func (p *parameters) resolveKey(entry Entry) string {
	if !strings.Contains(entry.Key, "%") {
		return entry.Key
	}
	resolved := p.resolveText(&Value{Kind: Text, Text: literal(entry.Key), At: entry.At})
	return resolved.Text.String()
}

// resolveText expands a string. A string that is exactly one parameter takes that parameter's type.
func (p *parameters) resolveText(value *Value) *Value {
	text, _ := value.Text.Known()
	if !strings.Contains(text, "%") {
		return value
	}
	if len(text) > maxText {
		return p.tooLong(value)
	}
	matches := parameterPattern.FindAllStringSubmatchIndex(text, -1)
	if len(matches) == 0 {
		return value
	}
	if whole := matches[0]; whole[0] == 0 && whole[1] == len(text) && whole[2] >= 0 {
		target := *p.lookup(text[whole[2]:whole[3]], value.At)
		target.At = value.At // report errors where the parameter is used
		return &target
	}
	var result expressionBuilder
	end := 0
	for _, match := range matches {
		result.add(literal(text[end:match[0]]))
		end = match[1]
		if match[2] < 0 {
			result.add(literal("%"))
			continue
		}
		name := text[match[2]:match[3]]
		found := p.lookup(name, value.At)
		switch found.Kind {
		case List, Map:
			p.failures.add(value.At, "%%%s%% is %s, which cannot be embedded in a string", name, found.Kind)
		case Opaque:
			result.add(unknown("%"+name+"%", ""))
		default:
			result.add(found.Text)
		}
		if result.text.Len() > maxText {
			return p.tooLong(value)
		}
	}
	result.add(literal(text[end:]))
	return &Value{Kind: Text, Text: result.expression(), At: value.At, size: 1}
}

func (p *parameters) tooLong(value *Value) *Value {
	p.failures.add(value.At, "this string expands to more than %d KiB", maxText>>10)
	return &Value{Kind: Null, At: value.At, size: 1}
}

// lookup returns the resolved value of a parameter or env(...) expression.
func (p *parameters) lookup(name string, at Position) *Value {
	if expression, isEnv := strings.CutPrefix(name, "env("); isEnv && strings.HasSuffix(expression, ")") {
		return p.environment(strings.TrimSuffix(expression, ")"), at)
	}
	if done, ok := p.resolved[name]; ok {
		return done
	}
	value, ok := p.values[name]
	switch {
	case !ok && strings.ContainsAny(name, "/?=&@"):
		// Omit the name, which may be part of a password.
		p.failures.add(at, "Symfony reads text between two percent signs as a parameter: "+
			"double each percent sign in the DSN, as in %%%%2f")
		return &Value{At: at, size: 1}
	case !ok:
		// The kernel or an unread file may define the parameter, so this is not an error.
		return &Value{Kind: Text, Text: unknown("%"+name+"%", ""), At: at, size: 1}
	case len(p.open) > maxDepth:
		p.failures.add(at, "parameter references are nested more than %d levels deep", maxDepth)
		return &Value{At: at, size: 1}
	case p.open[name]:
		p.failures.add(at, "the parameter %q refers to itself", MaskValue(name))
		return &Value{At: at, size: 1}
	}
	p.open[name] = true
	resolved := p.resolve(value)
	delete(p.open, name)
	p.resolved[name] = resolved
	return resolved
}
