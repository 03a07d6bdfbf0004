package runconfig

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/tlscert"
)

// The name of an environment variable is the prefix of a connection followed by a suffix. Each
// Queue has its own prefix.
const (
	// DatabasePrefix names the connection to the inbox's database.
	DatabasePrefix = "INBOX_DATABASE"

	URLSuffix              = "_URL"
	CASuffix               = "_CA"          // CA bundle, in PEM
	CertificateSuffix      = "_CERTIFICATE" // client certificate, in PEM
	KeySuffix              = "_KEY"         // private key of the client certificate, in PEM
	SentinelUsernameSuffix = "_SENTINEL_USERNAME"
	SentinelPasswordSuffix = "_SENTINEL_PASSWORD" // #nosec G101 -- part of a variable name
)

// ApplicationURLVariable holds the URL of a Symfony application's default connection.
const ApplicationURLVariable = "DATABASE_URL"

// HandlerURLPrefix is followed by 0, 1 and so on to name the URLs of the handlers' connections.
const HandlerURLPrefix = "INBOX_HANDLER_URL_"

// Env holds environment variables by name.
type Env map[string]string

// ProcessEnv returns the environment of this process.
func ProcessEnv() Env {
	env := Env{}
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	return env
}

// FallsBack reports whether the URL of the inbox's database comes from DATABASE_URL. An empty
// INBOX_DATABASE_URL prevents that, because it usually comes from an unset shell variable.
func (e Env) FallsBack() bool {
	_, hasOwnURL := e[DatabasePrefix+URLSuffix]
	return !hasOwnURL && e[ApplicationURLVariable] != ""
}

// WithoutFallback returns a copy of e that never falls back to DATABASE_URL, and whose errors do not suggest it.
func (e Env) WithoutFallback() Env {
	env := Env{DatabasePrefix + URLSuffix: ""}
	maps.Copy(env, e)
	delete(env, ApplicationURLVariable)
	return env
}

// AllowsFallback reports whether DATABASE_URL may be taken for the database of spec. A spec that
// names another key of its Secret has the inbox on another connection.
func AllowsFallback(spec *v1alpha1.MessagingInboxSpec) bool {
	key := spec.Database.SecretRef.Key
	return key == "" || key == ApplicationURLVariable
}

// EnvConnections provides Connections from an Env. Its errors name variables, never their values.
type EnvConnections struct {
	env      Env
	declared v1alpha1.DatabaseSpec
	dialer   egress.Dialer
}

// ForCLI returns the connections of a command. They obey the TLS fields of declared, which is
// the zero value without a manifest. The URLs are the user's own, so they may name local files.
func (e Env) ForCLI(declared v1alpha1.DatabaseSpec) EnvConnections {
	return EnvConnections{env: e, declared: declared, dialer: egress.Dialer{Policy: &egress.Policy{LocalFiles: true}}}
}

// Database returns the connection settings of the inbox's database.
func (c EnvConnections) Database() (*postgres.Config, error) {
	return c.resolver().Database(nil)
}

// Handlers returns the connection settings of the handlers. A gap in the numbering is an error,
// because a drill would otherwise skip a connection silently.
func (c EnvConnections) Handlers() ([]*postgres.Config, error) {
	unused := maps.Clone(c.env)
	var handlers []*postgres.Config
	for {
		variable := HandlerURLPrefix + strconv.Itoa(len(handlers))
		if _, set := c.env[variable]; !set {
			break
		}
		handler, err := c.resolver().Database(&v1alpha1.SecretKeyReference{Name: variable})
		if err != nil {
			return nil, err
		}
		handlers = append(handlers, handler)
		delete(unused, variable)
	}
	for _, variable := range slices.Sorted(maps.Keys(unused)) {
		if strings.HasPrefix(variable, strings.TrimSuffix(HandlerURLPrefix, "_")) {
			return nil, invalidURL("the environment variable %s would be ignored; number the handlers from %s0 without a gap",
				variable, HandlerURLPrefix)
		}
	}
	return handlers, nil
}

// Target resolves a queue and its credentials.
func (c EnvConnections) Target(queue Queue, inboxSchema string) (queuescan.Target, error) {
	spec := &queue.Spec
	if spec.SecretRef != nil {
		spec.SecretRef = &v1alpha1.SecretKeyReference{Name: queue.EnvPrefix + URLSuffix}
	}
	spec.CASecretRef, spec.ClientCertificateSecretRef = c.env.certificates(queue.EnvPrefix, spec.CASecretRef != nil)
	resolver := c.resolver()
	resolver.QueueVariables = tlsVariables(queue.EnvPrefix)
	return resolver.Target(queue.Queue, inboxSchema)
}

