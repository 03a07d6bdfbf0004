//go:build integration

package cli

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// A Job's output becomes its log, and its termination message becomes the status and events.
func TestOutput_ShowsTriggerErrors(t *testing.T) {
	t.Parallel()
	for code, test := range map[string]struct {
		body, message string
		inCLI, inJob  bool
	}{
		"42P01": {"INSERT INTO audit_log VALUES (1)", `relation "audit_log" does not exist`, true, true},
		"22P02": {"PERFORM 'alice'::int", "alice", true, false},
		"P0001": {"RAISE 'alice is a customer' USING DETAIL = 'hunter2'", "alice", true, false},
		"28000": {"RAISE 'alice may not' USING ERRCODE = '28000'", "alice", false, false},
	} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			target := pgtest.Shared(t).NewDatabase(t)
			seedExpiredInbox(t, target, 3)
			pgtest.ExecuteAt(t, target,
				"CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN "+test.body+"; END$$; "+
					"CREATE TRIGGER refuse BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION refuse()")
			check := func(shown bool, arguments ...string) {
				output := captureOutput(t, target, "", arguments...)
				must.Contain(t, output, "SQLSTATE "+code)
				output = strings.ReplaceAll(output, `\"`, `"`) // a Job reports in JSON
				if strings.Contains(output, test.message) != shown || strings.Contains(output, "hunter2") {
					t.Errorf("inbox %s: want the message shown: %t, and no detail:\n%s", arguments[0], shown, output)
				}
			}
			if code == "P0001" {
				finish(t, command(target, "prune", "-f", writeManifest(t, "")), nil).must(t, exitFailure, "then fix it")
			}
			check(test.inCLI, "prune", "-f", writeManifest(t, ""))
			check(test.inJob, pruneConfig(t, "").Args()...)
		})
	}
}
