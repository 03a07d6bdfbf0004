// Package tablestats measures the inbox table: the times of the first and the last record, what
// PostgreSQL's cumulative statistics say about inserts, deletions, redeliveries, dead rows and
// sizes, and whether somebody deleted proofs that are still needed. Pure functions compute what
// follows from two looks.
//
// # How a loss of proofs is found
//
// A proof must not disappear while its message can still come back, whoever deletes it. Only
// canaries decide whether proofs are missing:
//
//   - Each look remembers 24 records, the canaries: their time and their key. The next
//     check looks them up by key, so a renewed record is found.
//     This finds every loss, by DELETE,
//     TRUNCATE, DROP or a restore. It is not confused by VACUUM FULL, by a table that replaces
//     its original as a copy, by a failover or by a reset of the statistics, because the records
//     are still there.
//   - The oldest record cannot decide. In the steady state it is as old as the retention, so its
//     deletion is expected.
//   - The identity of the table (its oid, its files) cannot decide. It changes with rewrites that
//     lose nothing, and does not change with a DELETE. It only helps to name the cause.
//   - The statistics cannot decide. They count deletions that were rolled back and deletions of
//     expired records, but no TRUNCATE, and they start again after a crash or a failover. They
//     too only help to name the cause.
//
// The canaries have all ages within the protected time. Half of the ages are at equal distances,
// half at equal ratios: so the loss of the last hour is found as well as that of one day long ago.
// For each wanted age, the record of the transport with the fewest canaries so far is taken, so
// that a transport with a hundredth of the traffic is watched too. Canaries are only records of
// the resource's own transports: the records of other transports may be pruned earlier.
//
// A canary may be missing for two good reasons. First, it is older than the protected time, or
// older than the cutoff of one of the operator's own runs. Second,
// the server is a promoted replica and the record was younger than ten minutes: it may not have
// been replicated, but neither was the work of its handlers.
//
// Not found is the loss of: records younger than a minute; after a restart of the manager, records
// written since the status was last saved (at most an hour); a few records out of many; and any
// record without an index of the next section. A resource that is deleted and created again starts
// without canaries.
//
// # By which index
//
// Canaries are chosen through Symfony's index on the transport and the time, or through a btree
// index on the time alone. With Symfony's index, the oldest record is found transport by transport,
// and is unknown in a table with 1000 transports or more.
package tablestats
