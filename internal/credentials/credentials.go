// Package credentials builds database and queue connections from the Secrets that a resource
// references. The manager, its Jobs and the CLI differ only in how they read a Secret.
package credentials

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tlscert"
)

// Well-known Secret keys.
const (
	KeyURL              = "url"
	KeyCA               = "ca.crt"
	KeyCertificate      = "tls.crt"
	KeyPrivateKey       = "tls.key"
	KeySentinelUsername = "sentinel-username"
	KeySentinelPassword = "sentinel-password" // #nosec G101 -- the name of a key
)

// The keys of a database Secret, in order of precedence. partKeys is indexed by libpq keyword.
var (
	urlKeys  = []string{"DATABASE_URL", KeyURL, "uri", "database-url"}
	partKeys = map[string][]string{
		"host": {"host", "endpoint"}, "port": {"port"}, "dbname": {"dbname", "database"},
		"user": {"username", "user"}, "password": {"password"},
	}
)

// Size limits of Secret values, in bytes. The manager keeps them in memory.
const (
	maxValue    = 32 << 10
	maxCABundle = 256 << 10
)

// ErrUnsetCA is the error of Resolver.Read if the CLI was not given a CA bundle that the manifest
// references. It fails a connection unless the URL verifies the server by itself.
var ErrUnsetCA error = &errclass.Failure{
	Class: errclass.WaitingOnUser, Reason: errclass.ReasonTLSFailed,
	Message: "it is unset or empty, but the manifest has a caSecretRef: set it to the content of that CA bundle",
}

// Resolver builds the connections of one resource. Its errors are of type *errclass.Failure, and
// name Secrets and keys but never their values.
type Resolver struct {
	Spec v1alpha1.DatabaseSpec
	// Read returns the data of a Secret.
	Read func(name string) (map[string][]byte, error)
	// Describe returns how error messages refer to a Secret. If nil, they say "Secret NAME".
	Describe func(name string) string
	// DatabaseVariables and QueueVariables are the environment variables that hold the CLI's certificates.
	// TLS errors name them. If they are zero, the errors name the spec's fields.
	DatabaseVariables, QueueVariables tlscert.Names
	// Dialer resolves host names in the resource's namespace, and applies the egress policy.
	Dialer egress.Dialer
	// Now is the time at which client certificates must be valid.
	Now time.Time
}

// Database returns the connection of a role. If role is nil, Spec.SecretRef applies.
func (r Resolver) Database(role *v1alpha1.SecretKeyReference) (*postgres.Config, error) {
	role = cmp.Or(role, &r.Spec.SecretRef)
	values, err := r.read(r.roleKeys(*role))
	if err != nil {
		return nil, err
	}
	settings, err := r.settings(values, role.Key)
	if err != nil {
		return nil, r.wrap(role.Name, err)
	}
	certificate := r.Spec.ClientCertificateSecretRef
	if values[KeyCertificate] != "" {
		certificate = &v1alpha1.ClientCertificateReference{Name: role.Name}
	}
	access, err := r.access(r.Spec.CASecretRef, certificate, settings.VerifiesServer())
	if err != nil {
		return nil, err
	}
	options := postgres.Options{
		Dialer: r.Dialer, MinSSLMode: r.Spec.SSLMode, CA: access.CA, Client: access.Client, TLSNames: r.DatabaseVariables,
	}
	if urlOf(values, role.Key) == "" {
		options.PasswordPlace = `the key "password" of Secret ` + role.Name
	}
	config, err := postgres.NewConfig(settings, options)
	return config, r.wrap(role.Name, err)
}

// settings reads a URL or separate keys, and fills in what they lack from the spec.
func (r Resolver) settings(values map[string]string, key string) (postgres.Settings, error) {
	settings, err := parseSecret(values, key)
	if err != nil {
		return nil, err
	}
	settings["dbname"] = cmp.Or(settings["dbname"], string(r.Spec.Name))
	switch {
	case settings["dbname"] == "" && urlOf(values, key) == "":
		// PostgreSQL's default, the user name, would put the table in a database such as postgres.
		return nil, invalid("no database is given: set spec.database.name")
	case r.contradictsName(settings["dbname"]):
		return nil, invalid("its database differs from spec.database.name %q: "+
			"reference a Secret for that database, or remove the field", r.Spec.Name)
	case settings["host"] != "":
		// The spec never overrides the Secret's host. Otherwise, a user who may edit the resource but
		// not read the Secret could have the password sent to their own server.
		return settings, nil
	case r.Spec.Host == "":
		return nil, invalid("no host is given: set spec.database.host")
	default:
		// The resource's author chooses the host here, so refuse to send it the password in clear text.
		settings["require_auth"] = cmp.Or(settings["require_auth"], "!password")
		return settings, settings.SetHosts(r.Spec.Host)
	}
}

