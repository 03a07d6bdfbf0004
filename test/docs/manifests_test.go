package docs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// manifestBlock matches a YAML block that is a complete MessagingInbox, after any comment lines.
const manifestBlock = "```yaml\n((?:#.*\n)*apiVersion: messaginginbox.dev/(?s:.*?))```"

const (
	databaseGuide = "docs/guides/database.md"
	queuesGuide   = "docs/guides/queues.md"
)

// connectionGuides need servers. TestConnectionGuides_RunAsDocumented runs their commands.
var connectionGuides = []string{databaseGuide, queuesGuide}

// Readers copy manifests, so each must be valid and have a safe retention.
func TestPages_ShowManifestsThatPassCheck(t *testing.T) {
	t.Parallel()
	for _, m := range search(t, manifestBlock, append(files(t, "docs", ".md"), "README.md")...) {
		t.Run(m.file, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			must.Succeed(t, os.WriteFile(filepath.Join(dir, "inbox.yaml"), []byte(m.text), 0o600))
			newShell(t, dir).run(t, command{text: "inbox check -f inbox.yaml"})
		})
	}
}
