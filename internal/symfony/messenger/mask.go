package messenger

import (
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/egress"
)

// Masked replaces a credential in output.
const Masked = "***"

const reference = `%(?:env\([\w:.-]*\)|[\w.]+)%`

var (
	references = regexp.MustCompile(reference)
	dsnInText  = regexp.MustCompile(`[\w+.%()-]*://(?:.*@)?[^\s,"')]*`)
	dsnStart   = regexp.MustCompile(`^(?:[A-Za-z][\w+.-]*://|(?:redis|valkey)s?:|(?:` + reference + `)+(?:://)?)`)
	// plainHosts matches a list of host[:port]. Anything else after a colon may be a password.
	plainHosts = regexp.MustCompile(`^(?:\[[0-9a-fA-F:.]+\]|[\w.-]*)(?::\d*)?(?:,(?:\[[0-9a-fA-F:.]+\]|[\w.-]*)(?::\d*)?)*$`)
	login      = regexp.MustCompile(`:.*@`)
	optionName = regexp.MustCompile(`^[\w.-]*$`)
	// credentialName matches common credential option names of third-party bridges.
	credentialName = regexp.MustCompile(`(?i)pass|pwd|secret|token|credential|signature|private|` +
		`(?:api|access|account|shared|encryption)[_.-]?key|^(?:auth|pin|sas|sig)$`)
)

// maskName masks an unusual option name, which may be the tail of a credential that contains an
// unescaped &.
func maskName(name string) string {
	if optionName.MatchString(name) {
		return name
	}
	return Masked
}

// isCredential reports whether an option or key with this name holds a credential.
func isCredential(name string) bool {
	return IsSecretOption(name) || credentialName.MatchString(name)
}

// MaskValue makes a value safe to quote in a message. It masks the credentials of a DSN, and the
// whole value if it resembles a login or contains unprintable characters.
func MaskValue(text string) string {
	switch {
	case egress.OneLine(text) != text:
		return Masked
	case !strings.ContainsAny(references.ReplaceAllString(text, ""), ":?@#"):
		return text // neither a login nor a query
	case strings.Contains(text, "://") || dsnStart.MatchString(text):
		return maskDSN(text)
	case login.MatchString(text):
		return Masked
	}
	return text
}

// MaskText hides the credentials of each DSN in a sentence.
func MaskText(text string) string { return dsnInText.ReplaceAllStringFunc(text, maskDSN) }

// maskDSN masks everything up to the last @ and the values of credential options. It masks the
// whole text if it is not a DSN.
func maskDSN(text string) string {
	start := dsnStart.FindString(text)
	rest := text[len(start):]
	if start == "" || !strings.HasSuffix(start, "//") && rest != "" && rest[0] != '?' && rest[0] != '/' &&
		!strings.Contains(rest, "@") {
		return Masked
	}
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		start, rest = start+Masked+"@", rest[at+1:]
	} else if !plainHosts.MatchString(references.ReplaceAllString(dsn.Authority(rest), "0")) {
		return start + Masked
	}
	rest, _, hasFragment := strings.Cut(rest, "#")
	address, query, hasQuery := strings.Cut(rest, "?")
	masked := start + address
	if hasQuery {
		masked += "?" + maskQuery(query)
	}
	if hasFragment {
		masked += "#" + Masked
	}
	return masked
}

// maskQuery masks credential values. It also masks an unknown name without a value, which may be
// the tail of a credential that contains an unescaped &.
func maskQuery(query string) string {
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		name, value, hasValue := strings.Cut(pair, "=")
		switch {
		case pair == "":
		case !hasValue && !isOption(name):
			pairs[i] = Masked
		case onlyReferences(value):
		case slices.ContainsFunc(splitOptionName(name), isCredential) ||
			hasValue && MaskValue(dsn.Unescape(value)) != dsn.Unescape(value):
			pairs[i] = name + "=" + Masked
		}
	}
	return strings.Join(pairs, "&")
}

// onlyReferences reports whether value is empty or consists only of parameters and variables.
func onlyReferences(value string) bool { return references.ReplaceAllString(value, "") == "" }

// splitOptionName splits a[b][c] into its keys. Percent signs may be doubled, as they are in YAML source.
func splitOptionName(name string) []string {
	return strings.FieldsFunc(dsn.Unescape(strings.ReplaceAll(name, "%%", "%")),
		func(r rune) bool { return r == '[' || r == ']' })
}

