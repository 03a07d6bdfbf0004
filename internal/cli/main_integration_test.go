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
			// Drills run in parallel, and each opens many connections.
			return pgtest.Main(m, pgtest.Options{Settings: map[string]string{"max_connections": "300"}})
		}
	}
}
