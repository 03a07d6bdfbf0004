package boundary

import (
	"strings"
	"unicode"
)

// mostRunes is how many characters of another program's text are repeated.
const mostRunes = 300

// Redacted is shown instead of a secret.
const Redacted = "(redacted)"

// Printable makes another program's text safe for a condition, an event or a log: one printable line of
// limited length. It hides no secret, so the text must not contain one.
func Printable(text string) string {
	text = OneLine(text)
	if runes := []rune(text); len(runes) > mostRunes {
		return string(runes[:mostRunes]) + "..."
	}
	return text
}

// OneLine replaces unprintable characters, such as newlines and terminal escapes, with spaces.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
