//go:build integration

package docs

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const cronGuide = "docs/guides/cron.md"

// crontabCommand returns the guide's variable and command as a script, with this test's paths and URL.
func crontabCommand(t *testing.T) string {
	t.Helper()
	variable := search(t, "```crontab\n(\\w+)=", cronGuide)[0].text
	line := search(t, `(?m)^\d+ \* \* \* \* (.*)$`, cronGuide)[0].text
	return variable + `="$DATABASE_URL" ` + strings.NewReplacer("/usr/local/bin/", "", "/etc/", "").Replace(line)
}

// composeCommand is like crontabCommand for the Compose service. It needs no Docker engine.
func composeCommand(t *testing.T) string {
	t.Helper()
	var compose struct {
		Services map[string]struct {
			Image                         string
			Command, Environment, Volumes []string
		}
	}
	must.Succeed(t, yaml.UnmarshalStrict([]byte(search(t, "(?s)```yaml\n(services:.*?)```", cronGuide)[0].text), &compose))
	service := compose.Services[search(t, `docker compose .* run --rm -T (\w+)`, cronGuide)[0].text]
	mount := strings.Split(service.Volumes[0], ":")
	arguments := strings.Join(service.Command, " ")
	must.Contain(t, arguments, " "+mount[1])
	variable := search(t, "```crontab\n(\\w+)=.*\n.*docker compose", cronGuide)[0].text
	// Compose takes DATABASE_URL from Symfony's committed .env.
	crontab := variable + `="$DATABASE_URL"; DATABASE_URL=postgresql://placeholder.invalid/app; `
	return crontab + strings.Join(service.Environment, " ") + " inbox " + strings.Replace(arguments, mount[1], mount[0], 1)
}

func TestCronGuide_RunsAsDocumented(t *testing.T) {
	t.Parallel()
	server, dir := pgtest.Run(t, pgtest.Options{}), t.TempDir()
	manifest := search(t, "(?s)```yaml\n(.*?)```", cronGuide)[0].text
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "inbox.yaml"), []byte(manifest), 0o600))
	monitor := strings.Replace(search(t, "(?s)## Monitor.*?```sh\n(.*?)\n", cronGuide)[0].text, "/etc/", "", 1)
	for name, prune := range map[string]string{"crontab": crontabCommand(t), "Compose": composeCommand(t)} {
		t.Run(name, func(t *testing.T) {
			url := server.NewDatabase(t)
			run := func(script string, wantCode int) string {
				t.Helper()
				sh := exec.CommandContext(t.Context(), "sh", "-c", script)
				sh.Dir, sh.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "DATABASE_URL=" + url}
				output, err := sh.CombinedOutput()
				must.Equal(t, sh.ProcessState.ExitCode(), wantCode, script, err, string(output))
				return string(bytes.Join(bytes.Fields(output), []byte(" ")))
			}
			must.Contain(t, run(prune, 4), "Refused", "inbox: refused")

			pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
				`INSERT INTO messenger_inbox SELECT 'async', n::text, now() - interval '40 days' FROM generate_series(1, 2) n`,
				`INSERT INTO messenger_messages (queue_name, headers, body) VALUES ('failed', '{"message_id":"1"}', '{}')`)
			must.Equal(t, run(prune, 0), "", "output of a healthy run")
			must.Equal(t, pgtest.ValueAt[string](t, url, `SELECT string_agg(message_id, ' ') FROM messenger_inbox
				WHERE consumer = 'async' AND handled_at > now() - interval '1 day'`), "1", "renewed records")
			run(monitor, 0)
			must.Contain(t, run("unset DATABASE_URL; "+monitor, 1), "INBOX_DATABASE_URL is empty")

			last := time.Now().Add(-26 * time.Hour).UTC().Format(time.RFC3339)
			pgtest.ExecuteAt(t, url, `UPDATE messenger_inbox SET message_id = regexp_replace(message_id, ' last=\S+', ' last=`+last+`')`)
			must.Contain(t, run(monitor, 1), "last renewed at "+last, "a run of orders is overdue")
			must.Equal(t, run(prune, 0), "", "output of a run before the deadline")
			run(monitor, 0)
		})
	}
}
