package boundary

import "fmt"

// ResponseError says that the operator stopped reading a server's answer: it was too large, took too
// long, or did not follow the protocol. Its text repeats nothing that the server sent except
// numbers.
type ResponseError struct {
	// Problem says what is wrong with the answer, in the operator's own words.
	Problem string
	// Slow says that the answer took too long.
	Slow bool
}

// Error is the problem.
func (e *ResponseError) Error() string { return e.Problem }

// Timeout is net.Error's.
func (e *ResponseError) Timeout() bool { return e.Slow }

// Temporary is net.Error's, and deprecated there.
func (e *ResponseError) Temporary() bool { return false }

// TooLarge is the error for an answer of which more than limit bytes would have to be kept.
func TooLarge(limit int64) *ResponseError {
	return &ResponseError{Problem: fmt.Sprintf("the server's answer takes more than %s: check that the URL names the right server", size(limit))}
}

// WrongProtocol is the error for an answer that does not follow the protocol.
func WrongProtocol(protocol string) *ResponseError {
	return &ResponseError{Problem: "the server does not speak the protocol of " + protocol + ": check host and port"}
}

func size(bytes int64) string {
	if bytes >= 1<<20 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d KiB", bytes>>10)
}
