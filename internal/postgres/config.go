// Package postgres connects to PostgreSQL. It parses connection URLs, limits the manager's
// connections, bounds and redacts server responses, classifies errors, and runs shared catalog queries.
package postgres

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/tlscert"
)

// Options are the parts of a connection that do not come from its URL. Only Dialer is required.
type Options struct {
	// Dialer resolves and dials the hosts.
	Dialer egress.Dialer
	// MinSSLMode replaces a weaker sslmode.
	MinSSLMode string
	// CA replaces sslrootcert, and implies at least sslmode=verify-ca.
	CA *tlscert.CABundle
	// Client replaces sslcert and sslkey, and implies at least sslmode=require.
	Client *tlscert.ClientCertificate
	// TLSNames appear in errors about certificates.
	TLSNames tlscert.Names
	// PasswordPlace completes "put it in ..." in the error for a missing password. The default is "the URL".
	PasswordPlace string
}

// Config is a parsed connection target. It contains the password but never shows it: String and
// GoString leave it out, also for a Config that is not a pointer.
type Config struct {
	settings Settings
	options  Options
	pgx      *pgx.ConnConfig
}

// String is the redacted target: `host:port/database as user`.
func (c Config) String() string { return display.OneLine(c.Address() + " as " + c.User()) }

// Address identifies the database whatever the login: `host:port/database`.
func (c Config) Address() string {
	hosts := c.hosts()
	ports := strings.Split(c.settings["port"], ",")
	addresses := make([]string, len(hosts))
	for i, host := range hosts {
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}
		addresses[i] = host + ":" + ports[min(i, len(ports)-1)]
	}
	return display.OneLine(strings.Join(addresses, ",") + "/" + c.Database())
}

// GoString is String, so that %#v is redacted too.
func (c Config) GoString() string { return c.String() }

// Database is the name of the database.
func (c Config) Database() string { return c.settings["dbname"] }

// User is the name of the role that connects.
func (c Config) User() string { return c.settings["user"] }

func (c Config) hosts() []string { return strings.Split(c.settings["host"], ",") }

// fingerprintKey is random per process, so that a logged fingerprint cannot be used to guess a
// password.
var fingerprintKey = []byte(rand.Text())

// Fingerprint identifies the target, including its credentials and the namespace of a short host name.
// It is stable only within a process.
func (c *Config) Fingerprint() string {
	mac := hmac.New(sha256.New, fingerprintKey)
	// fmt sorts the keys of a map, and a hash never fails to write.
	_, _ = fmt.Fprintf(mac, "%q %q %q %q", c.settings, c.server(), c.options.CA.Digest(), c.options.Client.Digest())
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// server identifies the server. A short host name resolves differently in each namespace.
func (c *Config) server() string {
	return c.options.Dialer.Scope(c.settings["host"]) + "/" + c.settings["host"] + ":" + c.settings["port"]
}

// defaultSettings keep pgx from reading the process's environment and home directory, which are
// unrelated to the users' databases.
var defaultSettings = map[string]string{
	"password": "", "passfile": "", "sslmode": "prefer", "sslcert": "", "sslkey": "", "sslrootcert": "",
	"sslpassword": "", "sslcertmode": "allow", "sslsni": "1", "sslnegotiation": "",
	"require_auth": "", "target_session_attrs": "any", "connect_timeout": "0",
}

// NewConfig validates the settings and applies the options. Host and user are required. The error
// is an *errclass.Failure.
func NewConfig(settings Settings, options Options) (*Config, error) {
	settings = maps.Clone(settings)
	settings["dbname"] = cmp.Or(settings["dbname"], settings["user"])
	err := cmp.Or(settings.validate(), settings.applyTLS(options), settings.refuseLocalFiles(options.Dialer))
	if err != nil {
		return nil, err
	}
	c := &Config{settings: settings, options: options}
	all := maps.Clone(defaultSettings)
	all["channel_binding"] = settings.defaultChannelBinding()
	maps.Copy(all, settings)
	var keywords strings.Builder
	quote := strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		_, _ = fmt.Fprintf(&keywords, "%s='%s' ", key, quote.Replace(all[key])) // a Builder never fails to write
	}
	// Do not return the pgx error: it can quote the password.
	c.pgx, err = pgx.ParseConfig(keywords.String())
	if err != nil {
		return nil, invalid("the URL's options are invalid: check connect_timeout, require_auth, " +
			"and the files in sslrootcert, sslcert and sslkey")
	}
	options.configure(c.pgx.TLSConfig)
	for _, fallback := range c.pgx.Fallbacks {
		options.configure(fallback.TLSConfig)
	}
	// Override the role's settings: pgx parses text dates only in ISO style.
	c.pgx.RuntimeParams = map[string]string{"client_encoding": "UTF8", "timezone": "UTC", "datestyle": "ISO"}
	for _, key := range []string{"application_name", "options"} {
		if value := settings[key]; value != "" {
			c.pgx.RuntimeParams[key] = value
		}
	}
	return c, nil
}

