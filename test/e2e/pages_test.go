//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

const (
	prepareGuide    = "docs/getting-started/prepare.md"
	installGuide    = "docs/getting-started/install.md"
	auditGuide      = "docs/guides/audit.md"
	cronGuide       = "docs/guides/cron.md"
	monitoringGuide = "docs/guides/monitoring.md"
)

// codeBlock returns the first code block of a page that begins with start.
func codeBlock(t *testing.T, page, start string) string {
	t.Helper()
	text := must.Get(os.ReadFile(filepath.Join(env.Root(), page))).Or(t)
	found := regexp.MustCompile("(?s)```\\w+\n(" + regexp.QuoteMeta(start) + ".*?)```").FindSubmatch(text)
	if found == nil {
		t.Fatalf("%s has no code block that starts with %q", page, start)
	}
	return string(found[1])
}

// adapt puts the team's namespace and the operator's image into a code block.
func (app team) adapt(t *testing.T, block string) string {
	t.Helper()
	name, tag := imageOfManager(t)
	return strings.NewReplacer("shop", app.namespace, "your.registry/messaging-inbox-operator", name, "v0.1.0", tag).Replace(block)
}
