package docs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

const (
	installGuide    = "docs/getting-started/install.md"
	monitoringGuide = "docs/guides/monitoring.md"
)

// readmeApplication returns the directory of a Symfony application that has the README's
// messenger.yaml and inbox.yaml.
func readmeApplication(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.Succeed(t, os.CopyFS(dir, os.DirFS("testdata/application")))
	for name, pattern := range map[string]string{
		"config/packages/messenger.yaml": "(?s)```yaml\n(framework:.*?)```",
		"inbox.yaml":                     "(?s)```yaml\n(apiVersion: messaginginbox.*?)```",
	} {
		content := search(t, pattern, readme)[0].text
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

// withShorterPeriod edits a manifest as the diff in a page's step "Keep the table small" shows.
func withShorterPeriod(t *testing.T, page, manifest string) string {
	t.Helper()
	var before, after strings.Builder
	for line := range strings.Lines(search(t, "(?s)```diff\n(.*?)```", page)[0].text) {
		marker, text := line[0], line[1:]
		if marker != '+' {
			before.WriteString(text)
		}
		if marker != '-' {
			after.WriteString(text)
		}
	}
	must.Contain(t, manifest, before.String())
	return strings.Replace(manifest, before.String(), after.String(), 1)
}

// shortenPeriod makes that edit in a directory's inbox.yaml.
func shortenPeriod(t *testing.T, page, dir string) {
	t.Helper()
	file := filepath.Join(dir, "inbox.yaml")
	manifest := string(must.Get(os.ReadFile(file)).Or(t))
	must.Succeed(t, os.WriteFile(file, []byte(withShorterPeriod(t, page, manifest)), 0o600))
}

// setupStep is a section of a page that a new user of the operator follows.
type setupStep struct {
	page, title string
	// inApplication is false if the commands run in the clone of this repository.
	inApplication bool
}

// These sections of the README need messages.
const (
	firstRecordStep = "8. See the first record"
	smallTableStep  = "9. Keep the table small"
	auditStep       = "Which failed messages can I retry?"
)

// setupSteps need a cluster. The installation guide repeats the README's steps after a first attempt.
var setupSteps = []setupStep{
	{page: readme, title: "1. Install the CLI"},
	{page: readme, title: "2. Install the operator"},
	{page: readme, title: "4. Write the manifest", inApplication: true},
	{page: readme, title: "5. Lint and deploy the application", inApplication: true},
	{page: readme, title: "6. Apply the manifest", inApplication: true},
	{page: monitoringGuide, title: "Metrics and alerts"},
	{page: readme, title: firstRecordStep, inApplication: true},
	{page: readme, title: auditStep, inApplication: true},
	{page: readme, title: smallTableStep, inApplication: true},
	{page: installGuide, title: "Install the CLI"},
	{page: installGuide, title: "Private registry"},
	{page: installGuide, title: "Check the installation"},
}

// commands omits the commands that need a registry or name its image. Other tests cover them.
func (s setupStep) commands(t *testing.T) []command {
	t.Helper()
	all := commandsIn(t, section(t, s.page, s.title))
	if len(all) == 0 {
		t.Fatalf("%s has no command under %q", s.page, s.title)
	}
	return slices.DeleteFunc(all, func(c command) bool { return strings.Contains(c.text, "your.registry") })
}

func setupCommands(t *testing.T) []command {
	t.Helper()
	var commands []command
	for _, step := range setupSteps {
		commands = append(commands, step.commands(t)...)
	}
	return commands
}

// importAndLint returns the README's commands that write the manifest and lint the application.
func importAndLint(t *testing.T) (importer, linter command) {
	t.Helper()
	importer = commandsIn(t, section(t, readme, "4. Write the manifest"))[0]
	linter = commandsIn(t, section(t, readme, "5. Lint and deploy the application"))[0]
	return importer, linter
}

func TestReadme_ExampleIsRightAsCopied(t *testing.T) {
	t.Parallel()
	importer, linter := importAndLint(t)
	terminal := newShell(t, readmeApplication(t))
	for _, c := range []command{
		{linter.text + " --strict", linter.output},
		{"inbox check -f inbox.yaml", "...\nRetention: required 47h, application period 8760h, prune after 8754h"},
		importer,
		{"cat inbox.yaml", search(t, manifestBlock, readme)[0].text},
	} {
		terminal.run(t, c)
	}
}

func TestReadme_LastStepShortensPeriod(t *testing.T) {
	t.Parallel()
	dir := readmeApplication(t)
	shortenPeriod(t, readme, dir)
	_, linter := importAndLint(t)
	terminal := newShell(t, dir)
	terminal.run(t, linter)
	terminal.run(t, command{"inbox check -f inbox.yaml", "...\nRetention: required 47h, application period 8760h, prune after 720h"})
}

// Most applications have a sync transport, and many have their own retries or a batch handler.
func TestReadme_StepsFitOrdinaryApplication(t *testing.T) {
	t.Parallel()
	dir := readmeApplication(t)
	configFile := filepath.Join(dir, "config", "packages", "messenger.yaml")
	config := strings.NewReplacer(
		"      async:\n", "      sync: 'sync://'\n      async:\n",
		"        inbox:", "        retry_strategy: {max_retries: 5}\n        inbox:",
	).Replace(string(must.Get(os.ReadFile(configFile)).Or(t)))
	must.Succeed(t, os.WriteFile(configFile, []byte(config), 0o600))
	const handler = "<?php\n\nfinal class Indexer implements BatchHandlerInterface {}\n"
	must.Succeed(t, os.MkdirAll(filepath.Join(dir, "src"), 0o700))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "src", "Indexer.php"), []byte(handler), 0o600))

	importer, linter := importAndLint(t)
	terminal := newShell(t, dir)
	for _, c := range []command{
		importer,
		{"cat inbox.yaml", "...\n- name: sync\n...\nmaxRetries: 5\n..."},
		{linter.text, "...\nsrc/Indexer.php:3...\n...\nerrors: 0, warnings: 1, notes: 0 (searched src)"},
		{text: `sed -i 's/^    - name: async$/&\n      batchHandlers: true/' inbox.yaml`},
		linter,
		{text: "inbox check -f inbox.yaml"},
	} {
		terminal.run(t, c)
	}
}
