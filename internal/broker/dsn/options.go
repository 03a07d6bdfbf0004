package dsn

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// maxOptions is how many options PHP reads from a query (max_input_vars).
const maxOptions = 1000

// Option is a transport option in a DSN. In the query it has the form Name[Sub][Sub]=Value.
type Option struct {
	Name  string
	Sub   []string
	Value string
}

// phpName replaces the characters that PHP does not allow in a variable name.
var phpName = strings.NewReplacer(".", "_", " ", "_")

// parseQuery appends the options in query to d.Query, following PHP's parse_str.
func (d *DSN) parseQuery(query string) {
	for pair := range strings.SplitSeq(query, "&") {
		if len(d.Query) >= maxOptions {
			return
		}
		rawName, rawValue, _ := strings.Cut(pair, "=")
		name, subs, _ := strings.Cut(Unescape(rawName), "[")
		if name == "" {
			continue
		}
		option := Option{Name: phpName.Replace(name), Value: Unescape(rawValue)}
		for sub := range strings.SplitSeq(subs, "[") {
			if key, closed := strings.CutSuffix(sub, "]"); closed {
				option.Sub = append(option.Sub, key)
			}
		}
		d.Query = append(d.Query, option)
	}
}

// Unescape decodes a query component. It returns text unchanged if an escape is invalid or would
// produce a placeholder delimiter.
func Unescape(text string) string {
	delimiters := func(s string) int {
		return strings.Count(s, string(PlaceholderStart)) + strings.Count(s, string(PlaceholderEnd))
	}
	unescaped, err := url.QueryUnescape(text)
	if err != nil || delimiters(unescaped) != delimiters(text) {
		return text
	}
	return unescaped
}

// PathOptions returns the options that the path sets: /stream/group/consumer for Redis and the
// queue name for SQS. They override the query.
func (d *DSN) PathOptions() []Option {
	segments := strings.Split(strings.TrimRight(d.Path, "/"), "/")[1:]
	var names []string
	switch {
	case d.Type == redelivery.Redis && d.Host != "": // without a host, the path is a Unix socket
		names = []string{"stream", "group", "consumer"}
	case d.Type == redelivery.SQS && len(segments) > 0:
		names = []string{"queue_name"}
		segments = segments[len(segments)-1:]
	}
	var options []Option
	for i, name := range names {
		if i < len(segments) && segments[i] != "" {
			options = append(options, Option{Name: name, Value: segments[i]})
		}
	}
	return options
}

// Option returns the value of name[sub]..., or "" if the DSN does not set it.
func (d *DSN) Option(name string, sub ...string) string {
	value, _ := d.lookup(name, sub...)
	return value
}

func (d *DSN) lookup(name string, sub ...string) (value string, found bool) {
	// The last occurrence wins, as in PHP.
	for _, option := range slices.Backward(slices.Concat(d.Query, d.PathOptions())) {
		if option.Name == name && slices.Equal(option.Sub, sub) {
			return option.Value, true
		}
	}
	return "", false
}

// Auth returns the login in the auth option of a Redis DSN. The option is a password, a list of an
// optional user and a password, or a map with the keys user and pass.
func (d *DSN) Auth() (user, password string) {
	var list []string
	for _, option := range d.Query {
		if option.Name == "auth" && slices.Equal(option.Sub, []string{""}) {
			list = append(list, option.Value)
		}
	}
	for _, index := range []string{"0", "1"} {
		if value, found := d.lookup("auth", index); found {
			list = append(list, value)
		}
	}
	switch len(list) {
	case 0:
		return d.Option("auth", "user"), cmp.Or(d.Option("auth", "pass"), d.Option("auth"))
	case 1:
		return "", list[0]
	default:
		return list[0], list[1]
	}
}

// AMQPPath parses the path as /vhost/exchange and applies Symfony's defaults.
func (d *DSN) AMQPPath() (virtualHost, exchange string) {
	virtualHost, rest, _ := strings.Cut(strings.Trim(d.Path, "/"), "/")
	exchange, _, _ = strings.Cut(rest, "/")
	return cmp.Or(Unescape(virtualHost), "/"), cmp.Or(exchange, "messages")
}

// ParseBool implements PHP's FILTER_VALIDATE_BOOLEAN.
func ParseBool(text string) (value, valid bool) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "on", "yes", "1":
		return true, true
	case "false", "off", "no", "0", "":
		return false, true
	}
	return false, false
}

var numberPattern = regexp.MustCompile(`^[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$`)

// ParseNumber implements PHP's FILTER_VALIDATE_FLOAT, which also accepts integers.
func ParseNumber(text string) (value float64, valid bool) {
	trimmed := strings.Trim(text, " \t\n\r\v\x00")
	if !numberPattern.MatchString(trimmed) {
		return 0, false
	}
	value, err := strconv.ParseFloat(trimmed, 64)
	return value, err == nil
}

// IsTrue reports whether text is true according to ParseBool, or a nonzero number.
func IsTrue(text string) bool {
	if value, valid := ParseBool(text); valid {
		return value
	}
	number, valid := ParseNumber(text)
	return valid && number != 0
}
