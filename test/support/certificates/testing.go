package certificates

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// New is NewAuthority for a test.
func New(t testing.TB) *Authority {
	t.Helper()
	return must.Get(NewAuthority()).Or(t)
}
