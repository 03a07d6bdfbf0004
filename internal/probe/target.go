package probe

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Place says where on the broker the messages are. What is empty follows from the URL,
// else from Symfony's defaults.
type Place struct {
	VirtualHost string `json:"virtualHost,omitempty"` // of an amqp queue
	Queue       string `json:"queue,omitempty"`       // of an amqp or sqs transport, the tube of beanstalkd
	Stream      string `json:"stream,omitempty"`      // of redis
	Group       string `json:"group,omitempty"`       // of redis
	Table       string `json:"table,omitempty"`       // of doctrine, schema.table when a dot is in it
	QueueName   string `json:"queueName,omitempty"`   // of doctrine
}

// Target is one transport to look at. It holds credentials and shows them nowhere.
type Target struct {
	// Transport is its name.
	Transport string
	// Type of the transport.
	Type redelivery.Type
	// Place on the broker.
	Place Place
	// RedeliverTimeout after which a delivered message of a doctrine or redis transport
	// counts as stuck.
	RedeliverTimeout time.Duration
	// LargestReply of redis that is read, in bytes; 0: what a look needs.
	LargestReply int64

	rawURL      string
	dsn         *dsn.DSN
	management  *url.URL // of RabbitMQ, when the URL is that of its management API
	database    *pooled  // of a doctrine transport
	authorities *database.CABundle
	client      *database.ClientCertificate // nil: none is shown
	sentinel    sentinelLogin               // zero: none is sent
	before      *Observation                // of the last look that succeeded; nil: none is known
}

// NewTarget understands the URL of a transport: its DSN with the query's options, or for
// amqp also the URL of RabbitMQ's management API. For doctrine see NewDoctrineTarget. The
// error is a *Failure.
func NewTarget(name string, transportType redelivery.Type, rawURL string, place Place) (Target, error) {
	target := Target{Transport: name, Type: transportType, Place: place, RedeliverTimeout: redelivery.RedeliverTimeout.Default}
	rawURL = strings.TrimSpace(rawURL)
	if !InDatabase(transportType) && isAmbiguous(transportType, rawURL) { // the DSN of a doctrine transport has no login
		return Target{}, failed(ReasonInvalidURL, "the URL is ambiguous: in a user name, password or option write @ as %%40, / as %%2F, ? as %%3F, # as %%23 and , as %%2C")
	}
	target.rawURL, target.dsn = rawURL, dsn.Parse(rawURL)
	if readURL := kinds[transportType].readURL; readURL != nil {
		understood, err := readURL(&target, rawURL)
		if err != nil {
			return Target{}, err
		}
		if understood {
			return target, nil
		}
	}
	if found := target.dsn.Type; found != transportType {
		return Target{}, failed(ReasonInvalidURL, "the URL is not one of a transport of type %s: expected %s", transportType, kinds[transportType].url)
	}
	if timeout := target.duration(redelivery.RedeliverTimeout); timeout != nil {
		target.RedeliverTimeout = *timeout
	}
	return target, nil
}

// Broker is the address without credentials: targets with the same one share a broker.
func (t Target) Broker() string {
	switch {
	case t.database != nil:
		return t.database.config.String()
	case t.management != nil:
		return t.management.Scheme + "://" + t.management.Host
	case kinds[t.Type].broker != nil:
		return kinds[t.Type].broker(t)
	default:
		return t.dsn.Scheme + "://" + cmp.Or(t.dsn.Host, t.dsn.Path)
	}
}

// sharedBroker is the same for targets that are looked at one after the other, and whose
// silence is one.
func (t Target) sharedBroker() string {
	if sharedBroker := kinds[t.Type].sharedBroker; sharedBroker != nil {
		return sharedBroker(t)
	}
	return t.Broker()
}

// silentAlone says that others at the same broker may answer although this target does not.
func (t Target) silentAlone() bool {
	silentAlone := kinds[t.Type].silentAlone
	return silentAlone != nil && silentAlone(t)
}

