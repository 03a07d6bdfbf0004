package docs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/must"
)

const (
	prepareGuide    = "docs/getting-started/prepare.md"
	splitGuide      = "docs/guides/split.md"
	installGuide    = "docs/getting-started/install.md"
	monitoringGuide = "docs/guides/monitoring.md"
)

// inboxLine enables the inbox in the guides.
const inboxLine = "inbox: {retention: 31536000}"

// preparedApplication returns the directory of a Symfony application that has the middleware,
// messenger.yaml and inbox.yaml of "Prepare your application".
func preparedApplication(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.Succeed(t, os.CopyFS(dir, os.DirFS("testdata/application")))
	for name, pattern := range map[string]string{
		"config/packages/messenger.yaml": "(?s)```yaml\n# config/packages/messenger.yaml\n(framework:.*?)```",
		"inbox.yaml":                     "(?s)```yaml\n(apiVersion: messaginginbox.dev/.*?)```",
	} {
		content := search(t, pattern, prepareGuide)[0].text
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	terminal := newShell(t, dir)
	for _, c := range copyCommands(t) {
		terminal.run(t, command{text: strings.ReplaceAll(c.text, clonePlaceholder, quotedRoot(t))})
	}
	return dir
}

// clonePlaceholder stands for the repository's directory in the guide's commands.
const clonePlaceholder = "/path/to/clone"

// quotedRoot returns the repository's absolute path as one word for a shell.
func quotedRoot(t *testing.T) string {
	t.Helper()
	return "'" + must.Get(filepath.Abs(root)).Or(t) + "'"
}

// copyCommands returns the commands that copy the middleware into the application.
func copyCommands(t *testing.T) []command {
	t.Helper()
	all := commandsIn(t, section(t, prepareGuide, "2. Enable Symfony's inbox"))
	return slices.DeleteFunc(all, func(c command) bool { return slices.Contains(untested, c.text) })
}

// editConfig replaces a text in the messenger.yaml of the application in dir.
func editConfig(t *testing.T, dir, before, after string) {
	t.Helper()
	file := filepath.Join(dir, "config", "packages", "messenger.yaml")
	config := string(must.Get(os.ReadFile(file)).Or(t))
	must.Contain(t, config, before)
	must.Succeed(t, os.WriteFile(file, []byte(strings.Replace(config, before, after, 1)), 0o600))
}

// splitApplication is preparedApplication with the messenger.yaml of "Split a transport".
func splitApplication(t *testing.T) string {
	t.Helper()
	dir := preparedApplication(t)
	editConfig(t, dir, inboxLine, "")
	mergeConfig(t, dir, search(t, "(?s)```yaml\n(.*?)```", splitGuide)[0].text)
	return dir
}

// mergeConfig merges YAML into the messenger.yaml of the application in dir.
func mergeConfig(t *testing.T, dir, text string) {
	t.Helper()
	file := filepath.Join(dir, "config", "packages", "messenger.yaml")
	var config, changes object
	must.Succeed(t, yaml.Unmarshal(must.Get(os.ReadFile(file)).Or(t), &config))
	must.Succeed(t, yaml.Unmarshal([]byte(text), &changes))
	mergeInto(config, changes)
	must.Succeed(t, os.WriteFile(file, must.Get(yaml.Marshal(config)).Or(t), 0o600))
}

// mergeInto merges nested mappings, and replaces other values. Unlike a JSON merge patch, it keeps a null.
func mergeInto(target, changes object) {
	for key, value := range changes {
		existing, wasMapping := target[key].(object)
		changed, isMapping := value.(object)
		if wasMapping && isMapping {
			mergeInto(existing, changed)
		} else {
			target[key] = value
		}
	}
}

// withShorterPeriod edits a manifest as the diff in the step "Keep the table small" shows.
func withShorterPeriod(t *testing.T, manifest string) string {
	t.Helper()
	var before, after strings.Builder
	for line := range strings.Lines(search(t, "(?s)```diff\n(.*?)```", prepareGuide)[0].text) {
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
func shortenPeriod(t *testing.T, dir string) {
	t.Helper()
	file := filepath.Join(dir, "inbox.yaml")
	manifest := string(must.Get(os.ReadFile(file)).Or(t))
	must.Succeed(t, os.WriteFile(file, []byte(withShorterPeriod(t, manifest)), 0o600))
}

// setupStep is a section of a page that a new user of the operator follows.
type setupStep struct {
	page, title string
	// inApplication is false if the commands run in the clone of this repository.
	inApplication bool
}

// Several tests refer to these sections.
const (
	importStep      = "3. Write the manifest"
	lintStep        = "4. Lint before you deploy"
	applyStep       = "Apply the manifest"
	firstRecordStep = "See the first record"
	smallTableStep  = "Keep the table small"
)

// setupSteps need a cluster.
var setupSteps = []setupStep{
	{page: prepareGuide, title: "1. Install the CLI"},
	{page: prepareGuide, title: importStep, inApplication: true},
	{page: prepareGuide, title: lintStep, inApplication: true},
	{page: installGuide, title: "Install the operator"},
	{page: installGuide, title: applyStep, inApplication: true},
	{page: monitoringGuide, title: "Metrics and alerts"},
	{page: installGuide, title: firstRecordStep, inApplication: true},
	{page: prepareGuide, title: smallTableStep, inApplication: true},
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
	if s.title == importStep {
		return all[:1] // The second command is for cron.
	}
	return slices.DeleteFunc(all, func(c command) bool { return strings.Contains(c.text, "your.registry") })
}

func setupCommands(t *testing.T) []command {
	t.Helper()
	commands := copyCommands(t)
	for _, step := range setupSteps {
		commands = append(commands, step.commands(t)...)
	}
	return commands
}

// importAndLint returns the commands that write the manifest for Kubernetes and lint the application.
func importAndLint(t *testing.T) (importer, linter command) {
	t.Helper()
	importer = commandsIn(t, section(t, prepareGuide, importStep))[0]
	linter = commandsIn(t, section(t, prepareGuide, lintStep))[0]
	return importer, linter
}

func TestPrepareGuide_ExampleIsRightAsCopied(t *testing.T) {
	t.Parallel()
	importer, linter := importAndLint(t)
	terminal := newShell(t, preparedApplication(t))
	for _, c := range []command{
		{linter.text + " --strict", linter.output},
		{"inbox check -f inbox.yaml", "...\nRetention: required 56h, application period 365d, prune after 364d18h\n..."},
		importer,
		{"cat inbox.yaml", search(t, manifestBlock, prepareGuide)[0].text},
	} {
		terminal.run(t, c)
	}
}

func TestPrepareGuide_LastStepShortensPeriod(t *testing.T) {
	t.Parallel()
	dir := preparedApplication(t)
	shortenPeriod(t, dir)
	_, linter := importAndLint(t)
	terminal := newShell(t, dir)
	terminal.run(t, linter)
	terminal.run(t, command{"inbox check -f inbox.yaml", "...\nRetention: required 56h, application period 365d, prune after 30d\n..."})
}

// Most applications have a sync transport, and many have their own retries or a batch handler.
func TestPrepareGuide_StepsFitOrdinaryApplication(t *testing.T) {
	t.Parallel()
	dir := splitApplication(t)
	mergeConfig(t, dir, "framework: {messenger: {transports: {sync: 'sync://', orders: {retry_strategy: {max_retries: 5}}}}}")
	const handler = "<?php\n\nfinal class Indexer implements BatchHandlerInterface {}\n"
	must.Succeed(t, os.MkdirAll(filepath.Join(dir, "src"), 0o700))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "src", "Indexer.php"), []byte(handler), 0o600))

	importer, linter := importAndLint(t)
	terminal := newShell(t, dir)
	for _, c := range []command{
		importer,
		{"cat inbox.yaml", "...\nmaxRetries: 5\n...\n- name: sync\n..."},
		{linter.text, "...\nsrc/Indexer.php:3...\n...\nerrors: 0, warnings: 1, notes: 0 (searched src)"},
		{text: `sed -i 's/^    - name: async$/&\n      batchHandlers: true/' inbox.yaml`},
		{linter.text + " --strict", linter.output},
		{text: "inbox check -f inbox.yaml > result"},
		{text: "! grep UnprotectedTransports result"},
	} {
		terminal.run(t, c)
	}
}
