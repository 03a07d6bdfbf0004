package docs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/messaginginbox/operator/internal/cli"
	"github.com/messaginginbox/operator/test/support/must"
)

// These pages have their own tests.
const (
	readme      = "README.md"
	tutorial    = "docs/getting-started/tutorial.md"
	importGuide = "docs/guides/import.md"
	lintGuide   = "docs/guides/lint.md"
	auditGuide  = "docs/guides/audit.md"
	dbaGuide    = "docs/guides/dba.md"
	cronGuide   = "docs/guides/cron.md"
)

// coveredBy maps the prefix of a command that needs a server to a test that runs its equivalent.
var coveredBy = map[string]string{
	"make demo":             "TestTutorial_RunsAsDocumented",
	"make install-manifest": "TestTutorial_RunsAsDocumented",
	"make image":            "TestImage_ArchivesAndPushesEveryArchitecture",
	"helm install":          "TestHelm_AdoptsUpgradesAndUninstalls",
	"kubectl get inbox":     "TestTutorial_RunsAsDocumented",
	"kubectl inbox prune":   "TestPlugin_PrunesAndSuspends",

	"kubectl apply -f inbox.yaml": "TestTutorial_RunsAsDocumented",
	"kubectl -n shop get inbox":   "TestSetup_RenewsAndExposesMetrics",

	"kubectl inbox status orders":                  "TestShow_MatchesPluginGuide",
	"kubectl get inbox orders -n shop -o jsonpath": "TestAcknowledge_MatchesPluginGuide",
	"kubectl annotate --overwrite":                 "TestAcknowledge_MatchesPluginGuide",

	"bin/console messenger:consume":            "TestSplitGuide_ProtectsOnlyMovedMessages",
	"bin/console messenger:failed:retry":       "TestMoveGuide_RetryFromOldQueueIsSkipped",
	"pg_restore --data-only":                   "TestPrune_ResumesAfterRestore",
	"kubectl create configmap inbox":           "TestCronJob_RunsAsDocumented",
	"kubectl apply --server-side -k dist/shop": "TestInstall_Namespaced",
	"kubectl -n shop create role":              "TestInstall_Namespaced",
	"kubectl -n shop logs -l":                  "TestHelm_AdoptsUpgradesAndUninstalls",
	"kubectl delete -f dist/install.yaml":      "TestTutorial_RunsAsDocumented",
}

// untested lists the documented commands that no test runs.
var untested = []string{
	"make test", // it would run itself

	// These need Symfony 8.2.
	"composer require symfony/doctrine-messenger symfony/uid",
	"docker compose exec -T php bin/console debug:config messenger --env=prod | inbox import - --project .",
	"bin/console doctrine:migrations:diff",
	"bin/console doctrine:migrations:migrate --no-interaction",

	// This needs a Docker engine. TestDockerImage_BuildsWithoutGo runs the target without one.
	"make docker-image IMG=messaging-inbox-operator:local",

	// These need a Docker engine and a registry.
	"docker pull dunglas/frankenphp:1-php8.4",
	"docker pull debian:13-slim",
	"docker compose -f compose.yaml -f compose.prod.yaml build --no-cache",
}

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"inbox": func() { os.Exit(cli.Main(os.Args)) }})
}

// The commands of each page run in the prepared application.
func TestCommands_RunAsDocumented(t *testing.T) {
	t.Parallel()
	tests := testNames(t)
	setup := setupCommands(t)
	withOwnTest := append([]string{tutorial, importGuide, lintGuide, auditGuide, dbaGuide, cronGuide}, connectionGuides...)
	for _, page := range append(files(t, "docs", ".md"), readme) {
		commands := parseCommands(t, page)
		if slices.Contains(withOwnTest, page) || len(commands) == 0 {
			continue
		}
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			terminal := newShell(t, preparedApplication(t))
			for _, c := range commands {
				isCLI := strings.HasPrefix(c.text, "inbox ")
				switch {
				case slices.Contains(setup, c): // TestSetup_RenewsAndExposesMetrics runs it.
				case isCLI:
					terminal.run(t, c)
				case !tests[coveringTest(c)] && !slices.Contains(untested, c.text):
					t.Errorf("no test runs %q: name an existing test in coveredBy", c.text)
				}
			}
		})
	}
}

