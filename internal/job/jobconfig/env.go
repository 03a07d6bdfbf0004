package jobconfig

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/postgres"
)

// The name of an environment variable is the prefix of a connection followed by a suffix. Each
// Queue has its own prefix.
const (
	// DatabasePrefix names the connection to the inbox's database.
	DatabasePrefix = "INBOX_DATABASE"
	// ScanDatabasePrefix names an optional connection that reads the queues in the inbox's database,
	// for a pruning role that may not read messages.
	ScanDatabasePrefix = "INBOX_SCAN_DATABASE"

	URLSuffix              = "_URL"
	CASuffix               = "_CA"                // CA bundle, in PEM
	CertificateSuffix      = "_CERTIFICATE"       // client certificate, in PEM
	KeySuffix              = "_KEY"               // private key of the client certificate, in PEM
	SentinelPasswordSuffix = "_SENTINEL_PASSWORD" // #nosec G101 -- part of a variable name
)

// HandlerURLPrefix is followed by 0, 1 and so on to name the URLs of the handlers' connections.
const HandlerURLPrefix = "INBOX_HANDLER_URL_"

// InboxDSN is the DSN of a Doctrine transport in the inbox's database.
const InboxDSN = "doctrine://default"

// Env holds environment variables by name. Its errors name variables, never their values.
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

// Database returns the connection settings of the inbox's database.
func (e Env) Database() (*postgres.Config, error) {
	return e.database(DatabasePrefix+URLSuffix, DatabasePrefix)
}

// Handlers returns the connection settings of the handlers. A gap in the numbering is an error,
// because a drill would otherwise skip a connection silently.
func (e Env) Handlers() ([]*postgres.Config, error) {
	unused := maps.Clone(e)
	var handlers []*postgres.Config
	for {
		variable := HandlerURLPrefix + strconv.Itoa(len(handlers))
		if _, set := e[variable]; !set {
			break
		}
		handler, err := e.database(variable, DatabasePrefix)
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

// Target resolves a queue and its credentials. A Doctrine queue takes its connections from pools.
func (e Env) Target(queue Queue, pools *postgres.Pools) (probe.Target, error) {
	target, err := e.targetFromURL(queue, pools)
	if err != nil {
		return probe.Target{}, err
	}
	if variable := queue.EnvPrefix + SentinelPasswordSuffix; e[variable] != "" {
		if target, err = target.WithSentinelLogin(queue.SentinelUsername, e[variable]); err != nil {
			return probe.Target{}, inVariable(variable, err)
		}
	}
	if variable := queue.EnvPrefix + CASuffix; e[variable] != "" {
		if target, err = target.WithAuthorities([]byte(e[variable])); err != nil {
			return probe.Target{}, inVariable(variable, err)
		}
	}
	certificate, err := e.clientCertificate(queue.EnvPrefix)
	if err != nil || certificate == nil {
		return target, err
	}
	target, err = target.WithClientCertificate(certificate)
	return target, inVariable(queue.EnvPrefix+CertificateSuffix, err)
}

func (e Env) targetFromURL(queue Queue, pools *postgres.Pools) (probe.Target, error) {
	variable := queue.EnvPrefix + URLSuffix
	url := e[variable]
	if queue.InInboxDatabase {
		url = InboxDSN
	}
	if url == "" {
		return probe.Target{}, invalidURL("the environment variable %s is empty; set it to the URL of transport %q",
			variable, queue.Name)
	}
	if !probe.InDatabase(queue.Type) {
		target, err := probe.NewTarget(queue.Name, queue.Type, url, queue.Place)
		return target, inVariable(variable, err)
	}
	prefix := DatabasePrefix
	if e[ScanDatabasePrefix+URLSuffix] != "" {
		prefix = ScanDatabasePrefix
	}
	inbox, err := e.database(prefix+URLSuffix, prefix)
	if err != nil {
		return probe.Target{}, err
	}
	target, err := probe.NewDoctrineTarget(queue.Name, url, queue.Place, inbox, pools, queue.Name)
	return target, inVariable(variable, err)
}

// database parses the URL in a variable, and adds the inbox's CA and the client certificate.
func (e Env) database(variable, certificatePrefix string) (*postgres.Config, error) {
	if e[variable] == "" {
		return nil, invalidURL("the environment variable %s is empty; set it to the connection URL, "+
			"such as postgresql://user:password@host/database", variable)
	}
	config, err := postgres.Parse(e[variable])
	if err != nil {
		return nil, inVariable(variable, err)
	}
	if bundle := e[DatabasePrefix+CASuffix]; bundle != "" {
		if config, err = config.WithCA([]byte(bundle)); err != nil {
			return nil, inVariable(DatabasePrefix+CASuffix, err)
		}
	}
	certificate, err := e.clientCertificate(certificatePrefix)
	if err != nil || certificate == nil {
		return config, err
	}
	return config.WithClientCertificate(certificate)
}

// clientCertificate returns nil if neither the certificate nor the key is set.
func (e Env) clientCertificate(prefix string) (*postgres.ClientCertificate, error) {
	certificate, key := e[prefix+CertificateSuffix], e[prefix+KeySuffix]
	if certificate == "" && key == "" {
		return nil, nil
	}
	parsed, err := postgres.ParseClientCertificate([]byte(certificate), []byte(key), time.Now())
	var invalid *postgres.ClientCertificateError
	if errors.As(err, &invalid) {
		variable := prefix + CertificateSuffix
		if invalid.InKey {
			variable = prefix + KeySuffix
		}
		invalid.Message = fmt.Sprintf("environment variable %s: %s", variable, invalid.Message)
		return nil, invalid
	}
	return parsed, err
}

func invalidURL(format string, args ...any) error {
	return &postgres.URLError{Reason: postgres.ReasonInvalidURL, Message: fmt.Sprintf(format, args...)}
}

// inVariable adds the name of the variable to an error, in a form that postgres.Classify keeps.
func inVariable(variable string, err error) error {
	if err == nil {
		return nil
	}
	reason := postgres.ReasonInvalidURL
	var invalid *postgres.URLError
	if errors.As(err, &invalid) {
		reason = invalid.Reason
	}
	return &postgres.URLError{Reason: reason, Message: fmt.Sprintf("environment variable %s: %v", variable, err)}
}
