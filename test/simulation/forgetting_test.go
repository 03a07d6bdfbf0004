package simulation

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// Each case omits one term from the formula. The simulation must then find a redelivery after the
// window, which shows that the check can fail.
func TestWindow_DetectsMissingTerms(t *testing.T) {
	topologies := rapid.Custom(func(t *rapid.T) []redelivery.Transport { return topology(t, false) })
	for name, forget := range map[string]func(*redelivery.Transport){
		"the outbox": func(t *redelivery.Transport) { t.Outbox = "" },
		"the failure transport": of(isMain,
			func(t *redelivery.Transport) { t.FailureTransport = "" }),
		"the outbox's failure transport": of(isOutbox,
			func(t *redelivery.Transport) { t.FailureTransport = "" }),
		"the chain of failure transports": of(isFailure,
			func(t *redelivery.Transport) { t.FailureTransport = "" }),
		"more than one lost acknowledgement of the outbox": of(isOutbox,
			func(t *redelivery.Transport) { t.LostAcks = redelivery.Count{} }),
		"more than one lost acknowledgement of the failure transport": of(isFailure,
			func(t *redelivery.Transport) { t.LostAcks = redelivery.Count{} }),
		"the retries of the outbox": of(isOutbox,
			func(t *redelivery.Transport) { t.Retry = without(0) }),
		"the retries of the failure transport": of(isFailure,
			func(t *redelivery.Transport) { t.Retry = without(0) }),
		"the jitter": func(t *redelivery.Transport) {
			t.Retry.Jitter = new(redelivery.Ratio)
		},
		"the multiplier": func(t *redelivery.Transport) {
			t.Retry.Multiplier = new(redelivery.One)
		},
		"the handler time": of(isMain,
			func(t *redelivery.Transport) { t.MaxHandlerTime = none() }),
		"what handling takes in a failure transport": of(isFailure,
			func(t *redelivery.Transport) { t.MaxHandlerTime = none() }),
		"the downtime": func(t *redelivery.Transport) { t.MaxDowntime = none() },
		"the downtime of the outbox": of(isOutbox,
			func(t *redelivery.Transport) { t.MaxDowntime = none() }),
		"the replay": func(t *redelivery.Transport) {
			t.ReplayWindow = none()
		},
		"the check interval": of(isType(redelivery.Doctrine),
			func(t *redelivery.Transport) { t.CheckDelayedInterval = none() }),
		"all pending entries but one": of(isType(redelivery.Redis),
			func(t *redelivery.Transport) { t.MaxPending = redelivery.DeclaredCount(1) }),
		"the hung worker of amqp": of(isType(redelivery.AMQP),
			func(t *redelivery.Transport) { t.Heartbeat = declared(time.Millisecond) }),
		"the visibility time-out": of(isType(redelivery.SQS),
			func(t *redelivery.Transport) { t.VisibilityTimeout = none() }),
		"the time to run": of(isType(redelivery.Beanstalkd),
			func(t *redelivery.Transport) { t.TTR = none() }),
		"the redeliver time-out of mongodb": of(isType(redelivery.MongoDB),
			func(t *redelivery.Transport) { t.RedeliverTimeout = none() }),
		"the redeliver time-out of amp SQL": of(isType(redelivery.AmpSQL),
			func(t *redelivery.Transport) { t.RedeliverTimeout = none() }),
		"the retries of sync": func(t *redelivery.Transport) { t.SyncRetry = false },
		"the failure transport of sync": func(t *redelivery.Transport) {
			t.SyncFailureTransport = false
		},
		"the last hour of each failure transport": of(isFailure,
			func(t *redelivery.Transport) { t.MaxAge.Value = max(t.MaxAge.Value-time.Hour, 0) }),
		"what is declared of a link of which nothing else is known": of(isType(redelivery.Custom),
			func(t *redelivery.Transport) { t.Window = none() }),
		"the delays of a service": func(t *redelivery.Transport) {
			t.Retry.MaxTotal.Value = 0
		},
		"the checks of a service's retries": of(hasService,
			func(t *redelivery.Transport) { t.Retry.MaxRetries = redelivery.DeclaredCount(0) }),
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range 5000 {
				transports := topologies.Example(seed)
				shortened := slices.Clone(transports)
				for i := range shortened {
					forget(&shortened[i])
				}
				if comesTooLate(t, transports, redelivery.Require(shortened)) {
					return
				}
			}
			t.Error("no simulated redelivery comes after such a window")
		})
	}
}

func comesTooLate(t *testing.T, transports []redelivery.Transport, requirement redelivery.Requirement) bool {
	t.Helper()
	return slices.ContainsFunc(requirement.Windows, func(w redelivery.Window) bool {
		if !w.Covered || !w.Bounded {
			return false
		}
		route := must.Get(RouteOf(w.Transport, transports)).Or(t)
		return Run(route, Latest{}).Latest() > w.Duration
	})
}

type predicate func(redelivery.Transport) bool

func of(some predicate, forget func(*redelivery.Transport)) func(*redelivery.Transport) {
	return func(t *redelivery.Transport) {
		if some(*t) {
			forget(t)
		}
	}
}

func isMain(t redelivery.Transport) bool { return t.Inbox }

func isOutbox(t redelivery.Transport) bool { return t.Name == "outbox" }

func isFailure(t redelivery.Transport) bool { return !isMain(t) && !isOutbox(t) }

func hasService(t redelivery.Transport) bool { return t.Retry.Service != "" }

func isType(kind redelivery.Type) predicate {
	return func(t redelivery.Transport) bool { return t.Type == kind }
}
