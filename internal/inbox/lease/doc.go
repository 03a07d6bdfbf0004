// Package lease implements retention leases: rows in the inbox table that state which records a
// MessagingInbox still needs. Because the leases are in the table, Jobs, the CLI and other
// resources, in any cluster, can all honor them. The package does no I/O; see package leasetable.
//
// A lease has two parts. The claim states the required retention of each transport. The manager
// publishes the claim of a resource. The command inbox prune publishes the claim of a manifest (a
// resource in a file, used without a cluster), which is called a standalone claim.
//
// The scan state is the result of the queue scans. A run, which is a Job or inbox prune, stores it
// after each scan that did not fail, except in a dry run. The scan state includes the safe cutoff: the
// time before which the lease needs no record. The file advance.go in package redelivery explains the
// safe cutoff and the hold with a timeline.
//
// Both parts carry a scope, a digest of the declared queues and transports. A safe cutoff is valid
// only while the two scopes are equal.
//
// # Rows
//
//	Kind      Content                          Written by            Read by             Ends
//	claim     a transport's retention, losses  manager, inbox prune  deletion, audit     when it expires
//	manifest  a manifest's last scope          inbox prune           inbox prune         when it expires
//	replaced  a manifest's earlier scope       inbox prune           inbox prune         expires or returns
//	scan      last scan, safe cutoff, hold     a run                 deletion, status    at the next scan
//	seen      unreadable messages, late scans  a run                 deletion, status    at the next scan
//	gap       a recent pause between scans     a run                 status              at the next scan
//	source    a scanned table or stream        a run                 deletion, audit     at the next scan
//	complete  see [Completeness]               a run                 audit               at the next scan
//	unused    nothing                          any writer            any writer          when it is reused
//
// The readers are:
//
//   - deletion: every run, before it deletes, evaluates the leases of all writers; see [Set.Evaluate].
//   - status: the manager and inbox check report the hold and, for a resource, the next scan's deadline.
//   - audit: inbox audit --list decides whether a missing record means that a message was not handled.
//   - inbox prune: it detects two manifests that share a lease; see [Set.Contested].
//
// In addition, each write starts from the rows that it replaces.
//
// Every row expires unless it is written again. A claim lasts for its retention plus two days, but
// at most a year. A claim with scanned queues lasts at least 32 days, and every other row lasts 32
// days. Runs delete expired rows. A person can release a lease sooner; see [Set.Release] and
// [Set.Removal].
//
// If a write needs fewer rows than are stored, it marks the rest as unused. It does not delete them,
// because renewal must work without the DELETE privilege.
package lease
