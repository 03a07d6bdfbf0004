package redelivery

// Sync handles a message where it is dispatched. With its options it retries there, or
// sends what fails to a failure transport.
const Sync Type = "sync"

// The options of a sync transport with which a message is redelivered.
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
			return nothing(t)
		},
		returns:  func(t Transport) bool { return t.SyncRetry || t.SyncFailureTransport },
		forwards: func(t Transport) bool { return t.SyncFailureTransport },
		switches: []*Switch{SyncRetry, SyncFailureTransport},
	})
}
