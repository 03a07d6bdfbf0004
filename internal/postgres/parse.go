package postgres

import (
	"cmp"
	"encoding/hex"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/errclass"
)

// Settings are connection parameters by libpq keyword. They include the password: never print them.
type Settings map[string]string

func invalid(message string) error { return new(waitingOnUser(errclass.ReasonInvalidURL, message)) }

const example = "postgresql://user:password@host:5432/database" // #nosec G101 -- an example

const encodeHint = "in the user name and password write / as %2F, ? as %3F and # as %23 " +
	"(with %% for each % if Symfony reads the URL through resolve:)"

var (
	// parameter matches what Symfony's resolve: processor replaces.
	parameter = regexp.MustCompile(`%%|%[^%\s]+%`)
	escape    = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)
	// optionName matches the unknown options that an error may name.
	optionName = regexp.MustCompile(`^[A-Za-z_-]{1,40}$`)
	// otherDatabase matches the schemes of Doctrine's other drivers.
	otherDatabase = regexp.MustCompile(`mysql|mariadb|sqlite|sqlsrv|mssql|oci|db2`)
	// assignment matches the start of a line that was pasted from a .env file or a shell script.
	assignment = regexp.MustCompile(`^(?:export )?[A-Z][A-Z0-9_]{0,63}=`)
)

// ParseURL reads a DATABASE_URL as Symfony's resolve: processor and Doctrine do. It also accepts
// libpq's host lists and options. Unlike Doctrine, it refuses an unknown option, so that a misspelled
// sslmode is noticed. The error is an *errclass.Failure and quotes no value of the URL.
func ParseURL(raw string) (Settings, error) {
	raw = parameter.ReplaceAllStringFunc(strings.TrimSpace(raw), func(match string) string {
		return strings.ReplaceAll(match, "%%", "%")
	})
	scheme, rest, isURL := strings.Cut(raw, "://")
	scheme = strings.ToLower(scheme)
	switch {
	case !isURL:
		return nil, invalid("the value is not a URL: expected " + example)
	case assignment.MatchString(raw):
		return nil, invalid(`the value starts with "` + assignment.FindString(raw) + `": remove that prefix`)
	case strings.ContainsAny(scheme, `"'`): // kubectl's --from-env-file keeps the quotes of a .env file
		return nil, invalid("the URL is enclosed in quotes: remove them")
	case !slices.Contains([]string{"postgresql", "postgres", "pgsql", "pdo-pgsql", "pdo_pgsql"}, scheme):
		return nil, new(terminal(errclass.ReasonUnsupportedDatabase, cmp.Or(otherDatabase.FindString(scheme), "the URL's scheme")+
			" is not supported: use PostgreSQL; inbox lint and inbox window still apply"))
	case strings.Contains(rest, "%env("):
		return nil, invalid("the URL contains %env(...)%, which only Symfony can resolve: reference the resolved URL")
	}
	rest, fragment, _ := strings.Cut(rest, "#")
	rest, query, _ := strings.Cut(rest, "?")
	hosts, path, hasPath := strings.Cut(rest, "/")
	passwordHasSlashOrHash := strings.Contains(path+fragment, "@")
	passwordHasQuestionMark := !hasPath && strings.Contains(query, "@")
	if passwordHasSlashOrHash || passwordHasQuestionMark {
		// Part of the password would be taken for the host, which appears in messages.
		return nil, invalid("the URL is ambiguous: " + encodeHint)
	}
	settings := Settings{"dbname": unescape(path)}
	if at := strings.LastIndexByte(hosts, '@'); at >= 0 {
		user, password, _ := strings.Cut(hosts[:at], ":")
		settings["user"] = unescape(user)
		settings["password"] = unescape(password)
		hosts = hosts[at+1:]
	}
	if err := settings.SetHosts(hosts); err != nil {
		return nil, err
	}
	// Doctrine decodes the query once before splitting it, and once afterwards.
	return settings, settings.setOptions(unescape(query))
}

