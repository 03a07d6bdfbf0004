package messenger

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// Expression is a string that may contain parts that only the running application can resolve, such
// as %env(MESSENGER_TRANSPORT_DSN)%?queue_name=high.
type Expression struct {
	// text encodes each unknown part as its index in parts, between dsn.PlaceholderStart and
	// dsn.PlaceholderEnd. The literal function replaces these delimiters in user input.
	text  string
	parts []part
}

// part is an unresolved variable or parameter.
type part struct {
	source   string // as written, such as %env(int:LIMIT)%
	variable string // empty for a parameter
	// processor is the first processor that this package cannot evaluate, if any.
	processor string
}

func literal(text string) Expression {
	return Expression{text: strings.Map(func(r rune) rune {
		if r == dsn.PlaceholderStart || r == dsn.PlaceholderEnd || r == 0 {
			return '\uFFFD'
		}
		return r
	}, text)}
}

func unknown(source, variable string) Expression {
	return Expression{text: placeholder(0), parts: []part{{source: source, variable: variable}}}
}

// unknownVariable returns a placeholder for %env(expression)%.
func unknownVariable(expression string) Expression {
	result := unknown("%env("+expression+")%", variableName(expression))
	result.parts[0].processor = opaqueProcessor(expression)
	return result
}

func placeholder(number int) string {
	return string(dsn.PlaceholderStart) + strconv.Itoa(number) + string(dsn.PlaceholderEnd)
}

// expressionBuilder joins expressions.
type expressionBuilder struct {
	text  strings.Builder
	parts []part
}

func (b *expressionBuilder) add(expression Expression) {
	before := len(b.parts)
	b.parts = append(b.parts, expression.parts...)
	b.text.WriteString(expression.replace(func(number int) string { return placeholder(before + number) }))
}

func (b *expressionBuilder) expression() Expression {
	return Expression{text: b.text.String(), parts: b.parts}
}

// replace returns the text with each placeholder replaced by the result of with.
func (e Expression) replace(with func(number int) string) string {
	if len(e.parts) == 0 {
		return e.text
	}
	var written strings.Builder
	rest := e.text
	for {
		before, after, found := strings.Cut(rest, string(dsn.PlaceholderStart))
		written.WriteString(before)
		if !found {
			return written.String()
		}
		digits, tail, _ := strings.Cut(after, string(dsn.PlaceholderEnd))
		if number, err := strconv.Atoi(digits); err == nil && number < len(e.parts) {
			written.WriteString(with(number))
		}
		rest = tail
	}
}

// substring wraps a substring of e.text in an Expression, keeping its placeholders valid.
func (e Expression) substring(text string) Expression {
	if !strings.ContainsRune(text, dsn.PlaceholderStart) {
		return Expression{text: text}
	}
	return Expression{text: text, parts: e.parts}
}

// Known returns the text, and false when a part of it is unknown.
func (e Expression) Known() (string, bool) {
	return e.text, !strings.ContainsRune(e.text, dsn.PlaceholderStart)
}

func (e Expression) hasUnknown() bool { return strings.ContainsRune(e.text, dsn.PlaceholderStart) }

// String returns the text with unknown parts as written in the configuration.
func (e Expression) String() string {
	return e.replace(func(number int) string { return e.parts[number].source })
}

// OpaqueProcessor returns the first processor that this package cannot evaluate, such as file, or
// "" if there is none.
func (e Expression) OpaqueProcessor() string {
	found := ""
	e.replace(func(number int) string {
		found = cmp.Or(found, e.parts[number].processor)
		return ""
	})
	return found
}

// Variables returns the names of the unresolved environment variables, in order.
func (e Expression) Variables() []string {
	var names []string
	e.replace(func(number int) string {
		if name := e.parts[number].variable; name != "" {
			names = append(names, name)
		}
		return ""
	})
	return names
}