// contradictsName reports whether a Secret's database contradicts spec.database.name. It does not if the
// spec references several database Secrets, because the field may be meant for another of them.
func (r Resolver) contradictsName(database string) bool {
	differs := r.Spec.Name != "" && string(r.Spec.Name) != database
	hasOtherSecret := slices.ContainsFunc(rolesOf(&r.Spec), func(role *v1alpha1.SecretKeyReference) bool {
		return role != nil && role.Name != r.Spec.SecretRef.Name
	})
	return differs && !hasOtherSecret
}

func urlOf(values map[string]string, key string) string {
	return cmp.Or(values[key], first(values, urlKeys))
}

func parseSecret(values map[string]string, key string) (postgres.Settings, error) {
	if url := urlOf(values, key); url != "" {
		return postgres.ParseURL(url)
	}
	settings := postgres.Settings{}
	for keyword, keys := range partKeys {
		settings[keyword] = first(values, keys)
	}
	if settings["user"] == "" {
		return nil, invalid("none of the keys DATABASE_URL, url, uri, database-url, username and user has a value: " +
			"store the URL under DATABASE_URL, or name its key in the spec; if the Secret has only a password, add username")
	}
	if net.ParseIP(settings["host"]) != nil {
		settings["port"] = cmp.Or(settings["port"], "5432")
		return settings, nil
	}
	return settings, settings.SetHosts(settings["host"]) // an endpoint may include the port
}

func first(values map[string]string, keys []string) (value string) {
	for _, key := range keys {
		value = cmp.Or(value, values[key])
	}
	return value
}

// Queue locates the messages of a transport.
type Queue struct {
	// Name is the name of the transport.
	Name string             `json:"name"`
	Type redelivery.Type    `json:"type"`
	Spec v1alpha1.QueueSpec `json:"spec,omitzero"`
}

// QueueOf returns the queue of a transport.
func QueueOf(t *v1alpha1.Transport) Queue {
	return Queue{Name: string(t.Name), Type: redelivery.Type(t.Type), Spec: *cmp.Or(t.Queue, &v1alpha1.QueueSpec{})}
}

// Target returns the connection to a queue. inboxSchema is the schema of the inbox table, or "" if
// that is unknown.
func (r Resolver) Target(queue Queue, inboxSchema string) (queuescan.Target, error) {
	target, err := r.connectQueue(queue)
	if err != nil {
		return queuescan.Target{}, err
	}
	target.InboxSchema = inboxSchema
	return target, nil
}

func (r Resolver) connectQueue(queue Queue) (queuescan.Target, error) {
	spec := queue.Spec
	place := queuescan.Place{Queue: spec.Name, Table: string(spec.Table)}
	secret := queueKeys(spec.SecretRef)
	values, err := r.read(secret)
	if err != nil {
		return queuescan.Target{}, err
	}
	url := cmp.Or(strings.TrimSpace(first(values, secret.required)), queuescan.InboxDSN)
	if queue.Type != redelivery.Doctrine {
		target, urlErr := queuescan.NewRedisTarget(queue.Name, url, place)
		if urlErr != nil {
			return target, r.wrap(secret.name, urlErr)
		}
		if spec.CASecretRef != nil && !target.UsesRedisTLS() {
			return target, r.wrap(secret.name, invalid("the queue has a CA, but its URL does not enable TLS: "+
				"use rediss://, or remove the CA if the server has no TLS"))
		}
		target.Access, err = r.access(spec.CASecretRef, spec.ClientCertificateSecretRef, target.VerifiesRedisServer())
		target.TLSNames = r.queueTLSNames()
		target.SentinelUsername = values[KeySentinelUsername]
		target.SentinelPassword = values[KeySentinelPassword]
		return target, err
	}
	var config *postgres.Config
	switch parsed := dsn.Parse(url); {
	case parsed.Type != redelivery.Doctrine:
		config, err = r.otherDatabase(url, spec)
		url = ""
	case parsed.Host != "default":
		// Only the application can resolve a connection's name. If the operator guessed the inbox's
		// database, it could scan the wrong table and delete the records of waiting messages.
		err = r.wrap(secret.name, invalid("only the application can resolve the DSN's Doctrine connection: "+
			"use its PostgreSQL URL instead, or write %s if it is the inbox's database", queuescan.InboxDSN))
	default:
		config, err = r.Database(nil)
	}
	if err != nil {
		return queuescan.Target{}, err
	}
	return queuescan.NewDoctrineTarget(queue.Name, url, place, config), nil
}