// configure modifies config in place, because pgx's verify-ca callback keeps the pointer.
func (o Options) configure(config *tls.Config) {
	if config != nil && o.CA != nil {
		config.RootCAs = o.CA.Pool()
	}
	if config != nil && o.Client != nil {
		config.GetClientCertificate = o.Client.TLS
	}
}

func (s Settings) validate() error {
	hosts := strings.Split(s["host"], ",")
	ports := strings.Split(s["port"], ",")
	switch {
	case slices.Contains(hosts, ""):
		return invalid("the connection names no host: expected a URL such as " + example)
	case s["user"] == "":
		return invalid("the connection names no user: expected a URL such as " + example)
	case len(ports) != 1 && len(ports) != len(hosts):
		return invalid(fmt.Sprintf("there are %d hosts but %d ports: give one port per host", len(hosts), len(ports)))
	}
	for _, port := range ports {
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
			return invalid("the port is not a number from 1 to 65535: correct it")
		}
	}
	for key, value := range s {
		if strings.Contains(value, "\x00") {
			return invalid("the " + key + " contains a NUL character: remove it")
		}
	}
	return nil
}

// applyTLS raises sslmode to what the options imply, and drops the files that they replace.
func (s Settings) applyTLS(options Options) error {
	atLeast := func(mode string) {
		if slices.Index(sslModes, mode) > slices.Index(sslModes, cmp.Or(s["sslmode"], "prefer")) {
			s["sslmode"] = mode
		}
	}
	atLeast(options.MinSSLMode)
	if s["sslmode"] == "disable" && (options.CA != nil || options.Client != nil) {
		return invalid("sslmode=disable leaves the referenced certificates unused: remove it from the URL")
	}
	// As in libpq, sslrootcert=system implies verify-full.
	if s["sslrootcert"] == "system" {
		atLeast("verify-full")
	}
	if options.CA != nil {
		atLeast("verify-ca")
		delete(s, "sslrootcert")
	}
	if options.Client != nil {
		atLeast("require")
		s["sslcert"] = ""
		s["sslkey"] = ""
		s["sslpassword"] = ""
	}
	return nil
}

// VerifiesServer reports whether the settings authenticate the server without any Options.
func (s Settings) VerifiesServer() bool {
	switch s["sslmode"] {
	case "verify-full":
		return true
	case "require", "verify-ca":
		// These modes ignore the host name, and anybody can get a certificate from the system's CAs.
		return s["sslrootcert"] != ""
	default:
		return s["sslrootcert"] == "system" // implies verify-full
	}
}

// defaultChannelBinding returns the channel_binding for a URL that sets none. Call it after applyTLS.
//
// If TLS is optional, an attacker can strip it, so binding protects nothing. A failed binding, as with
// an Ed25519 certificate, would only make pgx log in again without TLS.
func (s Settings) defaultChannelBinding() string {
	mode := cmp.Or(s["sslmode"], "prefer")
	fallsBack := mode == "prefer" && s["sslnegotiation"] != "direct" // pgx requires TLS if it is direct
	if fallsBack || mode == "allow" {
		return "disable"
	}
	return "prefer"
}

// refuseLocalFiles rejects sockets and file paths unless the policy allows them. Otherwise a Secret
// could probe the pod's file system or authenticate with the pod's keys.
func (s Settings) refuseLocalFiles(dialer egress.Dialer) error {
	if dialer.AllowsLocalFiles() {
		return nil
	}
	switch {
	case s["sslcert"] != "" || s["sslkey"] != "":
		return invalid("sslcert and sslkey name files that the operator cannot read: set clientCertificateSecretRef")
	case s["sslrootcert"] != "" && s["sslrootcert"] != "system":
		return invalid("sslrootcert names a file that the operator cannot read: set caSecretRef, which overrides it")
	case strings.ContainsAny(s["host"], "/@"):
		return invalid("the host is a socket that the operator cannot reach: use a TCP host")
	}
	return nil
}
