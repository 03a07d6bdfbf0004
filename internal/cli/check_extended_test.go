//go:build integration && extended

package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestCommands_NameSessionThatLocksTable(t *testing.T) {
	t.Parallel()
	target, spec := newApplication(t), withFailureQueue(inInboxDatabase)
	holder := pgtest.Connect(t, target)
	pgtest.Execute(t, holder, `BEGIN; LOCK TABLE messenger_inbox`)
	locked := fmt.Sprintf(`"public"."messenger_inbox" is locked by pid %d `, holder.PgConn().PID())

	started := time.Now()
	finish(t, command(target, "check", "-f", writeManifest(t, spec)), nil).must(t, exitFailure, locked)
	must.Equal(t, time.Since(started) < time.Minute, true, "the check ends long before the default maxDuration")

	out := finish(t, command(target, "prune", "-f", writeManifest(t, spec+"pruning: {maxDuration: 1s}")), nil)
	must.Contain(t, out.stderr, "Warning: "+locked, "The run waits for up to 1s.")
}

func TestCommands_NameSessionThatLocksQueue(t *testing.T) {
	t.Parallel()
	target, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase))
	holder := pgtest.Connect(t, target)
	pgtest.Execute(t, holder, `BEGIN; LOCK TABLE messenger_messages`)
	for _, name := range []string{"check", "prune", "audit"} {
		finish(t, command(target, name, "-f", file), nil).
			must(t, exitFailure, fmt.Sprintf(`"messenger_messages" is locked by pid %d `, holder.PgConn().PID()))
	}
}
