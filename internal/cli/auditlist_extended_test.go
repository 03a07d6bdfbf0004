//go:build integration && extended

package cli

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestAuditList_RefusesStandby(t *testing.T) {
	t.Parallel()
	standby := pgtest.Run(t, pgtest.Options{}).RunReplica(t, pgtest.Options{})
	finish(t, command(standby.URL("postgres"), "audit", "--list"), nil).must(t, exitFailure, "point the URL at the primary")
}
