// Package postgres connects to PostgreSQL. It parses connection URLs, manages bounded connection
// pools, limits and redacts server responses, classifies errors, and runs shared catalog queries.
package postgres

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/jackc/pgx/v5"
)

// Config is a parsed connection target. It contains the password but never shows it: String and
// GoString leave it out, also for a Config that is not a pointer.
type Config struct {
	settings       map[string]string // by libpq keyword
	connectTimeout time.Duration     // 0 when the URL has none
	ca             *CABundle
	client         *ClientCertificate
	pgx            *pgx.ConnConfig
}

// String is the redacted target: `host:port/database as user`.
func (c Config) String() string {
	hosts := c.hosts()
	ports := strings.Split(c.settings["port"], ",")
	addresses := make([]string, len(hosts))
	for i, host := range hosts {
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}
		addresses[i] = host + ":" + ports[min(i, len(ports)-1)]
	}
	target := fmt.Sprintf("%s/%s as %s", strings.Join(addresses, ","), c.Database(), c.User())
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, target)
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
var fingerprintKey = func() []byte {
	key := make([]byte, sha256.Size)
	_, _ = rand.Read(key) // never returns an error
	return key
}()

// Fingerprint identifies the target, including its credentials. It is stable only within a process.
func (c *Config) Fingerprint() string {
	mac := hmac.New(sha256.New, fingerprintKey)
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		_, _ = fmt.Fprintf(mac, "%q=%q ", key, c.settings[key]) // a hash never fails to write
	}
	_, _ = fmt.Fprintf(mac, "%q", c.ca.Digest())
	if c.client != nil {
		_, _ = mac.Write(c.client.content)
	}
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// WithCA returns a copy of c that trusts the given PEM certificates instead of sslrootcert.
//
// The copy always verifies the server's certificate, and with sslmode=verify-full also its host
// name. Unlike in libpq, this includes sslmode=prefer and allow: a user who supplies a CA does not
// want plaintext. It is an error if sslmode is disable or pem contains no certificate.
func (c *Config) WithCA(pem []byte) (*Config, error) {
	return c.withBundle(ParseCABundle(pem))
}

func (c *Config) withBundle(bundle *CABundle) (*Config, error) {
	if c.settings["sslmode"] == "disable" {
		return nil, invalid("sslmode=disable leaves the CA certificate unused: set sslmode=verify-full")
	}
	if bundle == nil {
		return nil, invalid("the CA is not a certificate in PEM: it must begin with -----BEGIN CERTIFICATE-----")
	}
	settings := maps.Clone(c.settings)
	if settings["sslmode"] != "verify-full" && settings["sslrootcert"] != "system" {
		settings["sslmode"] = "verify-ca"
	} else {
		settings["sslmode"] = "verify-full"
	}
	delete(settings, "sslrootcert")
	clone, err := newConfig(settings)
	if err != nil {
		return nil, err
	}
	clone.ca, clone.client = bundle, c.client
	clone.applyTLS()
	return clone, nil
}

// applyTLS installs the CA bundle and the client certificate, if set.
func (c *Config) applyTLS() {
	configs := []*tls.Config{c.pgx.TLSConfig}
	for _, fallback := range c.pgx.Fallbacks {
		configs = append(configs, fallback.TLSConfig)
	}
	// Modify the configs in place: pgx's verify-ca callback reads RootCAs through these pointers.
	for _, config := range configs {
		if config != nil && c.ca != nil {
			config.RootCAs = c.ca.Pool()
		}
		if config != nil && c.client != nil {
			config.GetClientCertificate = c.client.TLS
		}
	}
}

// WithCAOf is like WithCA, but takes the CA bundle from other. It returns c unchanged if c sets
// sslrootcert or sslmode=disable.
func (c *Config) WithCAOf(other *Config) (*Config, error) {
	if other.ca == nil || c.settings["sslrootcert"] != "" || c.settings["sslmode"] == "disable" {
		return c, nil
	}
	return c.withBundle(other.ca)
}

// defaultSettings keep pgx from reading the process's environment and home directory, which are
// unrelated to the users' databases.
var defaultSettings = map[string]string{
	"password": "", "passfile": "", "sslmode": "prefer", "sslcert": "", "sslkey": "", "sslrootcert": "",
	"sslpassword": "", "sslcertmode": "allow", "sslsni": "1", "sslnegotiation": "", "channel_binding": "",
	"require_auth": "", "target_session_attrs": "any",
}

// newConfig builds the target from complete and checked settings.
func newConfig(settings map[string]string) (*Config, error) {
	c := &Config{settings: settings}
	timeout, err := connectTimeout(settings["connect_timeout"])
	if err != nil {
		return nil, err
	}
	c.connectTimeout = timeout
	all := maps.Clone(defaultSettings)
	maps.Copy(all, settings)
	delete(all, "connect_timeout")
	var keywords strings.Builder
	quote := strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		_, _ = fmt.Fprintf(&keywords, "%s='%s' ", key, quote.Replace(all[key])) // a Builder never fails to write
	}
	// Do not return the pgx error: it can quote the password.
	c.pgx, err = pgx.ParseConfig(keywords.String())
	if err != nil {
		return nil, invalid("the URL's TLS or protocol options are invalid: " +
			"sslrootcert, sslcert and sslkey must name PEM files, and sslcert requires sslkey")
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
