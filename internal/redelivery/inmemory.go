package redelivery

// InMemory covers Symfony's in-process transports, for tests and for the Scheduler. They never
// redeliver.
const InMemory Type = "inMemory"

func init() { register(InMemory, kind{retryDelays: noDelay}) }
