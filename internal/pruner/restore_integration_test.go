//go:build integration

package pruner

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// shell runs a script in dir, with the server's client programs and the database in $URL.
func (i *inbox) shell(dir, script string) {
	i.t.Helper()
	command := exec.CommandContext(i.t.Context(), "sh", "-ec", script) // #nosec G204 -- the test's own script
	command.Dir = dir
	command.Env = []string{"URL=" + i.url, "PATH=" + filepath.Dir(pgtest.Shared(i.t).Binary("psql")) + ":" + os.Getenv("PATH")}
	output, err := command.CombinedOutput()
	must.Equal(i.t, err, nil, string(output))
}

func TestPrune_ResumesAfterRestore(t *testing.T) {
	t.Parallel()
	runbook := string(must.Get(os.ReadFile("../../docs/guides/runbook.md")).Or(t))
	for name, test := range map[string]struct{ written, restore string }{
		"pg_restore": {"new", `pg_restore --data-only --table=messenger_inbox --dbname="$URL" backup.dump`},
		// A worker has handled a message of the dump again.
		"runbook": {waitingID, regexp.MustCompile("(?s)```sh\n([^`]*pg_restore[^`]*)```").FindStringSubmatch(runbook)[1]},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			o.Renewal.Policy.Hold, o.Renewal.Policy.OneSnapshot = 0, true
			run := func() Report {
				claim := lease.Claim{ID: blue, Transports: o.Transports, Retention: 2 * day, Scope: scope}
				must.Succeed(t, i.leases().Publish(t.Context(), i.conn, claim))
				return i.prune(o)
			}
			dir := t.TempDir()
			i.expect(run(), ResultDone, ReasonHeld, 0)
			i.shell(dir, `pg_dump --format=custom --file=backup.dump "$URL"`)
			i.exec("TRUNCATE messenger_inbox")
			i.exec("INSERT INTO messenger_inbox VALUES ('orders', $1, now())", test.written)
			run()
			i.scannedAgo(blue, time.Minute) // The hold has ended.

			i.shell(dir, test.restore)
			must.Equal(t, i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders' AND message_id <> 'new'"), 1000)
			foreign := i.options()
			i.expect(i.prune(foreign), ResultDone, ReasonHeld, 0)
			i.expect(run(), ResultDone, ReasonHeld, 0)
			time.Sleep(time.Until(i.scanState().HoldUntil)) // The hold is rounded up to a second.
			i.expect(run(), ResultDone, ReasonCompleted, 999)
			i.expect(i.prune(foreign), ResultDone, ReasonCompleted, 0)
		})
	}
}

func TestPrune_RenewsDespiteUnreadableLease(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.scannedAgo(blue, time.Hour)
	i.exec("INSERT INTO messenger_inbox VALUES ($1, $2, now())", lease.TransportName, blue+" scan last=yesterday #A")
	i.expect(i.prune(o), ResultRefused, ReasonLeaseUnreadable, 0)
	must.Equal(t, i.ageInHours("orders"), 0)
	must.Equal(t, time.Since(i.scanState().LastScan).Round(time.Hour), 0, "age of the last scan")
}
