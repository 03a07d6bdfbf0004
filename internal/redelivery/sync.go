package redelivery

// Sync is the transport that handles messages in the dispatching process. It can optionally retry
// them or send them to a failure transport.
const Sync Type = "sync"

// Options that let a sync transport redeliver a message.
var (
	SyncRetry            = &Switch{Field: "sync.retry", Option: "retry"}
	SyncFailureTransport = &Switch{Field: "sync.failureTransport", Option: "failure_transport"}
)

func init() {
	register(Sync, kind{
		retryDelays: func(t Transport) part {
			if t.SyncRetry {
				return strategyDelays(t)
			}
			return noDelay(t)
		},
		returns:  func(t Transport) bool { return t.SyncRetry || t.SyncFailureTransport },
		forwards: func(t Transport) bool { return t.SyncFailureTransport },
		switches: []*Switch{SyncRetry, SyncFailureTransport},
	})
}