// isOption reports whether any transport type supports the named option.
func isOption(name string) bool {
	names := splitOptionName(name)
	if len(names) == 0 {
		return false
	}
	for _, known := range kinds {
		if _, found := known.options[names[0]]; found {
			return true
		}
	}
	return false
}

var (
	keywordPattern = regexp.MustCompile(`^(?i:true|false|null|~|yes|no|on|off|[>|][+-]?)$`)
	environments   = regexp.MustCompile(`^(?:when@\w+|<<)$`)
)

// MaskLine masks the credentials in a line of YAML. It also masks comments, which may contain
// credentials in any form.
func MaskLine(line string) string {
	masker := lineMasker{rest: line}
	for masker.rest != "" {
		masker.next()
	}
	return masker.masked.String()
}

// lineMasker tokenizes one line of YAML. Commas and brackets always end a value, because the line
// may be inside a flow collection that started earlier.
type lineMasker struct {
	rest   string
	masked strings.Builder
	// key is the most recent key on the line.
	key        string
	wantsValue bool
	spaced     bool
}

func (m *lineMasker) next() {
	first := m.rest[0]
	switch {
	case strings.IndexByte("{}[],", first) >= 0:
		m.wantsValue = false
		m.copy()
	case first == ' ' || first == '\t':
		m.copy()
		m.spaced = true
		return
	case first == ':', first == '-' && (len(m.rest) == 1 || m.rest[1] == ' '):
		m.copy()
	case first == '#' && (m.spaced || m.masked.Len() == 0):
		m.masked.WriteString("# " + Masked)
		m.rest = ""
	default:
		m.scalar()
	}
	m.spaced = false
}

func (m *lineMasker) copy() {
	m.masked.WriteByte(m.rest[0])
	m.rest = m.rest[1:]
}

func (m *lineMasker) scalar() {
	quote, text, rest := cutScalar(m.rest)
	closed := quote == "" || len(rest) < len(m.rest)-len(text)-1
	m.rest = rest
	after := strings.TrimLeft(rest, " \t")
	isKey := !m.wantsValue && strings.HasPrefix(after, ":") &&
		(quote != "" || len(after) == 1 || after[1] == ' ' || after[1] == '\t')
	m.masked.WriteString(quote)
	switch {
	case isKey:
		m.key, m.wantsValue = text, true
		m.masked.WriteString(maskKey(text))
	case !closed:
		m.masked.WriteString(Masked)
		return
	default:
		m.masked.WriteString(maskScalar(m.key, text))
	}
	m.masked.WriteString(quote)
}

func maskKey(key string) string {
	if environments.MatchString(key) {
		return key
	}
	return MaskValue(key)
}

func maskScalar(key, value string) string {
	switch {
	case keywordPattern.MatchString(value) || onlyReferences(value):
		return value
	case isCredential(strings.ReplaceAll(key, "-", "_")):
		return Masked
	}
	return MaskValue(value)
}

// cutScalar splits off the first scalar of text. An unterminated quote extends to the end.
func cutScalar(text string) (quote, scalar, rest string) {
	switch text[0] {
	case '\'', '"':
		end := closingQuote(text)
		if end < 0 {
			return text[:1], text[1:], ""
		}
		return text[:1], text[1:end], text[end+1:]
	}
	open := 0 // bracket depth inside the scalar, as in topic[name]
	for i := 1; i < len(text); i++ {
		ends := false
		switch text[i] {
		case '{', '[':
			open++
		case '}', ']':
			open--
			ends = open < 0
		case ',', ':':
			ends = i+1 == len(text) || text[i+1] == ' ' || text[i+1] == '\t'
		case '#':
			ends = text[i-1] == ' ' || text[i-1] == '\t'
		}
		if ends {
			scalar = strings.TrimRight(text[:i], " \t")
			return "", scalar, text[len(scalar):]
		}
	}
	scalar = strings.TrimRight(text, " \t")
	return "", scalar, text[len(scalar):]
}

// closingQuote returns the index of the unescaped quote that closes text[0], or -1.
func closingQuote(text string) int {
	quote := text[0]
	for i := 1; i < len(text); i++ {
		switch {
		case quote == '"' && text[i] == '\\':
			i++
		case text[i] != quote:
		case quote == '\'' && i+1 < len(text) && text[i+1] == quote:
			i++
		default:
			return i
		}
	}
	return -1
}