// The guides run in order in a small application. A command that is shown failing runs with the
// mistake that its page describes.
func TestSymfonyGuides_RunAsDocumented(t *testing.T) {
	t.Parallel()
	const configFile = "config/packages/messenger.yaml"
	correct := read(t, "test/docs/testdata/application/"+configFile)
	mistaken := map[string]string{
		importGuide: strings.Replace(correct, "inbox:", "retry_strategy: {max_retries: 10}\n        inbox:", 1),
		lintGuide:   strings.Replace(correct, "{inbox_transaction: [async]}", "validation", 1),
	}
	dir := t.TempDir()
	must.Succeed(t, os.CopyFS(dir, os.DirFS("testdata/application")))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, ".env.local"), nil, 0o600))
	terminal := newShell(t, dir)
	for _, page := range []string{importGuide, lintGuide} {
		commands := parseCommands(t, page)
		if !slices.ContainsFunc(commands, command.fails) {
			t.Fatalf("%s shows no failing command", page)
		}
		for _, c := range commands {
			if slices.Contains(untested, c.text) {
				continue
			}
			config := correct
			if c.fails() {
				config = mistaken[page]
			}
			must.Succeed(t, os.WriteFile(filepath.Join(dir, configFile), []byte(config), 0o600))
			// The installed Symfony predates the inbox. test/corpus runs --console with a real kernel.
			c.text = strings.Replace(c.text, " --console", "", 1)
			terminal.run(t, c)
		}
	}

	annotated := search(t, manifestBlock, importGuide)[0].text
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "deploy", "inbox.yaml"), []byte(annotated), 0o600))
	terminal.run(t, command{"inbox lint -f deploy/inbox.yaml", "Taken from ...\nerrors: 0, warnings: 0, notes: 0 (searched src)"})
}

// In each place, the failure queue moves to Redis through the variable that the guide says lint sees there.
func TestLintGuide_StopsDeploymentAfterQueueMoved(t *testing.T) {
	t.Parallel()
	const (
		doctrine = "FAILED_DSN=doctrine://default?queue_name=failed"
		redis    = "FAILED_DSN=redis://redis/failed"
	)
	commands := commandsIn(t, section(t, lintGuide, "In every deployment"))
	ci, script := commands[0].text, commands[1].text
	build := search(t, `(?m)^RUN (.+)$`, lintGuide)[0].text
	for name, place := range map[string]struct{ line, move string }{
		"CI":            {ci, "echo " + redis + " >>.env"},
		"deploy script": {script, "echo " + redis + " >>.env.local"},
		"Dockerfile":    {build, "echo " + redis + " >>.env.prod"},
		"--set-env":     {ci + ` --set-env "$variable"`, "variable=" + redis},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Like a build, the deployment has no database and no environment.
			deploy := `env -i PATH="$PATH" variable="$variable" sh -c '` + place.line + `'`
			terminal := newShell(t, preparedApplication(t))
			for _, c := range []command{
				{text: `sed -i "s/failed: .*/failed: '%env(FAILED_DSN)%'/" config/packages/messenger.yaml`},
				{text: "variable='" + doctrine + `'; echo "$variable" >>.env`},
				{text: "touch .env.local && mkdir deploy && mv inbox.yaml deploy/"},
				{text: deploy},
				{text: place.move},
				{deploy, "...\n... failed/type is redis in the configuration...\n...\ninbox: lint failed"},
			} {
				terminal.run(t, c)
			}
		})
	}
}

// coveringTest returns the test that coveredBy names for the longest prefix of a command.
func coveringTest(c command) string {
	var longest string
	for prefix := range coveredBy {
		if strings.HasPrefix(c.text, prefix) && len(prefix) > len(longest) {
			longest = prefix
		}
	}
	return coveredBy[longest]
}
