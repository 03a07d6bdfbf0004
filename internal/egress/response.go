package egress

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// ResponseError means that a server's response was too large, too slow or malformed. It quotes
// nothing from the response except numbers.
type ResponseError struct {
	// Problem is the message for the user.
	Problem string
	// Slow is true for a timeout.
	Slow bool
}

func (e *ResponseError) Error() string { return e.Problem }

// Timeout implements net.Error.
func (e *ResponseError) Timeout() bool { return e.Slow }

// Temporary implements net.Error.
func (e *ResponseError) Temporary() bool { return false }

// TooLarge returns the error for a response that exceeds limit bytes.
func TooLarge(limit int64) *ResponseError {
	return &ResponseError{Problem: fmt.Sprintf("the server's response needs more than %s of memory: "+
		"check that the URL names the right server", size(limit))}
}

// WrongProtocol returns the error for a response that violates the named protocol.
func WrongProtocol(protocol string) *ResponseError {
	return &ResponseError{Problem: "the server does not speak the protocol of " + protocol + ": check host and port"}
}

func size(n int64) string {
	if n >= 1<<20 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d KiB", n>>10)
}

const maxJSONDepth = 32

// CheckJSON returns a *ResponseError if a document is malformed, too deeply nested, or has more than
// about maxTokens tokens. Call it before decoding, which can use far more memory than the input.
func CheckJSON(document []byte, maxTokens int) error {
	decoder := json.NewDecoder(bytes.NewReader(document))
	depth := 0
	for tokens := 0; ; tokens++ {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return &ResponseError{Problem: "the response is not JSON: check host and port"}
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
		if tokens > maxTokens || depth > maxJSONDepth {
			return &ResponseError{Problem: "the response has too many values or is nested too deeply: " +
				"check that the URL names the right server"}
		}
	}
}