// String is the broker: a Target that is printed shows no credential.
func (t Target) String() string { return t.Transport + " at " + t.Broker() }

// GoString is String, so that %#v is redacted too.
func (t Target) GoString() string { return t.String() }

// option of the DSN, else the default.
func (t Target) option(name, byDefault string) string {
	return cmp.Or(t.dsn.Option(name), byDefault)
}

// subOptions are the options NAME[KEY] of the DSN by their keys.
func (t Target) subOptions(name string) map[string]string {
	values := map[string]string{}
	for _, option := range t.dsn.Query {
		if option.Name == name && len(option.Sub) == 1 {
			values[option.Sub[0]] = option.Value
		}
	}
	return values
}

// WithAuthorities returns the same target, of which the certificate must be signed by one
// of the authorities, in PEM. Else the system's count, or for a database what its URL says.
// The error is a *Failure.
func (t Target) WithAuthorities(pem []byte) (Target, error) {
	if t.database != nil {
		config, err := t.database.config.WithCA(pem)
		if err != nil {
			return Target{}, failed(reasonOf(err), "%s", err)
		}
		t.database = t.database.with(config)
		return t, nil
	}
	if t.authorities = database.ParseCABundle(pem); t.authorities == nil {
		return Target{}, failed(ReasonInvalidURL, "no certificate in PEM: it must begin with -----BEGIN CERTIFICATE-----")
	}
	return t, nil
}

// Declared are the settings of the transport that its DSN declares.
type Declared map[*redelivery.Definition]time.Duration

// Declared reads the options of the DSN that decide windows. Symfony prefers them to
// options in its configuration, but for the types in which options win.
func (t Target) Declared() Declared {
	declared := Declared{}
	for _, setting := range t.Type.Settings() {
		if setting.Option == "" {
			continue
		}
		if duration := t.duration(setting); duration != nil {
			declared[setting] = *duration
		}
	}
	return declared
}

// DeclareRedeliverTimeout takes the one that is declared beside the URL. Of it and the DSN's
// own the larger counts; the default counts only where neither is known.
func (t *Target) DeclareRedeliverTimeout(declared time.Duration) {
	if t.duration(redelivery.RedeliverTimeout) == nil {
		t.RedeliverTimeout = declared
	}
	t.RedeliverTimeout = max(t.RedeliverTimeout, declared)
}

// duration is a setting in the DSN; nil when it is not there, or is no number that counts.
func (t Target) duration(setting *redelivery.Definition) *time.Duration {
	own := t.time(setting.Option, setting.Unit)
	if setting.Beside == "" {
		return own
	}
	beside := t.time(setting.Beside, setting.Unit)
	if own == nil && beside == nil {
		return nil
	}
	together := setting.With(own, beside)
	return &together
}

// time is an option of the DSN; nil like a duration.
func (t Target) time(option string, unit time.Duration) *time.Duration {
	number, err := strconv.ParseFloat(t.option(option, ""), 64)
	// Beyond a hundred years it is no setting but a mistake, and would overflow.
	if err != nil || number < 0 || number*unit.Seconds() > (100*365*24*time.Hour).Seconds() {
		return nil
	}
	duration := time.Duration(number * float64(unit))
	return &duration
}

// identity is a digest of all that decides what a look sees, credentials and authorities
// included.
func (t Target) identity() string {
	inDatabase := ""
	if t.database != nil {
		inDatabase = t.database.config.Fingerprint()
	}
	var client []byte
	if t.client != nil {
		client = t.client.Content()
	}
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q %q %q %q %q %s", t.Transport, t.Type, t.rawURL, fmt.Sprint(t.Place), inDatabase, t.authorities.Digest(), client,
		t.sentinel.username, t.sentinel.password, t.RedeliverTimeout))
	return hex.EncodeToString(digest[:])
}

func identityOf(targets []Target) []string {
	identities := make([]string, len(targets))
	for i, target := range targets {
		identities[i] = target.identity()
	}
	return identities
}
