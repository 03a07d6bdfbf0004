package messenger

import (
	"regexp"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/display"
)

// Masked replaces a credential in output.
const Masked = "***"

var (
	dsnStart = regexp.MustCompile(`^(?:[A-Za-z][\w+.-]*://|(?:redis|valkey)s?:)`)
	// plainHosts matches a list of host[:port]. Anything else after a colon may be a password.
	plainHosts     = regexp.MustCompile(`^(?:\[[0-9a-fA-F:.]+\]|[\w.-]*)(?::\d*)?(?:,(?:\[[0-9a-fA-F:.]+\]|[\w.-]*)(?::\d*)?)*$`)
	login          = regexp.MustCompile(`:.*@`)
	credentialName = regexp.MustCompile(`(?i)pass|pwd|secret|token|credential|sig|private|key|auth|pin|sas`)
)

// MaskValue makes a value safe to quote in a message. It masks the credentials of a DSN, and the
// whole value if it resembles a login or contains unprintable characters.
func MaskValue(text string) string {
	switch {
	case display.OneLine(text) != text:
		return Masked
	case strings.Contains(text, "://") || dsnStart.MatchString(text):
		return maskDSN(text)
	case login.MatchString(text):
		return Masked
	}
	return text
}

// maskDSN masks everything up to the last @ and the values of credential options. It masks the
// whole text if it is not a DSN.
func maskDSN(text string) string {
	start := dsnStart.FindString(text)
	if start == "" {
		return Masked
	}
	rest := text[len(start):]
	// A Redis DSN may omit the slashes, but "redis:word" may also be a user and a password.
	hasSlashes := strings.HasSuffix(start, "//")
	omitsHost := rest == "" || rest[0] == '?' || rest[0] == '/'
	hasLogin := strings.Contains(rest, "@")
	if !hasSlashes && !omitsHost && !hasLogin {
		return Masked
	}
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		start += Masked + "@"
		rest = rest[at+1:]
	} else if !plainHosts.MatchString(dsn.Authority(rest)) {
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

// maskQuery masks the query from the first credential on, because that may contain an unescaped &.
func maskQuery(query string) string {
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		if name, _, _ := strings.Cut(pair, "="); credentialName.MatchString(dsn.Unescape(name)) {
			return strings.Join(append(pairs[:i], name+"="+Masked), "&")
		}
	}
	return query
}
