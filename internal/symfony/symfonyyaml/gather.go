package symfonyyaml

import "strings"

// gatherer joins the lines of a multiline quoted string or flow collection.
type gatherer struct {
	*block
	cursor int
	joined textBuilder
	depth  int
}

// gather reads from cursor in the current line and leaves cursor after the closing quote or bracket.
func (b *block) gather(cursor *int) (inline, error) {
	g := gatherer{block: b, cursor: *cursor}
	var err error
	switch first := b.line().text[*cursor]; first {
	case '"', '\'':
		err = g.quoted(first)
	default:
		err = g.collection(first)
	}
	*cursor = g.cursor
	return g.joined.inline(), err
}

func (g *gatherer) peek() (byte, bool) {
	if current := g.line().text; g.cursor < len(current) {
		return current[g.cursor], true
	}
	return 0, false
}

func (g *gatherer) take(count int) {
	g.joined.piece(g.line(), g.cursor, g.cursor+count)
	g.cursor += count
}

// advance moves to the start of the next line. On the last line it does nothing and returns false.
func (g *gatherer) advance() bool {
	if !g.next() {
		return false
	}
	g.cursor = 0
	return true
}

func (g *gatherer) quoted(quote byte) error {
	opening := g.here(g.cursor)
	g.take(1)
	afterBlank, afterBackslash := true, false
	for first := true; first || g.advance(); first = false {
		if !first {
			g.cursor = g.line().indentation()
		}
		switch {
		case g.line().isBlank():
			g.joined.join("\n")
		case !afterBlank && !afterBackslash:
			g.joined.join(" ")
		}
		if g.restOfQuoted(quote) {
			return nil
		}
		afterBlank = g.line().isBlank()
		afterBackslash = !afterBlank && strings.HasSuffix(g.line().text, `\`)
	}
	return g.fail(opening, "unterminated quoted string")
}

// restOfQuoted consumes the current line's part of a quoted string and reports whether the string ended.
func (g *gatherer) restOfQuoted(quote byte) bool {
	for {
		character, ok := g.peek()
		switch {
		case !ok:
			return false
		case character == '\\' && quote == '"':
			if g.cursor+1 == len(g.line().text) {
				g.cursor++ // an escaped newline
				return false
			}
			g.take(2)
		case character == quote:
			g.take(1)
			if next, more := g.peek(); quote == '\'' && more && next == '\'' {
				g.take(1)
				continue
			}
			return true
		default:
			rest := g.line().text[g.cursor:]
			end := strings.IndexAny(rest, `\`+string(quote))
			switch {
			case end < 0:
				end = len(rest)
			case end == 0:
				end = 1 // a backslash in single quotes
			}
			g.take(end)
		}
	}
}

// collection consumes a flow collection, including nested collections.
func (g *gatherer) collection(bracket byte) error {
	opening := g.here(g.cursor)
	if g.depth++; g.depth > MaxDepth {
		return g.fail(opening, "lists and maps are nested more than 128 deep")
	}
	defer func() { g.depth-- }()
	closing := byte(']')
	if bracket == '{' {
		closing = '}'
	}
	g.take(1)
	for more := true; more; more = g.advance() {
		g.skipSpaces()
		for {
			character, ok := g.peek()
			if !ok || character == '#' {
				break
			}
			if character == closing {
				g.take(1)
				return nil
			}
			if err := g.token(character); err != nil {
				return err
			}
			if g.skipSpaces() {
				g.joined.join(" ")
			}
		}
	}
	return g.fail(opening, "unclosed bracket")
}

func (g *gatherer) token(character byte) error {
	switch character {
	case '"', '\'':
		return g.quoted(character)
	case ':', ',':
		g.take(1)
		return nil
	case '{', '[':
		return g.collection(character)
	}
	rest := g.line().text[g.cursor:]
	end := strings.IndexAny(rest, "[]{},: ")
	switch {
	case end == 0:
		return g.fail(g.here(g.cursor), "mismatched closing bracket")
	case end < 0:
		end = len(rest)
	}
	g.take(end)
	return nil
}

// skipSpaces advances to the next non-space byte, across lines, and reports whether it skipped a space.
func (g *gatherer) skipSpaces() bool {
	passed := false
	for {
		for {
			character, ok := g.peek()
			if !ok {
				break
			}
			if character != ' ' {
				return passed
			}
			passed = true
			g.cursor++
		}
		if !g.advance() {
			return passed
		}
	}
}
