// Package simulation plays what can happen to one message from its first delivery
// until nothing of it is left anywhere: lost acknowledgements, retries, failure
// transports, an outbox, hung workers, downtime, a replay. An Adversary makes every
// choice, within what the user declared.
//
// It is the independent check of the redelivery window. Its rules come from what was
// read and measured of Symfony Messenger and its brokers, and not from the formula in
// internal/redelivery, of which it uses only the fields of Transport. The formula is
// right when no simulated redelivery comes after the window, and worth its price when
// the latest one comes shortly before it. docs/simulation.md says which rule stands
// where, what is modelled and what is not.
//
// The tests also use these rules to simulate renewal: scans, redispatches, operator outages,
// pruning and Symfony's garbage collection (episode_test.go).
//
// The sections that comments name are those of docs/simulation.md.
package simulation
