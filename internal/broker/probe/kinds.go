package probe

import (
	"context"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// kind describes how to probe one transport type. Each type registers its kind in a file named after
// the type.
type kind struct {
	// run probes the target once. If nil, the type cannot be probed.
	run func(context.Context, Target) (Observation, error)
	// url describes the expected URL in error messages.
	url string
	// readURL parses a URL that is not a Symfony DSN and reports whether it recognized the URL. If
	// nil, only DSNs are accepted.
	readURL func(target *Target, rawURL string) (recognized bool, err error)
	// inDatabase is true if the messages are stored in a PostgreSQL table.
	inDatabase bool
	// broker returns the address without credentials. If nil, the DSN's host is used.
	broker func(Target) string
	// brokerKey distinguishes brokers that share an address. If nil, the address is the key.
	brokerKey func(Target) string
	// explain converts client library errors into Failures. It is optional.
	explain func(Target, error) error
	// timeoutSubject names the server in a timeout message. If nil, the address is used.
	timeoutSubject func(target Target, address string) string
	// timesOutAlone reports whether the target can time out while others on the same broker respond.
	// Nil means false.
	timesOutAlone func(Target) bool
	// agesFromPublish is true if a message's age includes its initial delay.
	agesFromPublish bool
	// tlsHint returns advice on enabling TLS in the URL, or "" if TLS is enabled. If nil, the type
	// does not support TLS.
	tlsHint func(Target) string
}

var kinds = redelivery.Registry[kind]{}

func register(t redelivery.Type, k kind) { kinds.Add(t, k) }

// Types returns all registered transport types in alphabetical order.
func Types() []redelivery.Type { return kinds.Types() }

// InDatabase reports whether targets of type t must be created with NewDoctrineTarget.
func InDatabase(t redelivery.Type) bool { return kinds[t].inDatabase }

// AgesFromPublish reports whether message ages of type t count from the first publish. If so, an
// initial delay cannot be distinguished from time spent waiting for a worker.
func AgesFromPublish(t redelivery.Type) bool { return kinds[t].agesFromPublish }
