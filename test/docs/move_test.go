package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestMoveGuide_PassesLintOnlyIfOldTransportNamesItself(t *testing.T) {
	t.Parallel()
	dir := preparedApplication(t)
	save := func(name, content string) {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	const overrides = "config/packages/messenger_move.yaml"
	changes := search(t, "(?s)```yaml\n(framework:.*?)```", moveGuide)[0].text
	save("inbox.yaml", completeFragment(t, search(t, fragmentBlock, moveGuide)[0].text))
	terminal := newShell(t, dir)

	save(overrides, changes)
	terminal.run(t, command{text: "inbox lint -f inbox.yaml"})

	save(overrides, strings.Replace(changes, "failure_transport: failed", "", 1))
	terminal.run(t, command{
		"inbox lint -f inbox.yaml",
		"...\n... failed/failureTransport is dead ...\nfix: ... " + moveGuide + " ...\n...\ninbox: lint failed",
	})
}
