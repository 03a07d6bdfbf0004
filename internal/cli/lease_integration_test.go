//go:build integration

package cli

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const testLease = "3f2a91bc07"

// publicTable returns Symfony's table with its schema resolved, as the manager passes it to a Job.
func publicTable() dbschema.Contract {
	table := symfonyTable
	table.Schema = "public"
	return table
}

// newLeasedInbox creates an inbox with ten records that are 240h old and a lease that requires 300h.
func newLeasedInbox(t *testing.T) string {
	t.Helper()
	url := newExpiredInbox(t, 10)
	conn := pgtest.Connect(t, url)
	table := leasetable.New(publicTable(), must.Get(dbschema.Inspect(t.Context(), conn, publicTable())).Or(t))
	claim := lease.Claim{ID: testLease, Transports: []string{"orders"}, Retention: 300 * time.Hour}
	must.Succeed(t, table.Publish(t.Context(), conn, claim))
	return url
}

func TestLease_PostponesOthersUntilReleased(t *testing.T) {
	t.Parallel()
	url, file := newLeasedInbox(t), writeManifest(t, "retention: {period: 168h}")
	run := func(arguments ...string) outcome {
		return finish(t, command(url, append(arguments, "-f", file)...), nil)
	}
	run("check").must(t, exitDone, testLease, "300h", "--lease")
	run("release-lease", "orders").must(t, exitFailure, "not a lease id")
	run("release-lease", "0123456789").must(t, exitFailure, "has no lease 0123456789")
	run("release-lease", testLease).must(t, exitFailure, "still being refreshed")
	pgtest.ExecuteAt(t, url, "UPDATE messenger_inbox SET handled_at = handled_at - interval '26 hours'")
	run("prune").must(t, exitDone, "Deleted 0 records")
	run("release-lease", testLease).must(t, exitDone, "Released")
	run("prune").must(t, exitDone, "Deleted 10 records")
}

func TestLease_PostponesDefaultPeriod(t *testing.T) {
	t.Parallel()
	url := newLeasedInbox(t)
	pgtest.ExecuteAt(t, url, `INSERT INTO messenger_inbox VALUES ('orders', 'old', now() - interval '400 hours')`)
	o := finish(t, command(url, pruneArgs(t, "")...), nil).must(t, exitDone)
	must.Equal(t, o.report(t).RowsDeleted, 1)
}

func TestLease_OwnLeaseExtendsRetention(t *testing.T) {
	t.Parallel()
	url := newLeasedInbox(t)
	finish(t, command(url, "check", "-f", writeManifest(t, ""), "--lease", testLease), nil).must(t, exitDone)
	pgtest.ExecuteAt(t, url, `INSERT INTO messenger_inbox VALUES ('orders', 'old', now() - interval '400 hours')`)
	o := finish(t, command(url, pruneArgs(t, "", "--lease", testLease)...), nil).must(t, exitDone)
	must.Equal(t, o.report(t).RowsDeleted, 1)
}
