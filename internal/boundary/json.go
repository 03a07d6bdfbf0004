package boundary

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// deepestJSON is how deep values may be nested.
const deepestJSON = 32

// CheckJSON checks a document before it is decoded, because a few bytes can become a large value in
// memory. The document may have at most the given number of names, values, brackets and braces.
// The error is an *ResponseError.
func CheckJSON(document []byte, most int) error {
	decoder := json.NewDecoder(bytes.NewReader(document))
	depth := 0
	for tokens := 0; ; tokens++ {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return &ResponseError{Problem: "the answer is not JSON: check host and port"}
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
		if tokens > most || depth > deepestJSON {
			return &ResponseError{Problem: "the answer has too many values, or too deeply nested ones: check that the URL names the right server"}
		}
	}
}
