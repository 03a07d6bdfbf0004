package redelivery

// Sync is the transport that handles messages in the dispatching process. It can optionally retry
// them or send them to a failure transport.
const Sync Type = "sync"

var syncKind = kind{
	retryDelays: func(t Transport, k kind) part {
		if t.SyncRetry {
			return strategyDelays(t, k)
		}
		return noDelay()
	},
	redelivers: func(t Transport) bool { return t.SyncRetry || t.SyncFailureTransport },
	forwards:   func(t Transport) bool { return t.SyncFailureTransport },
}
