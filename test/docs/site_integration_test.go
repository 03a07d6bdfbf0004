//go:build integration

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

var reference = regexp.MustCompile(`(?:href|src)="([^":#]*)(?:#([^"]*))?"`)

func TestTheNavigationOfTheSiteHasEveryPage(t *testing.T) {
	t.Parallel()
	navigation := read(t, root+"/hack/site/mkdocs.yml")
	for _, page := range must.Get(filepath.Glob(root + "/docs/*.md")).Or(t) {
		if name := filepath.Base(page); !strings.Contains(navigation, " docs/"+name+"\n") {
			t.Errorf("hack/site/mkdocs.yml does not list docs/%s", name)
		}
	}
}

// mkdocs itself looks at no anchors, and at no pictures of our template.
func TestTheLinksAndPicturesOfTheSiteAreThere(t *testing.T) {
	t.Parallel()
	build := exec.CommandContext(t.Context(), "make", "site")
	build.Dir = root
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	var pages []string
	for _, folder := range []string{"", "docs/", "docs/reference/"} {
		pages = append(pages, must.Get(filepath.Glob(root+"/dist/site/"+folder+"*.html")).Or(t)...)
	}
	checked := 0
	for _, page := range pages {
		for _, found := range reference.FindAllStringSubmatch(read(t, page), -1) {
			checked++
			target := page
			if found[1] != "" {
				target = filepath.Join(filepath.Dir(page), found[1])
			}
			content, err := os.ReadFile(target)
			if err != nil || found[2] != "" && !strings.Contains(string(content), `id="`+found[2]+`"`) {
				t.Errorf("%s leads to %s, which is not there", page, found[0])
			}
		}
	}
	if checked < 1000 {
		t.Errorf("only %d links and pictures: does the pattern still fit?", checked)
	}
}
