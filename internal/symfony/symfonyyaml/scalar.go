package symfonyyaml

import (
	"encoding/base64"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	octalPattern     = regexp.MustCompile(`^[+-]?0o([0-7_]+)$`)
	digitsPattern    = regexp.MustCompile(`^[+-]?[0-9][0-9_]*$`)
	integerPattern   = regexp.MustCompile(`^-?[0-9]+$`)
	numericPattern   = regexp.MustCompile(`^[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$`)
	hexPattern       = regexp.MustCompile(`^0[xX][0-9a-fA-F_]+$`)
	fractionPattern  = regexp.MustCompile(`^[+-]?[0-9][0-9_]*(?:\.[0-9_]+)?$`)
	timestampPattern = regexp.MustCompile(`^([0-9]{4})-([0-9]{1,2})-([0-9]{1,2})` + // date
		`(?:(?:[Tt]|[ \t]+)([0-9]{1,2}):([0-9]{2}):([0-9]{2})(?:\.[0-9]*)?` + // time
		`(?:[ \t]*(?:Z|([-+])([0-9]{1,2})(?::([0-9]{2}))?))?)?$`)
	base64Pattern = regexp.MustCompile(`^[A-Za-z0-9+/]+={0,2}$`)
)

// evaluate determines the type and value of a plain scalar.
func (f *flow) evaluate(plain string, at location) (*Node, error) {
	plain = strings.Trim(plain, blanks)
	if strings.HasPrefix(plain, "*") {
		name := aliasName(plain)
		if name == "" {
			return nil, f.fail(at, "a lone asterisk must be quoted")
		}
		return f.alias(name, at)
	}
	var node *Node
	switch lower := strings.ToLower(plain); {
	case lower == "" || lower == "~" || lower == "null":
		node = &Node{}
	case lower == "true" || lower == "false":
		node = &Node{Kind: Bool, Text: lower}
	case plain[0] == '!':
		return f.builtIn(plain, at)
	default:
		var ok bool
		if node, ok = number(plain); !ok {
			return nil, f.fail(at, "invalid date: quote it if it is a string")
		}
	}
	return f.at(node, at), nil
}

// builtIn evaluates a scalar with one of Symfony's built-in tags.
func (f *flow) builtIn(plain string, at location) (*Node, error) {
	tag, rest, valued := strings.Cut(plain, " ")
	switch {
	case tag == "!!str" && valued:
		node := &Node{Kind: Text, Text: rest}
		if rest != "" && (rest[0] == '"' || rest[0] == '\'') {
			quoted := flow{parser: f.parser, text: inline{rest, []mark{{0, at}}}}
			content, err := quoted.quoted()
			if err != nil {
				return nil, err
			}
			node.Text = content
		}
		return f.at(node, at), nil
	case tag == "!" && valued:
		return f.at(&Node{Kind: Text, Text: rest}, at), nil
	case strings.HasPrefix(plain, "!php/object"):
		return f.at(&Node{}, at), nil
	case strings.HasPrefix(plain, "!php/const"), strings.HasPrefix(plain, "!php/enum"):
		if !valued || rest == "" {
			return nil, f.fail(at, "missing value after the tag")
		}
		return f.at(&Node{Kind: Constant, Text: plain}, at), nil
	case tag == "!!float" && valued:
		return f.at(float(leadingFloat(rest)), at), nil
	case tag == "!!binary" && valued:
		return f.binary(rest, at)
	}
	return nil, f.fail(at, "the tag is unsupported or has no value")
}

// binary decodes base64. The text may be in quotes.
func (f *flow) binary(encoded string, at location) (*Node, error) {
	encoded = strings.Join(strings.Fields(encoded), "")
	reader := flow{parser: f.parser, text: inline{encoded, []mark{{0, at}}}}
	if c := reader.peek(); c == '"' || c == '\'' {
		content, err := reader.quoted()
		if err != nil {
			return nil, err
		}
		encoded = content
	}
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || !base64Pattern.MatchString(encoded) {
		return nil, f.fail(at, "the !!binary value is not valid base64")
	}
	return f.at(&Node{Kind: Text, Text: string(decoded)}, at), nil
}

