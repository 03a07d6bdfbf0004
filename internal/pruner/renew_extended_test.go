//go:build integration && extended

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestPrune_RenewsWhileReplicaLagIsHidden(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	i := newInboxAt(t, server.URL("postgres"), defaultContract, symfonyTime)
	o := i.seedApplication()
	server.RunReplica(t, pgtest.Options{})
	wait.Until(t, "the replica streams", func() bool { return i.number("SELECT count(*) FROM pg_stat_replication") > 0 })
	i.url, o.MaxReplicaLag = i.as("GRANT ALL ON messenger_inbox TO {role}").URL, time.Minute
	report := i.prune(o)
	i.expect(report, ResultRefused, errclass.ReasonPermissionDenied, 0)
	must.Contain(t, report.Message, "pg_monitor")
	must.Equal(t, i.ageInHours("orders"), 0)
}
