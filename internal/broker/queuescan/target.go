package queuescan

import (
	"cmp"
	"crypto/tls"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tlscert"
)

// redisTimeout limits a dial or a command.
const redisTimeout = 3 * time.Second

// Place locates a transport's messages on its broker. Empty fields are taken from the URL, then from
// Symfony's defaults.
type Place struct {
	Queue string `json:"queue,omitempty"` // Doctrine queue_name or Redis stream
	Table string `json:"table,omitempty"` // Doctrine: "table" or "schema.table"
}

// Target is a queue to scan. It holds credentials but never prints them.
type Target struct {
	// Transport is the transport's name.
	Transport string
	// Type of the transport.
	Type redelivery.Type
	// Role says how the application uses the queue.
	Role Role
	// Place names the transport's queue, stream or table.
	Place Place
	// InboxSchema is the schema of the inbox table, if known. See resolveAndLock.
	InboxSchema string
	// Undeclared means that no manifest names the table, so errors do not advise checking queue.table.
	Undeclared bool
	// Limits apply to the connections of a Doctrine transport.
	Limits postgres.Limits
	// Access is ignored for Doctrine transports, whose postgres.Config has the same settings.
	Access

	inInboxDatabase bool
	largestReply    int64 // limits a Redis reply, in bytes; 0 means maxReplyBytes
	dsn             *dsn.DSN
	database        *postgres.Config // set for Doctrine transports
	timeout         time.Duration    // redisTimeout, except in tests
}

// Access holds the parts of a Redis connection that do not come from its URL. Only Dialer is required.
type Access struct {
	Dialer   egress.Dialer
	CA       *tlscert.CABundle
	Client   *tlscert.ClientCertificate
	TLSNames tlscert.Names
	// SentinelUsername and SentinelPassword are sent only to sentinels. If SentinelPassword is empty,
	// both are ignored, and sentinels get the DSN's auth option.
	SentinelUsername, SentinelPassword string
}

func (a Access) tlsConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: a.CA.Pool(), GetClientCertificate: a.Client.TLS}
}

// NewRedisTarget creates a Target from the DSN of a Redis transport.
func NewRedisTarget(name, rawURL string, place Place) (Target, error) {
	rawURL = strings.TrimSpace(rawURL)
	parsed := dsn.Parse(rawURL)
	switch {
	case isAmbiguous(rawURL):
		return Target{}, explainf(
			"the URL is ambiguous: in a user name, password or option write @ as %%40, / as %%2F, ? as %%3F, " +
				"# as %%23 and , as %%2C")
	case parsed.Type != redelivery.Redis:
		return Target{}, explainf("the URL is not valid for a transport of type redis: use the transport's DSN")
	case parsed.HasInvalidPort():
		return Target{}, explainf("the URL's port is not a number: check that the URL is complete")
	}
	return Target{Transport: name, Type: redelivery.Redis, Place: place, dsn: parsed, timeout: redisTimeout}, nil
}

// Server returns the address of the Redis or PostgreSQL server, without credentials.
func (t Target) Server() string {
	if t.database != nil {
		return t.database.String()
	}
	return t.dsn.Scheme + "://" + cmp.Or(t.redisHost(), strings.Join(redisAddresses(t), ","))
}

// hostname returns the URL's host without its port.
func (t Target) hostname() string { return (&url.URL{Host: t.dsn.Host}).Hostname() }

// String returns the transport name and server address, without credentials.
func (t Target) String() string { return t.Transport + " at " + t.Server() }

// GoString is String, so that %#v is redacted too.
func (t Target) GoString() string { return t.String() }

// option returns a DSN option, or fallback if it is not set.
func (t Target) option(name, fallback string) string {
	return cmp.Or(t.dsn.Option(name), fallback)
}

// subOptions returns the DSN options of the form name[key], indexed by key.
func (t Target) subOptions(name string) map[string]string {
	values := map[string]string{}
	for _, option := range t.dsn.Query {
		if option.Name == name && len(option.Sub) == 1 {
			values[option.Sub[0]] = option.Value
		}
	}
	return values
}

// nextNode matches the start of each additional address in a Redis cluster DSN.
var nextNode = regexp.MustCompile(`,\s*(?:redis|valkey)s?:`)

// isAmbiguous reports whether part of an unescaped password could be parsed as a host, which would
// then appear in messages. That is the case if an @ follows the end of the URL's authority, or if an
// option contains a comma.
func isAmbiguous(rawURL string) bool {
	_, rest, _ := strings.Cut(rawURL, ":")
	return slices.ContainsFunc(nextNode.Split(rest, -1), func(node string) bool {
		node = strings.TrimPrefix(node, "//")
		end := strings.IndexAny(node, "/?#,")
		if end >= 0 && strings.Contains(node[end:], "@") {
			return true
		}
		_, query, _ := strings.Cut(node, "?")
		return strings.Contains(query, ",")
	})
}
