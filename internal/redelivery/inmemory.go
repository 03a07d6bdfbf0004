package redelivery

// InMemory keeps messages in the process that dispatches them, for tests: nothing is redelivered.
const InMemory Type = "inMemory"

func init() { register(InMemory, kind{retryDelays: nothing}) }
