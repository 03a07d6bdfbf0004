// Package policy makes every decision about a MessagingInbox. [Evaluate] turns the spec, the stored
// status, the observed [Facts] and the time into a [Decision]. The controller and the CLI both act on
// it, so "inbox check" and the status agree.
//
// The package does no I/O and depends on no database or broker client. Start with these files:
//
//   - evaluate.go: how the status and the decision follow from the inputs
//   - permissions.go: when a run may renew or delete, and when the table may be migrated
//   - ready.go: when the resource is Ready
//   - loss.go and purge.go: how deletions by other clients are detected
//   - durations.go: how long records are kept
package policy
