package messenger

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// Expression is a text that may hold parts which only the application's environment
// knows, such as %env(MESSENGER_TRANSPORT_DSN)%?queue_name=high.
type Expression struct {
	// text holds each unknown part as opening, its number, closing. The two are
	// noncharacters of Unicode, which no literal text keeps.
	text  string
	parts []part
}

// part is something unknown.
type part struct {
	source   string // as in the configuration: %env(int:LIMIT)%
	variable string // the environment variable; "" when it is not one
	// processor is the one that cannot be worked out here, whatever the variable is; "" when there is none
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

// unknownVariable is what is between the parentheses of %env(...)%.
func unknownVariable(expression string) Expression {
	made := unknown("%env("+expression+")%", lastName(expression))
	made.parts[0].processor = opaqueProcessor(expression)
	return made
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

// replace writes each unknown part as another text.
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

// of is a part of the expression's own text, such as a piece between two slashes.
func (e Expression) of(text string) Expression {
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

// String is the text with unknown parts as they are in the configuration.
func (e Expression) String() string {
	return e.replace(func(number int) string { return e.parts[number].source })
}

// OpaqueProcessor is a processor, such as file, whose result these files and variables cannot tell;
// "" when the variables alone would tell what is unknown.
func (e Expression) OpaqueProcessor() string {
	found := ""
	e.replace(func(number int) string {
		found = cmp.Or(found, e.parts[number].processor)
		return ""
	})
	return found
}

// Variables are the environment variables that would have to be known, in order.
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
