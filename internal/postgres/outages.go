package postgres

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
)

const (
	minBackoff = 15 * time.Second
	maxBackoff = time.Minute
	// outageTTL is how long an outage is kept if no resource retries it.
	outageTTL = time.Hour
)

// outages remembers which targets were unreachable, and when to retry them.
//
// If no TCP connection could be opened, the outage applies to the whole server. After any later
// failure, it applies only to that URL: behind a pooler, one database can hang while the others work.
type outages struct {
	clock func() time.Time

	mu    sync.Mutex
	byKey map[string]outage // by serverKey or Config.Fingerprint
}

type outage struct {
	// cause is shown to every tenant of the server, so it names no user or database. The driver's error
	// would also keep the whole configuration in memory, with its CA bundle.
	cause   errclass.Failure
	backoff time.Duration
	retryAt time.Time
}

func newOutages(clock func() time.Time) *outages {
	return &outages{clock: clock, byKey: map[string]outage{}}
}

// serverKey includes the URL's connect_timeout, so that one tenant's short timeout cannot make the
// server unreachable for others.
func serverKey(c *Config) string { return c.server() + "\x00" + c.pgx.ConnectTimeout.String() }

// find returns the remaining backoff and the cause of an outage of c, or 0 and nil.
func (o *outages) find(c *Config) (remaining time.Duration, cause error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := o.clock()
	for _, key := range []string{serverKey(c), c.Fingerprint()} {
		if known := o.byKey[key]; known.retryAt.After(now) {
			return known.retryAt.Sub(now), &known.cause
		}
	}
	return 0, nil
}

// has reports whether the last attempt found c unreachable, even if the backoff has ended.
func (o *outages) has(c *Config) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, ofServer := o.byKey[serverKey(c)]
	_, ofURL := o.byKey[c.Fingerprint()]
	return ofServer || ofURL
}

// record stores the result of Config.Open. Any result other than Unreachable ends an outage, even a
// rejected password.
func (o *outages) record(c *Config, err error) {
	failure, failed := errors.AsType[*ConnectError](err)
	switch {
	case !failed || Classify(failure).Reason != errclass.ReasonUnreachable:
		o.forget(c)
	case failure.dialed:
		o.backOff(c.Fingerprint(), failure.classifyCause())
	default:
		o.backOff(serverKey(c), failure.classifyCause())
	}
}

func (o *outages) backOff(key string, cause errclass.Failure) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := o.clock()
	maps.DeleteFunc(o.byKey, func(_ string, old outage) bool { return now.Sub(old.retryAt) > outageTTL })
	previous := o.byKey[key]
	if previous.retryAt.After(now) {
		return // Attempts that ran at the same time count as one.
	}
	backoff := min(max(2*previous.backoff, minBackoff), maxBackoff)
	o.byKey[key] = outage{cause: cause, backoff: backoff, retryAt: now.Add(backoff)}
}

func (o *outages) forget(c *Config) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.byKey, serverKey(c))
	delete(o.byKey, c.Fingerprint())
}
