// Package redelivery computes how long after its handling a message can be redelivered. The inbox
// record must be kept for at least that long:
//
//	W = 2 * H
//	  + k * R(outbox) + D(outbox)                 with an outbox
//	  + F + k * R + D of each                     failure transport behind the outbox
//	  + k * R + D
//	  + F + k * R + D of each                     failure transport behind the transport
//	  + replay window
//	  + downtime
//
// The symbols are:
//
//   - W: the redelivery window of one transport.
//   - H: the maximum handler time. It counts twice, because a record's INSERT can wait for another
//     worker (see [UntilCommit]).
//   - R: the maximum time from a commit whose acknowledgement is lost to the redelivery. Each
//     transport type defines R in its own file.
//   - k: the number of consecutive acknowledgements that may be lost at each hop.
//   - D: the maximum total delay of the retry strategy (retry.go).
//   - F: the maximum time in a failure transport. A message that fails there moves to the next
//     failure transport, and the last in the chain discards it (chain.go).
//
// For a transport without a broker (sync, inMemory), R is 0, and so is D unless a sync transport
// retries. If such a transport has no retries, failure transport or outbox, W is 0.
//
// Each hop uses its own settings, with three exceptions. k is the larger of the hop's and the
// transport's value. The replay window and the downtime count once, with their maximum on the
// route. A hop's handler time is the maximum over all messages handled there.
//
// [Require] returns the largest window that counts, as defined below. A window is unbounded if it
// depends on an undeclared value, if its failure transports form a cycle, or if it overflows
// time.Duration (292 years). An unbounded window lists the fields to fix. All functions are pure
// and round windows up. Retry delays are computed with floats, as in Symfony, and all else with integers.
//
// A window counts if the inbox covers its transport. It also counts if the transport has a failure
// transport, because a redispatch sends a failed message to all transports of its route again.
//
// # Renewal
//
// Pruning runs scan the failure transports and outboxes, and renew the record of each waiting
// message. RequireWithRenewal therefore omits F + D for a scanned failure transport, and adds twice the
// age at which a record is renewed. Package lease turns the scans into a cutoff for deletion.
//
// Package simulation checks all of this independently.
package redelivery