// otherDatabase returns the connection of a queue with its own database URL. It inherits the inbox's
// CA bundle unless the URL specifies otherwise, but never its client certificate.
func (r Resolver) otherDatabase(url string, spec v1alpha1.QueueSpec) (*postgres.Config, error) {
	settings, err := postgres.ParseURL(url)
	if err != nil {
		return nil, r.wrap(spec.SecretRef.Name, err)
	}
	ca := spec.CASecretRef
	if settings["sslrootcert"] == "" && settings["sslmode"] != "disable" {
		ca = cmp.Or(ca, r.Spec.CASecretRef)
	}
	access, err := r.access(ca, spec.ClientCertificateSecretRef, settings.VerifiesServer())
	if err != nil {
		return nil, err
	}
	options := postgres.Options{Dialer: r.Dialer, CA: access.CA, Client: access.Client, TLSNames: r.queueTLSNames()}
	config, err := postgres.NewConfig(settings, options)
	return config, r.wrap(spec.SecretRef.Name, err)
}

func (r Resolver) queueTLSNames() tlscert.Names { return cmp.Or(r.QueueVariables, tlscert.QueueFields) }

// access loads a CA bundle and a client certificate. Both are optional.
func (r Resolver) access(
	ca *v1alpha1.SecretKeyReference, client *v1alpha1.ClientCertificateReference, urlVerifiesServer bool,
) (queuescan.Access, error) {
	bundle, err := r.caBundle(ca, urlVerifiesServer)
	if err != nil {
		return queuescan.Access{}, err
	}
	access := queuescan.Access{Dialer: r.Dialer, CA: bundle}
	values, err := r.read(certificateKeys(client))
	if err != nil || client == nil {
		return access, err
	}
	access.Client, err = tlscert.ParseClientCertificate([]byte(values[KeyCertificate]), []byte(values[KeyPrivateKey]), r.Now)
	return access, r.wrap(client.Name, err)
}

// caBundle loads a CA bundle. It returns nil if the connection needs none.
func (r Resolver) caBundle(ca *v1alpha1.SecretKeyReference, urlVerifiesServer bool) (*tlscert.CABundle, error) {
	values, err := r.read(caKeys(ca))
	isUnset := errors.Is(err, ErrUnsetCA)
	switch {
	case ca == nil, isUnset && urlVerifiesServer:
		return nil, nil
	case isUnset:
		return nil, r.wrap(ca.Name, err)
	case err != nil:
		return nil, err
	}
	key := cmp.Or(ca.Key, KeyCA)
	bundle := tlscert.ParseCABundle([]byte(values[key]))
	if bundle == nil {
		return nil, r.wrap(ca.Name, invalid("%s contains no PEM certificate: store the CA bundle there", key))
	}
	return bundle, nil
}

// read returns the selected values without trailing newlines, which tools often add.
func (r Resolver) read(s selection) (map[string]string, error) {
	values := map[string]string{}
	if s.name == "" {
		return values, nil
	}
	data, err := r.Read(s.name)
	if err != nil {
		return nil, err
	}
	limit := cmp.Or(s.limit, maxValue)
	for _, key := range slices.Concat(s.required, s.optional) {
		switch {
		case len(data[key]) > limit:
			return nil, r.wrap(s.name, invalid("%s is larger than %d KiB: reference a smaller value", key, limit>>10))
		case len(data) == 0 && slices.Contains(s.required, key): // A Job cannot tell the two cases apart.
			return nil, r.wrap(s.name, invalid("it does not exist, or lacks the key %q: create it, or correct the reference", key))
		case len(bytes.TrimSpace(data[key])) == 0 && slices.Contains(s.required, key):
			return nil, r.wrap(s.name, invalid("the key %q has no value: add it, or correct the reference", key))
		}
		values[key] = strings.TrimRight(string(data[key]), "\r\n")
	}
	return values, nil
}

func invalid(format string, args ...any) error {
	return &errclass.Failure{
		Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonInvalidSecret, Message: fmt.Sprintf(format, args...),
	}
}

// wrap prefixes an error, if any, with the name of its Secret.
func (r Resolver) wrap(secret string, err error) error {
	if err == nil {
		return nil
	}
	failure := errclass.Failure{Class: errclass.WaitingOnUser, Reason: errclass.ReasonInvalidURL}
	if known, ok := errors.AsType[*errclass.Failure](err); ok {
		failure = *known
	}
	source := "Secret " + secret
	if r.Describe != nil {
		source = r.Describe(secret)
	}
	failure.Message = fmt.Sprintf("%s: %v", source, err)
	return &failure
}
