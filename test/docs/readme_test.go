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

// setupStep is a section of a page that a new user of the operator follows.
type setupStep struct {
	page, title string
	// inApplication is false if the commands run in the clone of this repository.
	inApplication bool
}

// setupSteps need a cluster. The installation guide repeats the README's steps after a first attempt.
var setupSteps = []setupStep{
	{page: readme, title: "1. Install the CLI"},
	{page: readme, title: "2. Install the operator"},
	{page: readme, title: "5. Apply the manifest", inApplication: true},
	{page: readme, title: "Which failed messages can I retry?", inApplication: true},
	{page: monitoringGuide, title: "Metrics and alerts"},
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

func TestReadme_ExampleIsRightAsCopied(t *testing.T) {
	t.Parallel()
	terminal := newShell(t, readmeApplication(t))
	for _, c := range []command{
		{"inbox lint --project . -f inbox.yaml --strict", "errors: 0, warnings: 0, notes: 0"},
		{"inbox diff --project . -f inbox.yaml", "orders matches the configuration."},
		{"inbox check -f inbox.yaml", "...\nRetention: required 47h, application period 8760h, prune after 168h"},
	} {
		terminal.run(t, c)
	}
}
