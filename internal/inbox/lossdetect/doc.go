// Package lossdetect compares consecutive samples of the inbox table. It detects the loss of records
// that are still needed (Loss), and clients that delete records before their retention ends
// (EarlyPurge). It does no I/O; package tablestats takes the samples.
//
// # Loss detection
//
// A record must exist for as long as its message can be redelivered. Each sample picks up to 24
// canary records, and the next sample looks them up by key. A missing canary reveals a DELETE,
// TRUNCATE, DROP or restore. Renewal, VACUUM FULL, swapping in a copy of the table, a failover and
// a statistics reset all preserve the keys, so they raise no false alarm.
//
// Only canaries decide whether records were lost, because the other signals are unreliable. The
// oldest record also disappears in normal pruning. The table's OID and filenodes change in lossless
// rewrites, but not on DELETE. The OID and filenodes serve only to name the cause.
//
// Canaries are spread over the protected period, which is the time for which records must be kept.
// They come only from the resource's own transports, because records of other transports may be
// pruned earlier.
//
// A missing canary is not a loss if it is older than the protected period or than the cutoff of a
// pruning run. Nor is it a loss after a failover if the record was less than ten minutes old: a
// replica that lacks the record also lacks the handler's changes.
//
// # Early purges
//
// Symfony collects garbage per transport, and only while that transport has traffic, so an old record
// of one transport says nothing about another. Each sample therefore also looks up the previous oldest
// record of up to 24 covered transports. A transport that lost all its records shows no purge.
//
// # Limitations
//
// The check can miss the loss of a few records among many, of records less than a minute old and,
// after a manager restart, of records written since the status was last saved (at most an hour). A
// recreated resource starts without canaries.
//
// The check needs Symfony's index on the transport and timestamp. Without that index, nothing is
// checked. The oldest record is found per transport, and is unknown if the table has 1000 or more
// transports.
package lossdetect
