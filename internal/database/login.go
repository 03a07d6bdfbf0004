package database

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"strconv"

	"github.com/messaginginbox/operator/internal/boundary"
)

// maxIterations of hashing a password. PostgreSQL's default is 4096; a million take a second.
const maxIterations = 1_000_000

// iterations is how often the server wants the password to be hashed. It is at the end of the
// message.
var iterations = regexp.MustCompile(`,i=([0-9]{1,18})`)

// checkLogin refuses a login whose password hash would keep a processor busy for
// too long.
func checkLogin(text []byte) error {
	const saslContinue = 11
	if len(text) < 4 || binary.BigEndian.Uint32(text) != saslContinue {
		return nil
	}
	found := iterations.FindSubmatch(text)
	if found == nil {
		return nil // the driver refuses it
	}
	if count, err := strconv.ParseInt(string(found[1]), 10, 64); err != nil || count > maxIterations {
		return &boundary.ResponseError{Problem: fmt.Sprintf("the server wants the password to be hashed more than %d times: check that the URL names the right server, or lower its scram_iterations", maxIterations)}
	}
	return nil
}
