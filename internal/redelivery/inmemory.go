package redelivery

// InMemory covers Symfony's in-process transports, for tests and for the Scheduler. They never
// redeliver.
const InMemory Type = "inMemory"

var inMemoryKind = kind{retryDelays: func(Transport, kind) part { return noDelay() }}
