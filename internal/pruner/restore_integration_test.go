//go:build integration

package pruner

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/backdate"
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
			o.Renewal.Rule.SnapshotSpacing = time.Minute
			dir := t.TempDir()
			i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
			i.shell(dir, `pg_dump --format=custom --file=backup.dump "$URL"`)
			i.exec("TRUNCATE messenger_inbox")
			i.exec("INSERT INTO messenger_inbox VALUES ('orders', $1, now())", test.written)
			i.markedAgo(o, time.Minute)

			i.shell(dir, test.restore)
			must.Equal(t, i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders' AND message_id <> 'new'"), 1000)
			must.Equal(t, len(i.leaseRows()), 2, "lease rows")
			i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
			backdate.Leases(t, i.url, time.Hour)
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 999)

			backdate.Leases(t, i.url, week+time.Hour)
			i.prune(o)
			must.Equal(t, len(i.leaseRows()), 1, "lease rows after a week")
		})
	}
}
