package queuescan

import (
	"bytes"
	"strconv"
)

// maxDepth is PHP's default unserialize_max_depth.
const maxDepth = 4096

// phpParser reads the format of PHP's serialize(). Each method consumes one element and reports
// whether it was well-formed. Existing libraries do not fit, because they build the whole value in
// memory and cannot read a truncated text.
type phpParser struct {
	rest []byte
}

// value consumes any value, and calls scalar for the strings and integers in it other than keys.
func (p *phpParser) value(depth int, scalar func([]byte)) bool {
	if text, ok := p.str(); ok {
		scalar(text)
		return true
	}
	switch {
	case p.skip("N;"):
		return true
	case p.skip("i:"):
		digits, ok := p.until(';')
		scalar(digits)
		return ok
	case p.skip("b:"), p.skip("d:"), p.skip("r:"), p.skip("R:"):
		_, ok := p.until(';')
		return ok
	case p.skip("a:"):
		return p.members(depth, scalar)
	case p.skip("O:"):
		_, ok := p.counted(`"`, `":`)
		return ok && p.members(depth, scalar)
	case p.skip("E:"): // an enum case
		_, ok := p.counted(`"`, `";`)
		return ok
	case p.skip("C:"): // an object with its own format
		_, class := p.counted(`"`, `":`)
		_, content := p.counted(`{`, `}`)
		return class && content
	}
	return false
}

// members consumes COUNT:{KEY VALUE ...}, the content of an array or object.
func (p *phpParser) members(depth int, scalar func([]byte)) bool {
	count, ok := p.length()
	if !ok || depth > maxDepth || !p.skip("{") {
		return false
	}
	for range count {
		if !p.value(depth+1, ignore) || !p.value(depth+1, scalar) {
			return false
		}
	}
	return p.skip("}")
}

func ignore([]byte) {}

// each is like members, but calls member to consume each value. The key is nil if it is an integer.
func (p *phpParser) each(member func(key []byte) bool) bool {
	count, ok := p.length()
	if !ok || !p.skip("{") {
		return false
	}
	for range count {
		key, isString := p.str()
		hasKey := isString || p.value(0, ignore)
		if !hasKey || !member(key) {
			return false
		}
	}
	return p.skip("}")
}

// class consumes the start of an object or enum case, and returns its class.
func (p *phpParser) class() (string, bool) {
	if !p.skip("O:") && !p.skip("C:") && !p.skip("E:") {
		return "", false
	}
	name, ok := p.counted(`"`, `"`)
	name, _, _ = bytes.Cut(name, []byte(":")) // An enum case is CLASS:CASE.
	p.skip(":")
	return string(name), ok
}

// stringProperty returns a string property of the next object, or "". It consumes nothing.
func (p *phpParser) stringProperty(name string) string {
	object := *p
	var text []byte
	if _, ok := object.class(); ok {
		object.each(func(key []byte) bool {
			if propertyName(key) != name {
				return object.value(0, ignore)
			}
			text, _ = object.str()
			return false
		})
	}
	return string(text)
}

// propertyName removes the prefix that marks a private or protected property.
func propertyName(key []byte) string {
	return string(key[bytes.LastIndexByte(key, 0)+1:])
}

// strOrStart is like str, but also returns the start of a truncated string.
func (p *phpParser) strOrStart() (text []byte, complete bool) {
	if text, complete = p.str(); complete || !p.skip("s:") {
		return text, complete
	}
	if length, ok := p.length(); ok && p.skip(`"`) {
		text = p.rest[:min(length, len(p.rest))]
	}
	return text, false
}

// str consumes s:LENGTH:"TEXT"; and consumes nothing if that is malformed.
func (p *phpParser) str() (text []byte, ok bool) {
	attempt := *p
	if attempt.skip("s:") {
		if text, ok = attempt.counted(`"`, `";`); ok {
			*p = attempt
		}
	}
	return text, ok
}

// counted consumes LENGTH: and that many bytes between the delimiters.
func (p *phpParser) counted(opening, closing string) ([]byte, bool) {
	length, ok := p.length()
	if !ok || !p.skip(opening) || length > len(p.rest) {
		return nil, false
	}
	text := p.rest[:length]
	p.rest = p.rest[length:]
	return text, p.skip(closing)
}

func (p *phpParser) length() (int, bool) {
	digits, ok := p.until(':')
	n, err := strconv.Atoi(string(digits))
	return n, ok && err == nil && n >= 0
}

func (p *phpParser) until(end byte) (text []byte, ok bool) {
	text, p.rest, ok = bytes.Cut(p.rest, []byte{end})
	return text, ok
}

func (p *phpParser) skip(prefix string) (ok bool) {
	p.rest, ok = bytes.CutPrefix(p.rest, []byte(prefix))
	return ok
}

// stripSlashes is PHP's stripslashes().
func stripSlashes(text []byte) []byte {
	stripped := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '\\' && i+1 < len(text) {
			if i++; text[i] == '0' {
				c = 0
			} else {
				c = text[i]
			}
		}
		stripped = append(stripped, c)
	}
	return stripped
}