// resolver treats each variable as a Secret of the same name.
func (c EnvConnections) resolver() credentials.Resolver {
	spec := v1alpha1.DatabaseSpec{SecretRef: v1alpha1.SecretKeyReference{Name: DatabasePrefix + URLSuffix}}
	if c.env.FallsBack() {
		spec.SecretRef.Name = ApplicationURLVariable
	}
	spec.SSLMode = c.declared.SSLMode
	spec.CASecretRef, spec.ClientCertificateSecretRef = c.env.certificates(DatabasePrefix, c.declared.CASecretRef != nil)
	if c.declared.ClientCertificateSecretRef != nil && spec.ClientCertificateSecretRef == nil {
		// clientCertificateSecretRef implies TLS even if the certificate comes from the URL instead of the environment.
		spec.SSLMode = cmp.Or(spec.SSLMode, "require")
	}
	return credentials.Resolver{
		Spec: spec, Read: c.env.read, Describe: describeVariable, DatabaseVariables: tlsVariables(DatabasePrefix),
		Dialer: c.dialer, Now: time.Now(),
	}
}

func tlsVariables(prefix string) tlscert.Names {
	return tlscert.Names{CA: prefix + CASuffix, Client: prefix + CertificateSuffix + " and " + prefix + KeySuffix}
}

func describeVariable(variable string) string {
	if prefix, isCertificate := strings.CutSuffix(variable, CertificateSuffix); isCertificate {
		// Either the certificate or its key may be wrong.
		return fmt.Sprintf("environment variable %s or %s", variable, prefix+KeySuffix)
	}
	return "environment variable " + variable
}

func (e Env) certificates(prefix string, declaresCA bool) (ca *v1alpha1.SecretKeyReference, client *v1alpha1.ClientCertificateReference) {
	if declaresCA || e[prefix+CASuffix] != "" {
		ca = &v1alpha1.SecretKeyReference{Name: prefix + CASuffix}
	}
	if e[prefix+CertificateSuffix]+e[prefix+KeySuffix] != "" {
		client = &v1alpha1.ClientCertificateReference{Name: prefix + CertificateSuffix}
	}
	return ca, client
}

func (e Env) read(variable string) (map[string][]byte, error) {
	if prefix, isCertificate := strings.CutSuffix(variable, CertificateSuffix); isCertificate {
		return e.readCertificate(prefix)
	}
	value := []byte(e[variable])
	prefix := strings.TrimSuffix(variable, URLSuffix)
	if len(value) == 0 && strings.HasSuffix(variable, CASuffix) {
		return nil, credentials.ErrUnsetCA
	}
	if len(value) == 0 {
		return nil, e.missingURL(variable)
	}
	// The variable holds either a URL or a CA bundle. The caller reads only the key that it expects.
	return map[string][]byte{
		credentials.KeyURL:              value,
		credentials.KeyCA:               value,
		credentials.KeySentinelUsername: []byte(e[prefix+SentinelUsernameSuffix]),
		credentials.KeySentinelPassword: []byte(e[prefix+SentinelPasswordSuffix]),
	}, nil
}

// missingURL returns the error for a variable without a value. It names DATABASE_URL if that would be used.
func (e Env) missingURL(variable string) error {
	const notRead = "Files such as .env.local are not read"
	_, isSet := e[variable]
	if variable == DatabasePrefix+URLSuffix && !isSet {
		return invalidURL("the environment variable %s is unset or empty, and so is %s; set either to the connection URL. %s",
			variable, ApplicationURLVariable, notRead)
	}
	return invalidURL("the environment variable %s is unset or empty; set it to the connection URL. %s", variable, notRead)
}

// readCertificate returns a connection's client certificate together with its key.
func (e Env) readCertificate(prefix string) (map[string][]byte, error) {
	certificate := e[prefix+CertificateSuffix]
	key := e[prefix+KeySuffix]
	if certificate == "" || key == "" {
		return nil, invalidURL("only one of the environment variables %s and %s is set; set both",
			prefix+CertificateSuffix, prefix+KeySuffix)
	}
	return map[string][]byte{credentials.KeyCertificate: []byte(certificate), credentials.KeyPrivateKey: []byte(key)}, nil
}

func invalidURL(format string, args ...any) error {
	return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: errclass.ReasonInvalidURL, Message: fmt.Sprintf(format, args...)}
}
