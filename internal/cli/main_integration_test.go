//go:build integration

package cli

import (
	"testing"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func init() {
	wrapTests = func(m *testing.M) testRun {
		return func() int {
			// Commands that run in this process must word their errors as Main does.
			postgres.ShowRowData()
			defer stopAPIServer()
			return pgtest.Main(m, pgtest.Options{})
		}
	}
}
