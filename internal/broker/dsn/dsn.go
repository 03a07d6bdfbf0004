// Package dsn parses the data source name (DSN) of a Symfony Messenger transport the way Symfony's
// transport factories do.
package dsn

import (
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// PlaceholderStart and PlaceholderEnd enclose a part of a DSN that the caller cannot resolve, such
// as an environment variable. Parse keeps placeholders intact. Both are Unicode noncharacters.
const (
	PlaceholderStart = '\uFDD0'
	PlaceholderEnd   = '\uFDD1'
)

// maxNodes limits how many addresses a Redis DSN is split into.
const maxNodes = 64

// prefixes lists the case-sensitive DSN prefixes of each transport type.
var prefixes = redelivery.Registry[[]string]{
	redelivery.AMQP:       {"amqp://", "amqps://"},
	redelivery.AmpSQL:     {"amp-postgres://", "amp-mysql://", "amp-sqlite://"},
	redelivery.Beanstalkd: {"beanstalkd://"},
	redelivery.Custom:     nil, // any other DSN
	redelivery.Doctrine:   {"doctrine://"},
	redelivery.InMemory:   {"in-memory://", "schedule://"},
	redelivery.MongoDB:    {"mongodb://", "mongodb+srv://"},
	redelivery.Redis:      {"redis:", "rediss:", "valkey:", "valkeys:"},
	redelivery.SQS:        {"sqs://"}, // and sqsURL
	redelivery.Sync:       {"sync://"},
}

var (
	sqsURL      = regexp.MustCompile(`^https://sqs\.[\w-]+\.amazonaws\.(com|com\.cn|eu)/.+`)
	redisScheme = regexp.MustCompile(`^(?:redis|valkey)s?:`)
	// atInOption matches an address whose first @ is in the value of a query option.
	atInOption = regexp.MustCompile(`^[^@]*\?[^@]+=[^@]*@`)
)

// DSN is a parsed data source name. It contains credentials and must not be printed.
type DSN struct {
	// Type is Custom if none of Symfony's own bridges supports the scheme.
	Type redelivery.Type
	// Scheme is empty if it is missing or contains a placeholder.
	Scheme string
	// Host is host[:port] or a comma-separated list of them. For Doctrine it is a connection name.
	Host string
	// Path includes the leading slash. With several addresses, the last non-empty path applies.
	Path string
	// Query lists the query options in order.
	Query []Option
	// RawLogins lists the user[:password] part of every address that has one, still escaped.
	RawLogins []string
}

// Parse splits a DSN into its parts. It accepts any string.
func Parse(text string) *DSN {
	d := &DSN{Type: redelivery.Custom}
	scheme, rest, found := strings.Cut(text, ":")
	if found && scheme != "" && !strings.ContainsAny(scheme, "/?#@"+string(PlaceholderStart)) {
		d.Scheme = scheme
		d.Type = typeOf(text)
	} else {
		rest = text
	}
	// A login can follow the scheme directly, as in redis:password@/redis.sock.
	if d.Scheme != "" && strings.Contains(rest, "@") {
		rest = "//" + strings.TrimPrefix(rest, "//")
	}
	nodes := []string{rest}
	if d.Type == redelivery.Redis {
		nodes = splitRedisNodes(rest)
	}
	var hosts []string
	for _, node := range nodes {
		host, path := d.parseNode(node)
		hosts = append(hosts, host)
		if path != "" {
			d.Path = path
		}
	}
	d.Host = strings.Join(hosts, ",")
	return d
}

func typeOf(text string) redelivery.Type {
	for transportType, list := range prefixes {
		if slices.ContainsFunc(list, func(prefix string) bool { return strings.HasPrefix(text, prefix) }) {
			return transportType
		}
	}
	if sqsURL.MatchString(text) {
		return redelivery.SQS
	}
	return redelivery.Custom
}

// splitRedisNodes splits the comma-separated addresses of cluster nodes or sentinels.
func splitRedisNodes(list string) []string {
	parts := strings.SplitN(list, ",", maxNodes)
	nodes := []string{parts[0]}
	for _, node := range parts[1:] {
		node = strings.TrimSpace(node)
		last := &nodes[len(nodes)-1]
		if !redisScheme.MatchString(node) && endsInPassword(Authority(strings.TrimPrefix(*last, "//"))) {
			*last += "," + node // the comma is part of the password
			continue
		}
		// Before Symfony 7.3, only the first address needed a scheme.
		nodes = append(nodes, "//"+strings.TrimPrefix(redisScheme.ReplaceAllString(node, ""), "//"))
	}
	return nodes
}

// parseNode parses //user:password@host:port/path?query#fragment and adds its login and query to d.
func (d *DSN) parseNode(node string) (host, path string) {
	node = d.cutUnescapedLogin(node)
	node, _, _ = strings.Cut(node, "#")
	node, query, _ := strings.Cut(node, "?")
	d.parseQuery(query)
	address, hasAuthority := strings.CutPrefix(node, "//")
	if !hasAuthority && d.Scheme != "" {
		return "", node
	}
	authority := Authority(address)
	at := strings.LastIndexByte(authority, '@')
	if at > 0 {
		d.RawLogins = append(d.RawLogins, authority[:at])
	}
	return authority[at+1:], address[len(authority):]
}

// cutUnescapedLogin removes a login whose password contains an unescaped /, ? or #. The password
// must not end up in the path, which may be printed.
func (d *DSN) cutUnescapedLogin(node string) string {
	address, hasAuthority := strings.CutPrefix(node, "//")
	authority := Authority(address)
	at := strings.LastIndexByte(address, '@')
	// A Redis login needs no colon. An @ in an option such as auth does not end a login, because the
	// text after it would then be printed.
	startsRedisLogin := d.Type == redelivery.Redis && !strings.Contains(authority, "@") && !atInOption.MatchString(address)
	startsLogin := startsRedisLogin || endsInPassword(authority)
	if !hasAuthority || at < len(authority) || !startsLogin {
		return node
	}
	d.RawLogins = append(d.RawLogins, address[:at])
	return "//" + address[at+1:]
}

// Authority returns the part of a schemeless address that precedes its path, query and fragment.
func Authority(address string) string {
	if end := strings.IndexAny(address, "/?#"); end >= 0 {
		return address[:end]
	}
	return address
}

// HasInvalidPort reports whether a host's port is not a number. Such a host must not be printed, because
// it may be the user:password of a DSN that was cut off before its @.
func (d *DSN) HasInvalidPort() bool {
	for host := range strings.SplitSeq(d.Host, ",") {
		if endsInPassword(strings.TrimSpace(host)) {
			return true
		}
	}
	return false
}

// endsInPassword reports whether authority is a truncated user:password rather than host:port.
func endsInPassword(authority string) bool {
	hasWholeLogin := strings.Contains(authority, "@")
	isIPv6 := strings.HasPrefix(authority, "[")
	if hasWholeLogin || isIPv6 {
		return false
	}
	_, port, hasPort := strings.Cut(authority, ":")
	return hasPort && !isPort(port)
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return text == "" || err == nil || strings.ContainsRune(text, PlaceholderStart)
}

// Login returns the unescaped user and password of the first address that has either. For Redis, a
// login without a colon is the password.
func (d *DSN) Login() (user, password string) {
	for _, login := range d.RawLogins {
		if d.Type == redelivery.Redis && !strings.Contains(login, ":") {
			return "", unescapeLogin(login)
		}
		if user, password, _ = strings.Cut(login, ":"); user != "" || password != "" {
			break
		}
	}
	return unescapeLogin(user), unescapeLogin(password)
}

// unescapeLogin decodes percent escapes. Unlike in a query, a plus sign is not a space.
func unescapeLogin(text string) string {
	unescaped, err := url.PathUnescape(text)
	if err != nil {
		return text
	}
	return unescaped
}
