package messenger

import (
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/boundary"
	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// Masked stands for a text that is not shown.
const Masked = "***"

const reference = `%(?:env\([\w:.-]*\)|[\w.]+)%`

var (
	references = regexp.MustCompile(reference)
	dsnInText  = regexp.MustCompile(`[\w+.%()-]*://(?:.*@)?[^\s,"')]*`)
	dsnStart   = regexp.MustCompile(`^(?:[A-Za-z][\w+.-]*://|(?:redis|valkey)s?:|(?:` + reference + `)+(?:://)?)`)
	// plainHosts have no more than a port after a colon: anything else is a password.
	plainHosts = regexp.MustCompile(`^(?:\[[0-9a-fA-F:.]+\]|[\w.-]*)(?::\d*)?(?:,(?:\[[0-9a-fA-F:.]+\]|[\w.-]*)(?::\d*)?)*$`)
	login      = regexp.MustCompile(`:.*@`)
	optionName = regexp.MustCompile(`^[\w.-]*$`)
	// credentialName matches what the bridges of others call a credential.
	credentialName = regexp.MustCompile(`(?i)pass|pwd|secret|token|credential|signature|private|(?:api|access|account|shared|encryption)[_.-]?key|^(?:auth|pin|sas|sig)$`)
)

// shownName is the name of an option, unless it may be the rest of a credential that has an
// unescaped & in it.
func shownName(name string) string {
	if optionName.MatchString(name) {
		return name
	}
	return Masked
}

// isCredential says whether what has this name, an option or a key, is a credential.
func isCredential(name string) bool {
	return IsSecretOption(name) || credentialName.MatchString(name)
}

// MaskValue is a text as a message may quote it: a DSN without its credentials, and any other
// text as it is, unless it could be a login or command a terminal.
func MaskValue(text string) string {
	switch {
	case boundary.OneLine(text) != text:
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

// maskDSN hides everything up to the last @, and in the query the values of the options that
// are credentials. A text that is no DSN is hidden wholly.
func maskDSN(text string) string {
	start := dsnStart.FindString(text)
	rest := text[len(start):]
	if start == "" || !strings.HasSuffix(start, "//") && rest != "" && rest[0] != '?' && rest[0] != '/' && !strings.Contains(rest, "@") {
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

// maskQuery hides also what is no option: it may be the rest of a credential that has an
// unescaped & in it.
func maskQuery(query string) string {
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		name, value, hasValue := strings.Cut(pair, "=")
		switch {
		case pair == "":
		case !hasValue && !isOption(name):
			pairs[i] = Masked
		case onlyReferences(value):
		case slices.ContainsFunc(namesIn(name), isCredential) || hasValue && MaskValue(dsn.Unescape(value)) != dsn.Unescape(value):
			pairs[i] = name + "=" + Masked
		}
	}
	return strings.Join(pairs, "&")
}

// onlyReferences says that a value is nothing but parameters and variables, or empty.
func onlyReferences(value string) bool { return references.ReplaceAllString(value, "") == "" }

// namesIn takes a[b][c] apart. In a line of YAML a percent sign can stand twice.
func namesIn(name string) []string {
	return strings.FieldsFunc(dsn.Unescape(strings.ReplaceAll(name, "%%", "%")), func(r rune) bool { return r == '[' || r == ']' })
}

// isOption says whether a transport of any type knows an option of this name.
func isOption(name string) bool {
	names := namesIn(name)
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
