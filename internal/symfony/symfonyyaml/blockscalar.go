package symfonyyaml

import (
	"strconv"
	"strings"
)

// blockScalar parses a | or > scalar. header holds the submatches of headerPattern.
func (b *block) blockScalar(header []string, at location) (*Node, error) {
	tag, style, modifiers := header[1], header[2], header[3]
	content, err := b.blockText(style, strings.Trim(modifiers, "0123456789"), modifiers, at)
	if err != nil {
		return nil, err
	}
	node := b.at(&Node{Kind: Text, Text: content}, at)
	switch tag {
	case "", "!":
		return node, nil
	case "!!binary":
		reader := flow{parser: b.parser}
		return reader.binary(content, at)
	}
	return b.tagged(tag[1:], node, at), nil
}

func (b *block) blockText(style, chomping, modifiers string, at location) (string, error) {
	if !b.next() {
		return "", nil
	}
	indentation := 0
	if digits := strings.Trim(modifiers, "+-"); digits != "" {
		var err error
		if indentation, err = strconv.Atoi(digits); err != nil || indentation > maxIndentation {
			return "", b.fail(at, "block scalar indentation exceeds 65535")
		}
	}
	lines, more := b.leadingBlanks()
	if indentation == 0 {
		indentation = b.line().indentation()
	}
	switch {
	case indentation > 0:
		for more && (b.line().isBlank() || b.line().indentation() >= indentation) {
			lines = append(lines, b.line().from(indentation).text)
			more = b.next()
		}
	case more:
		lines = append(lines, "")
	}
	if more {
		lines = append(lines, "")
		b.current = max(0, b.current-1)
	} else if b.line().number+b.shift < b.total {
		lines = append(lines, "")
	}
	joined := strings.Join(lines, "\n")
	if style == ">" {
		joined = fold(lines)
	}
	trimmed := strings.TrimRight(joined, "\n")
	switch {
	case chomping == "-":
		return trimmed, nil
	case chomping == "" && trimmed != joined:
		return trimmed + "\n", nil
	}
	return joined, nil
}

// maxIndentation is the largest repeat count in a PHP regular expression.
const maxIndentation = 65535

// leadingBlanks consumes the blank lines at the start of a block scalar and reports whether any
// lines remain.
func (b *block) leadingBlanks() ([]string, bool) {
	var lines []string
	for b.line().isBlank() {
		if !b.next() {
			return lines, false
		}
		lines = append(lines, "")
	}
	return lines, true
}

// fold joins the lines of a folded (>) block scalar.
func fold(lines []string) string {
	var joined strings.Builder
	afterIndented, afterBlank := false, false
	for i, current := range lines {
		switch {
		case current == "":
			joined.WriteByte('\n')
		case current[0] == ' ', afterIndented:
			joined.WriteByte('\n')
		case !afterBlank && i > 0:
			joined.WriteByte(' ')
		}
		joined.WriteString(current)
		afterBlank = current == ""
		afterIndented = current != "" && current[0] == ' '
	}
	return joined.String()
}
