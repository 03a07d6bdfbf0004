package cli

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/messaginginbox/operator/internal/operator"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// runAsCommand is the environment variable that makes the test binary act as the inbox command, so
// that tests can use real exit codes and signals.
const runAsCommand = "INBOX_TEST_RUN_AS_COMMAND"

// testRun runs the tests. Integration tests wrap it with database setup and teardown.
type testRun func() int

// Run runs the tests.
func (run testRun) Run() int { return run() }

var wrapTests = func(m *testing.M) testRun { return m.Run }

func TestMain(m *testing.M) {
	if os.Getenv(runAsCommand) != "" {
		// Jobs share their implementation and their test fixtures with the CLI.
		if isJob(os.Args) {
			os.Exit(operator.Main(os.Args[1:]))
		}
		os.Exit(Main(os.Args))
	}
	command := func() { os.Exit(Main(os.Args)) }
	testscript.Main(wrapTests(m), map[string]func(){"inbox": command, pluginBinary: command, completionBinary: command})
}

func isJob(arguments []string) bool { return len(arguments) > 1 && arguments[1] == runconfig.Command }

// TestScripts runs the scripts in testdata.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{Dir: "testdata", UpdateScripts: os.Getenv("UPDATE_SCRIPTS") != ""})
}
