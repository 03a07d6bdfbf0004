//go:build site

package docs

import (
	"os/exec"
	"strings"
	"testing"
)

func TestSite_HasValidLinksAndOnlyLocalAssets(t *testing.T) {
	t.Parallel()
	if output, err := exec.CommandContext(t.Context(), "make", "-C", root, "site").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	pages := files(t, "dist/site", ".html")
	for _, m := range search(t, `<(?:link|script|img)\b[^>]*\b(?:href|src)="([^"]+)"`, pages...) {
		if strings.Contains(m.text, "//") {
			t.Errorf("%s loads %s from another host", m.file, m.text)
		}
	}
	// mkdocs does not check anchors, and its heading ids can differ from GitHub's. Only the 404 page
	// has links that start with a slash.
	for _, m := range search(t, `(?:href|src)="([^":/][^":]*)"`, pages...) {
		target, anchor := m.resolve()
		if !exists(target) || anchor != "" && !strings.Contains(read(t, target), `id="`+anchor+`"`) {
			t.Errorf("%s has the broken link %s", m.file, m.text)
		}
	}
}
