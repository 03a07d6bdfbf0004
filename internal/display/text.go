// Package display formats durations, counts and untrusted text for messages.
package display

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// maxRunes limits the length of text from another program.
const maxRunes = 300

// Redacted is shown instead of a secret.
const Redacted = "(redacted)"

// Printable reduces untrusted text to one printable line of limited length, for a condition, event
// or log. It does not remove secrets.
func Printable(text string) string {
	text = OneLine(text)
	if runes := []rune(text); len(runes) > maxRunes {
		return string(runes[:maxRunes]) + "..."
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

// EndSentence adds a full stop to a text that has none. It adds nothing after a semicolon, because a
// full stop would break an SQL statement that the reader copies.
func EndSentence(text string) string {
	if strings.HasSuffix(text, ".") || strings.HasSuffix(text, ";") {
		return text
	}
	return text + "."
}

// Count returns n and a regular noun: "1 record", "2 records".
func Count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// GroupedCount is like Count for numbers that can be large, such as "1,833 records".
func GroupedCount(n int64, noun string) string {
	if n == 1 {
		return Count(n, noun)
	}
	return Grouped(n) + " " + noun + "s"
}

// Grouped formats 1234567 as 1,234,567.
func Grouped(n int64) string {
	digits := strconv.FormatInt(n, 10)
	first := 1
	if n < 0 {
		first = 2
	}
	for i := len(digits) - 3; i >= first; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