// number parses a number or date, and returns anything else as a string. It returns false for an
// invalid date.
func number(plain string) (*Node, bool) {
	if match := octalPattern.FindStringSubmatch(plain); match != nil {
		return integer(strings.ReplaceAll(match[1], "_", ""), 8, plain[0] == '-'), true
	}
	text := &Node{Kind: Text, Text: plain}
	if c := plain[0]; c != '+' && c != '-' && c != '.' && (c < '0' || c > '9') {
		return text, true
	}
	if digitsPattern.MatchString(plain) {
		plain = strings.ReplaceAll(plain, "_", "")
		text.Text = plain
	}
	switch lower := strings.ToLower(plain); {
	case integerPattern.MatchString(plain):
		if value, err := strconv.ParseInt(plain, 10, 64); err != nil || strconv.FormatInt(value, 10) != plain {
			return text, true // 017 is a string since Symfony 6
		}
		return &Node{Kind: Int, Text: plain}, true
	case numericPattern.MatchString(plain):
		return float(leadingFloat(plain)), true
	case hexPattern.MatchString(plain):
		if plain[1] == 'X' {
			return float(0), true // PHP's cast stops at the letter
		}
		return integer(strings.ReplaceAll(plain[2:], "_", ""), 16, false), true
	case lower == ".inf", lower == ".nan":
		return float(math.Inf(1)), true
	case lower == "-.inf":
		return float(math.Inf(-1)), true
	case fractionPattern.MatchString(plain):
		return float(leadingFloat(strings.ReplaceAll(plain, "_", ""))), true
	}
	if match := timestampPattern.FindStringSubmatch(plain); match != nil {
		return timestamp(match)
	}
	return text, true
}

func integer(digits string, base int, negative bool) *Node {
	if digits == "" {
		digits = "0"
	}
	value, err := strconv.ParseInt(digits, base, 64)
	if err != nil { // PHP overflows to a float
		large := 0.0
		for _, digit := range digits {
			one, _ := strconv.ParseInt(string(digit), base, 64) // the caller validated the digits
			large = large*float64(base) + float64(one)
		}
		if negative {
			large = -large
		}
		return float(large)
	}
	if negative {
		value = -value
	}
	return &Node{Kind: Int, Text: strconv.FormatInt(value, 10)}
}

func float(value float64) *Node { return &Node{Kind: Float, Text: phpFloat(value)} }

// phpFloat formats a float like PHP's string cast, except for the number of exponent digits.
func phpFloat(value float64) string {
	switch {
	case math.IsInf(value, 1):
		return "INF"
	case math.IsInf(value, -1):
		return "-INF"
	case value != 0 && (math.Abs(value) < 1e-4 || math.Abs(value) >= 1e15):
		return strconv.FormatFloat(value, 'E', -1, 64)
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}

var leadingPattern = regexp.MustCompile(`^[ \t\n\r\v\f]*([+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?)`)

// leadingFloat implements PHP's float cast: it returns the number at the start of text, or 0.
func leadingFloat(text string) float64 {
	match := leadingPattern.FindStringSubmatch(text)
	if match == nil {
		return 0
	}
	value, _ := strconv.ParseFloat(match[1], 64) // overflow yields infinity, as in PHP
	return value
}

func timestamp(match []string) (*Node, bool) {
	part := func(i int) int {
		value, _ := strconv.Atoi(match[i]) // digits, or empty for 0
		return value
	}
	if part(2) < 1 || part(2) > 12 || part(3) < 1 || part(3) > 31 || part(4) > 24 || part(5) > 59 || part(6) > 60 {
		return nil, false
	}
	moment := time.Date(part(1), time.Month(part(2)), part(3), part(4), part(5), part(6), 0, time.UTC).Unix()
	offset := int64(part(8)*3600 + part(9)*60)
	if match[7] == "+" {
		offset = -offset
	}
	return &Node{Kind: Int, Text: strconv.FormatInt(moment+offset, 10)}, true
}

var escapePattern = regexp.MustCompile(`\\(x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}|.)`)

// quoted consumes a quoted string and returns its unescaped content.
func (f *flow) quoted() (string, error) {
	start := f.location()
	found := f.text.text[f.i:]
	if found = found[:quotedLength(found)]; found == "" {
		return "", f.here("unterminated quoted string")
	}
	f.i += len(found)
	content := found[1 : len(found)-1]
	if found[0] == '\'' {
		return strings.ReplaceAll(content, "''", "'"), nil
	}
	known := true
	content = escapePattern.ReplaceAllStringFunc(content, func(escape string) string {
		written, ok := unescape(escape[1:])
		known = known && ok
		return written
	})
	if !known {
		return "", f.fail(start, `invalid escape in a double-quoted string: double the backslash or use single quotes`)
	}
	return content, nil
}

var escapes = map[string]string{
	"0": "\x00", "a": "\a", "b": "\b", "t": "\t", "\t": "\t", "n": "\n", "v": "\v", "f": "\f", "r": "\r", "e": "\x1b",
	" ": " ", `"`: `"`, "/": "/", `\`: `\`, "N": "\u0085", "_": "\u00a0", "L": "\u2028", "P": "\u2029",
}

func unescape(escape string) (string, bool) {
	if written, ok := escapes[escape]; ok {
		return written, true
	}
	if len(escape) < 3 {
		return "", false
	}
	code, err := strconv.ParseUint(escape[1:], 16, 64)
	if err != nil {
		return "", false
	}
	return string(rune(code % 0x200000)), true
}
