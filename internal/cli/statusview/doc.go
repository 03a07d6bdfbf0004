// Package statusview renders the status of MessagingInbox resources for a terminal: the verdict first,
// the next steps last. The output depends only on the resource and the Options.
package statusview
