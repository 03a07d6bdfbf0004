// Package policy derives conditions and status from a MessagingInbox and observations. It does
// no I/O. The controller and the CLI share it, so "inbox check" and the status agree.
package policy
