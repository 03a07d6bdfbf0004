// Package docs keeps the documentation true where a program can tell: what it names exists.
package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/messaginginbox/operator/test/support/must"
)

const root = "../.."

var (
	testName = regexp.MustCompile("`(Test[A-Z][A-Za-z0-9_]*)`")
	testFunc = regexp.MustCompile(`(?m)^func (Test[A-Z][A-Za-z0-9_]*)\(`)
	link     = regexp.MustCompile(`\]\(([^)#:]*)(?:#([^)]*))?\)`)
	heading  = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// named is a file of the repository in a comment or a page.
	named = regexp.MustCompile(`\b(?:config|docs|charts|hack|internal|controllers)/[A-Za-z0-9_./-]+\.(?:yaml|json|lua|md|go)\b`)
	// code is a fenced block, in which "# ..." is a comment.
	code = regexp.MustCompile("(?s)\n```.*?\n```")
)

// A safety case that names a test which is gone proves nothing.
func TestTheTestsThatTheDocumentsNameExist(t *testing.T) {
	t.Parallel()
	existing := testsThatExist(t)
	named := 0
	for _, page := range files(t, ".md") {
		for _, found := range testName.FindAllStringSubmatch(read(t, page), -1) {
			named++
			if !existing[found[1]] {
				t.Errorf("%s names %s, which no file has", page, found[1])
			}
		}
	}
	if named < 50 {
		t.Errorf("only %d tests are named: does the pattern still fit?", named)
	}
}

func testsThatExist(t *testing.T) map[string]bool {
	t.Helper()
	existing := map[string]bool{}
	for _, file := range files(t, "_test.go") {
		for _, found := range testFunc.FindAllStringSubmatch(read(t, file), -1) {
			existing[found[1]] = true
		}
	}
	return existing
}

func TestTheLinksBetweenTheDocumentsLeadSomewhere(t *testing.T) {
	t.Parallel()
	sections := 0
	for _, page := range files(t, ".md") {
		for _, found := range link.FindAllStringSubmatch(read(t, page), -1) {
			target, section := page, found[2]
			if found[1] != "" {
				target = filepath.Join(filepath.Dir(page), found[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s: %v", page, found[1], err)
				continue
			}
			if section != "" {
				sections++
				if !slices.Contains(anchors(read(t, target)), section) {
					t.Errorf("%s links to the section %s, which %s does not have", page, section, target)
				}
			}
		}
	}
	if sections < 20 {
		t.Errorf("only %d links to sections: does the pattern still fit?", sections)
	}
}

func TestTheFilesThatTheManifestsNameExist(t *testing.T) {
	t.Parallel()
	found := 0
	for _, folder := range []string{"config", "charts"} {
		for _, manifest := range files(t, ".yaml") {
			if !strings.HasPrefix(manifest, filepath.Join(root, folder)) {
				continue
			}
			for _, file := range named.FindAllString(read(t, manifest), -1) {
				found++
				if _, err := os.Stat(filepath.Join(root, file)); err != nil {
					t.Errorf("%s names %s: %v", manifest, file, err)
				}
			}
		}
	}
	if found < 5 {
		t.Errorf("only %d files are named: does the pattern still fit?", found)
	}
}

// anchors are the names of a page's sections in links, as GitHub makes them.
func anchors(page string) []string {
	var found []string
	for _, section := range heading.FindAllStringSubmatch(code.ReplaceAllString(page, ""), -1) {
		found = append(found, strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			default:
				return -1
			}
		}, section[1]))
	}
	return found
}

// files of the repository with a suffix; what tools installed is left out.
func files(t *testing.T, suffix string) []string {
	t.Helper()
	var found []string
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "node_modules" || entry.Name() == "dist" || entry.Name() == "bin"):
			return filepath.SkipDir
		case strings.HasSuffix(path, suffix):
			found = append(found, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func read(t *testing.T, path string) string {
	t.Helper()
	content := must.Get(os.ReadFile(path)).Or(t)
	return string(content)
}
