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
// W is the redelivery window of one transport. H is the longest time that a handler takes.
// It counts twice: until the commit of a record whose INSERT waited for another worker (record.go). R is
// the latest moment, after a commit whose acknowledgement was lost, at which the broker
// redelivers the message (kinds.go, and a file for each transport type). k is the
// number of acknowledgements in a row that may be lost, at each hop. D is the longest that a
// retry strategy can delay a message in all (retry.go). F is how long a message may stay in a
// failure transport. What cannot be handled there goes on to the next one, and only the last
// one discards it (chain.go).
//
// R is 0 for a transport without a broker of its own (sync, inMemory), and D too, unless a
// sync transport retries. When it neither retries, nor has a failure transport of its own,
// nor is behind an outbox, whose relay then handles its messages, nothing is redelivered: W is 0.
//
// Each hop counts with its own settings. Of the transport and its hops, k is the larger of
// the two, the replay window and the downtime are the longest of all, once, and handlers
// take as long as the longest of the messages that are handled there (route.go, chain.go).
//
// Require sums up all transports: the retention must reach the largest window of
// those that count. A window that something undeclared decides is
// unbounded, and names the fields to declare; nothing is guessed. So is one with a cycle
// of failure transports, in which a message can go round forever, and a sum that
// a time.Duration cannot hold (292 years). All values are pure, all arithmetic is
// in integers, and every rounding is upwards: a window may be a little too
// long, never too short.
//
// A window counts if the inbox covers its transport. It also counts if the transport has a failure
// transport, because a redispatch sends a failed message to all transports of its route again.
//
// # Renewal
//
// Scans renew the records of waiting messages, so RequireWithRenewal measures a window from the
// last renewal. With I the scan interval and G the renewal threshold:
//
//	W' = W, with I instead of F for each scanned failure transport
//	   + the longest route through a scanned failure transport    one unseen redispatch
//	   + G + 2 * I
//
// If one snapshot shows all queues, no redispatch is unseen, and a window that already contains I
// adds only G + I. RenewalPolicy turns complete scans into a safe cutoff for pruning, and into the
// deadline for the next scan. Package simulation checks all of this independently.
package redelivery
