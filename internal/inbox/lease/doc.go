// Package lease implements retention leases: rows in the inbox table that state which records a
// MessagingInbox still needs. Because the leases are in the table, Jobs, the CLI and other
// resources, in any cluster, can all honor them. The package does no I/O; see package leasetable.
//
// A lease has two parts. The claim states the required retention of each transport. The manager
// publishes it for a resource, and inbox prune for a manifest, which is called a standalone claim. The
// scan state is the result of the queue scans, and a run (a Job or inbox prune) stores it. It includes
// the safe cutoff: the time before which the lease needs no record. Both parts carry a scope, a digest
// of the declared queues and transports. A safe cutoff is valid only while the two scopes are equal.
//
// # Rows
//
//	Kind      One row for     Written by            Read by                         Ends
//	claim     each transport  manager, inbox prune  every DELETE: the retention     when it expires
//	manifest  the lease       inbox prune           inbox prune: the last scope     when it expires
//	replaced  a former scope  inbox prune           inbox prune and check: whether  when it expires, or
//	                                                two manifests share the lease   the scope returns
//	scan      the lease       each run's scan       every DELETE: the safe cutoff;  with the next scan
//	                                                monitors: the deadline
//	seen      the lease       each run's scan       the next scan: the hold;        with the next scan
//	                                                monitors: a late scan
//	gap       a recent pause  each run's scan       the next scan: the safe cutoff  with the next scan
//	source    each queue      each run's scan       the next scan; audit; other     with the next scan
//	          table or stream                       leases, in superseded
//	complete  each transport  each run's scan       audit: the verdict not-handled  with the next scan
//	unused    a surplus row   any of the above      the next write, to reuse it     when it is reused
//
// Every row expires unless it is written again. A claim lasts for its retention plus two days, but
// at most a year. A claim with scanned queues lasts at least 32 days, and every other row lasts 32
// days. Runs delete expired rows. A person can release a lease sooner; see [Set.Release].
//
// A surplus row is marked as unused instead of deleted, because renewal must work without the DELETE
// privilege. The file advance.go in package redelivery has a timeline of the hold and the safe cutoff.
package lease
