package redelivery

// InMemory is Symfony's in-process transport for tests. It never redelivers.
const InMemory Type = "inMemory"

func init() { register(InMemory, kind{retryDelays: noDelay}) }
