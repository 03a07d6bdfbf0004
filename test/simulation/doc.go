// Package simulation simulates one message from its first delivery until no copy remains: lost
// acknowledgements, retries, failure transports, an outbox, hung workers, downtime and replays. An
// Adversary makes every choice within the declared limits.
//
// The package checks the redelivery window independently. Its rules come from the source and
// measured behavior of Symfony Messenger and its brokers; from internal/redelivery it takes the
// fields of Transport, not the formula. The formula is safe if no redelivery occurs after the
// window, and tight if the latest occurs shortly before its end. docs/development/testing.md lists the
// model's limits.
//
// The tests also use these rules to simulate renewal: scans, redispatches, operator outages,
// pruning and Symfony's garbage collection (episode_test.go).
package simulation
