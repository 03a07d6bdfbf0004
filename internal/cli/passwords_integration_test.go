//go:build integration

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// volatile matches output that varies between runs: durations, timestamps, process IDs and rates.
var volatile = regexp.MustCompile(`[0-9]+(\.[0-9]+)?(ms|µs)\b|[0-9]+\.[0-9]+ ?s\b|"[a-zA-Z]*[sS]econds":[0-9.e-]+|` +
	`[0-9]{4}-[0-9]{2}-[0-9]{2}[T ][0-9:.]+Z?|pid [0-9]+|[0-9]+ records?/s`)

// captureOutput runs a command and returns its exit code, stdout, stderr and termination message.
func captureOutput(t *testing.T, database, broker string, arguments ...string) string {
	t.Helper()
	termination := filepath.Join(t.TempDir(), "termination-log")
	if config, err := runconfig.FromArgs(arguments); err == nil {
		config.ReportFile = termination
		arguments = config.Args()
	}
	c := command(database, arguments...)
	c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL="+broker, runconfig.HandlerURLPrefix+"0="+database)
	o := finish(t, c, nil)
	report, err := os.ReadFile(termination)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	all := fmt.Sprintf("exit code %d\n%s%s%s", o.code, o.stdout, o.stderr, report)
	return volatile.ReplaceAllString(all, "NUMBER")
}
