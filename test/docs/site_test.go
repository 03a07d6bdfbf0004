//go:build site

package docs

import (
	"os/exec"
	"strings"
	"testing"
)

// mkdocs does not check anchors, and its heading ids can differ from GitHub's.
func TestSite_HasValidLinks(t *testing.T) {
	t.Parallel()
	if output, err := exec.CommandContext(t.Context(), "make", "-C", root, "site").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for _, m := range search(t, `(?:href|src)="([^":]+)"`, files(t, "dist/site", ".html")...) {
		target, anchor := m.resolve()
		if !exists(target) || anchor != "" && !strings.Contains(read(t, target), `id="`+anchor+`"`) {
			t.Errorf("%s has the broken link %s", m.file, m.text)
		}
	}
}