// unescape is PHP's rawurldecode, which keeps invalid escapes.
func unescape(text string) string {
	return escape.ReplaceAllStringFunc(text, func(match string) string {
		decoded, _ := hex.DecodeString(match[1:]) // the pattern matches only hex digits
		return string(decoded)
	})
}

// SetHosts sets host and port from a comma-separated list of host[:port]. The default port is the
// current setting, or 5432.
func (s Settings) SetHosts(list string) error {
	var hosts, ports []string
	for element := range strings.SplitSeq(list, ",") {
		if !strings.Contains(element, ":") || strings.HasSuffix(element, "]") {
			element += ":"
		}
		host, port, err := net.SplitHostPort(element)
		if err != nil {
			return invalid("the host is not valid: write an IPv6 address as [2001:db8::1]:5432")
		}
		hosts = append(hosts, unescape(host))
		ports = append(ports, cmp.Or(port, s["port"], "5432"))
	}
	s["host"] = strings.Join(hosts, ",")
	s["port"] = strings.Join(ports, ",")
	return nil
}

func (s Settings) setOptions(query string) error {
	// Part of an unescaped password can look like an option. If that is possible, errors must not
	// quote the name of an unknown option.
	maySpill := strings.Contains(query, "@") || strings.Contains(query, "password=")
	for pair := range strings.SplitSeq(strings.ReplaceAll(query, "+", " "), "&") {
		key, value, _ := strings.Cut(pair, "=")
		key = unescape(key)
		value = unescape(value)
		if strings.Contains(key, "@") { // the end of a password that contains @, / and ?
			return invalid("the URL is ambiguous: " + encodeHint)
		}
		if value == "" || isIgnoredOption(key) {
			continue
		}
		values, known := libpqOptions[key]
		allowed := values == nil || slices.Contains(values, value)
		switch {
		case known && allowed:
			s[key] = value
		case known:
			return invalid(key + " must be one of " + strings.Join(values, ", "))
		case key == "ssl" && value == "true":
			s["sslmode"] = cmp.Or(s["sslmode"], "require")
		case maySpill || !optionName.MatchString(key):
			return invalid("the URL has an unknown option: correct or remove it")
		default:
			return invalid("the URL's option " + key + " is not supported: correct or remove it")
		}
	}
	return nil
}

// isIgnoredOption reports whether key is in ignoredOptions, or is nested, like driverOptions[1].
func isIgnoredOption(key string) bool {
	return strings.Contains(key, "[") || slices.Contains(ignoredOptions, strings.ToLower(key))
}

// sslModes are ordered from weakest to strongest.
var sslModes = []string{"disable", "allow", "prefer", "require", "verify-ca", "verify-full"}

// libpqOptions maps each supported option to its valid values; nil allows any value.
var libpqOptions = map[string][]string{
	"host": nil, "port": nil, "user": nil, "password": nil, "dbname": nil,
	"application_name": nil, "connect_timeout": nil, "options": nil, "require_auth": nil,
	"sslmode": sslModes, "sslrootcert": nil, "sslcert": nil, "sslkey": nil, "sslpassword": nil,
	"sslsni":               {"0", "1"},
	"sslnegotiation":       {"postgres", "direct"},
	"channel_binding":      {"disable", "prefer", "require"},
	"target_session_attrs": {"any", "read-write", "read-only", "primary", "standby", "prefer-standby"},
}

// ignoredOptions, in lower case, have no effect.
var ignoredOptions = []string{
	// Doctrine's own options
	"serverversion", "server_version", "charset", "driver", "driverclass", "driver_class", "wrapperclass",
	"wrapper_class", "platform", "persistent", "default_dbname", "logging", "profiling", "use_savepoints",
	"keep_replica", "keep_slave",
	// options of other clients, which Doctrine ignores
	"schema", "currentschema", "search_path", "pgbouncer",
	// libpq options that pgx does not implement
	"client_encoding", "fallback_application_name", "gssencmode", "gsslib", "keepalives", "keepalives_idle",
	"keepalives_interval", "keepalives_count", "tcp_user_timeout", "sslcompression", "load_balance_hosts",
}
