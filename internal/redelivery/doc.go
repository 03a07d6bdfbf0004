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
// message by updating its timestamp. RequireWithRenewal therefore measures a window from the last
// renewal. With I the scan interval and G the age at which a record is renewed:
//
//	W' = W, with I instead of F + D for each scanned failure transport
//	   + the longest route through a scanned failure transport    one unseen redispatch
//	   + G + 2 * I
//
// A redispatch is unseen if the message enters and leaves the failure transport between two scans.
// If all queues are in one table, a scan reads them in one snapshot. Then no redispatch is unseen,
// and a window that already contains I adds only G + I.
//
// RenewalPolicy turns complete scans into a safe cutoff for pruning, and into the deadline for the
// next scan. With M as the longest W' plus the margin:
//
//	hold        = M - G - 2 * I, or with one snapshot 2 * H plus the margin
//	left        = start of the last scan - hold - longest gap that ended within the hold
//	needed      = start of the last scan that ended before left - G
//	safe cutoff = needed, but at least M - I before the last scan
//	deadline    = needed + the application's retention
//
// A message that can still be redelivered left its queue no earlier than left, so the scan before that
// renewed its record. The gap in left is a stay in a queue that no scan saw; with one snapshot it is 0.
// If the retention covers the window by declared maxAge, the safe cutoff trails by that window at least.
// The deadline is earlier if the regular scans after an outage would otherwise miss theirs.
//
// Package simulation checks all of this independently.
package redelivery
