//go:build integration && extended

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// newReader returns a reader who has built the CLI, but not installed it.
func newReader(t *testing.T, page, database string, replacements ...string) *reader {
	t.Helper()
	r := &reader{page: page, home: t.TempDir(), app: t.TempDir(), bin: t.TempDir(), database: database}
	r.replacements = slices.Concat(replacements, []string{
		"sudo install bin/inbox", "ln -s " + must.Get(exec.LookPath("inbox")).Or(t),
		"sudo ln", "ln",
		"/usr/local/bin", r.bin,
		"/srv/app", r.app,
		clonePlaceholder, quotedRoot(t),
	})
	r.terminal = newShell(t, r.app)
	r.terminal.run(t, command{text: "export HOME='" + r.home + "' PATH='" + r.path() + "'"})
	return r
}

// onPrepareGuide returns a reader of that page on the same machine. Its crontab and Dockerfile are copies.
func (r *reader) onPrepareGuide() *reader {
	other := *r
	other.page = prepareGuide
	return &other
}

// follow saves the files and runs the commands of each section, in order.
func (r *reader) follow(t *testing.T, headings ...string) {
	t.Helper()
	for _, title := range headings {
		for _, b := range r.blocks(t, title) {
			r.do(t, b)
		}
	}
}

func (r *reader) do(t *testing.T, b block) {
	t.Helper()
	switch b.language {
	case "sh", "console":
		for _, c := range commandsIn(t, "\n```"+b.language+"\n"+b.text+"\n```") {
			// The test binary is the CLI. TestSetup_RenewsAndExposesMetrics runs the build.
			if c.text != "make build" && !slices.Contains(untested, c.text) {
				r.terminal.run(t, c)
			}
		}
	case "sql":
		pgtest.ExecuteAt(t, r.database, b.text)
	case "crontab":
		for line := range strings.Lines(b.text) {
			_, job, isHourly := strings.Cut(line, " * * * * ")
			must.Equal(t, isHourly, true, line)
			r.crontab = append(r.crontab, job)
		}
	case "diff":
		shortenPeriod(t, r.app)
	case "dockerfile":
		r.dockerfile = b.text
	default:
		if isImported := strings.HasPrefix(b.text, "apiVersion: messaginginbox.dev/"); isImported {
			r.terminal.run(t, command{"cat inbox.yaml", b.text})
			return
		}
		r.save(t, b.text)
	}
}

// save writes a file whose first line is a comment with its name. An existing file keeps its mode.
func (r *reader) save(t *testing.T, content string) {
	t.Helper()
	comment, _, _ := strings.Cut(content, "\n")
	name, isNamed := strings.CutPrefix(comment, "# ")
	if !isNamed {
		t.Fatalf("%s has a file without a name:\n%s", r.page, content)
	}
	path := filepath.Join(r.app, name)
	if relative, isInHome := strings.CutPrefix(name, "~/"); isInHome {
		path = filepath.Join(r.home, relative)
	}
	must.Succeed(t, os.WriteFile(path, []byte(content+"\n"), 0o644)) // #nosec G306 -- as an editor does
}

// runFromCron runs a command with cron's shell, directory and environment, and returns its output.
func (r *reader) runFromCron(t *testing.T, job string, wantCode int) string {
	t.Helper()
	sh := exec.CommandContext(t.Context(), "/bin/sh", "-c", job)
	sh.Dir = r.home
	sh.Env = []string{"HOME=" + r.home, "PATH=" + r.path()}
	output, err := sh.CombinedOutput()
	must.Equal(t, sh.ProcessState.ExitCode(), wantCode, job, err, string(output))
	return string(output)
}

// installScript adds an executable shell script to the reader's PATH.
func (r *reader) installScript(t *testing.T, name, script string) {
	t.Helper()
	// A child process writes the file. If this process did, a parallel test's fork could inherit
	// the open file, and running it would fail with "text file busy".
	r.terminal.run(t, command{text: "cat >'" + filepath.Join(r.bin, name) + "' <<'END'\n#!/bin/sh\n" + script + "\nEND"})
	must.Succeed(t, os.Chmod(filepath.Join(r.bin, name), 0o700))
}
