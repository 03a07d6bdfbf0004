package queuescan

import "fmt"

// Role says how the application uses a scanned queue.
type Role string

const (
	// FailureOrOutbox is the failure transport or the outbox of another transport. It is the default.
	FailureOrOutbox Role = ""
	// WorkQueue is a queue whose messages wait only for a worker.
	WorkQueue Role = "work"
	// OffRoute is a queue that no new message with a record can reach, such as the old failure queue after
	// a move. Its messages are reported like those of a work queue.
	OffRoute Role = "offRoute"
)

// ScanError returns the error for a transport whose queue cannot be read. It wraps cause.
func ScanError(transport string, role Role, cause error) error {
	return fmt.Errorf("scan transport %q: %w%s", transport, cause, role.removalAdvice())
}

// removalAdvice returns a sentence to append to a problem, or "". Only a transport that is off every route
// can be removed: any other still receives messages.
func (r Role) removalAdvice() string {
	if r != OffRoute {
		return ""
	}
	return ". If the queue was drained, remove the transport"
}
