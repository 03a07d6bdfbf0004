//go:build integration

package cli

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

func init() {
	wrapTests = func(m *testing.M) testRun {
		return func() int {
			defer stopAPIServer()
			return pgtest.Main(m, pgtest.Options{})
		}
	}
}
