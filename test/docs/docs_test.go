// Package docs runs the documented commands and checks references to files, sections and tests.
package docs

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// root is the repository's directory. All other paths in this package are relative to it.
const root = "../.."

const runbook = "docs/guides/runbook.md"

func TestPages_CiteExistingTests(t *testing.T) {
	t.Parallel()
	tests := testNames(t)
	for _, m := range search(t, "`(Test[A-Z]\\w*)`", files(t, ".", ".md")...) {
		if !tests[m.text] {
			t.Errorf("%s cites the unknown test %s", m.file, m.text)
		}
	}
}

func TestPages_HaveValidLinks(t *testing.T) {
	t.Parallel()
	for _, m := range search(t, `\]\(([^):]+)\)`, files(t, ".", ".md")...) {
		target, anchor := m.resolve()
		if !exists(target) || anchor != "" && !slices.Contains(anchors(read(t, target)), anchor) {
			t.Errorf("%s has the broken link %s", m.file, m.text)
		}
	}
}

func TestNavigation_ListsEveryPage(t *testing.T) {
	t.Parallel()
	const index = "docs/README.md"
	for _, list := range []string{index, "hack/site/mkdocs.yml"} {
		content := read(t, list)
		for _, page := range files(t, "docs", ".md") {
			if page != index && !strings.Contains(content, strings.TrimPrefix(page, "docs/")) {
				t.Errorf("%s does not list %s", list, page)
			}
		}
	}
}

func TestGitOpsGuide_ShowsConfigFiles(t *testing.T) {
	t.Parallel()
	const guide = "docs/guides/gitops.md"
	paths := []string{"config/flux/operator.yaml", "config/flux/application.yaml", "config/argocd/application.example.yaml"}
	blocks := search(t, "(?s)```yaml\n(.*?)```", guide)
	if len(blocks) != len(paths) {
		t.Fatalf("%s has %d YAML blocks, want %d", guide, len(blocks), len(paths))
	}
	for i, path := range paths {
		must.Equal(t, blocks[i].text, read(t, path), path)
	}
}

func TestManifests_CiteExistingFiles(t *testing.T) {
	t.Parallel()
	manifests := append(files(t, "config", ".yaml"), files(t, "charts", ".yaml")...)
	const path = `\b((?:config|docs|charts|hack|internal|controllers)/[\w./-]+\.(?:yaml|json|lua|md|go))\b`
	for _, m := range search(t, path, manifests...) {
		if !exists(m.text) {
			t.Errorf("%s cites the missing file %s", m.file, m.text)
		}
	}
}

func TestDockerfile_CopiesNoIgnoredFiles(t *testing.T) {
	t.Parallel()
	rules := strings.Split(read(t, ".dockerignore"), "\n")
	for _, m := range search(t, `(?m)^COPY ([^-].*) \S+$`, "Dockerfile") {
		for source := range strings.FieldsSeq(m.text) {
			if !slices.Contains(rules, "!"+source) {
				t.Errorf("the Dockerfile copies %s, which .dockerignore excludes", source)
			}
		}
	}
}

func TestDockerfile_CopiesEveryPackage(t *testing.T) {
	t.Parallel()
	const module = "github.com/messaginginbox/operator"
	copied := search(t, `(?m)^COPY (\S+) \S+$`, "Dockerfile")
	packages := must.Get(exec.CommandContext(t.Context(), "go", "list", "-deps", module).Output()).Or(t)
	for path := range strings.FieldsSeq(string(packages)) {
		dir, isOwn := strings.CutPrefix(path, module+"/")
		if isOwn && !slices.ContainsFunc(copied, func(m match) bool { return strings.HasPrefix(dir+"/", m.text+"/") }) {
			t.Errorf("the Dockerfile does not copy %s", dir)
		}
	}
}

// Compose users have no Go. Here, echo stands in for Docker.
func TestDockerImage_BuildsWithoutGo(t *testing.T) {
	t.Parallel()
	bin := t.TempDir()
	for _, tool := range []string{"make", "git"} {
		must.Succeed(t, os.Symlink(must.Get(exec.LookPath(tool)).Or(t), filepath.Join(bin, tool)))
	}
	newShell(t, root).run(t, command{
		"env -i PATH='" + bin + "' make --silent docker-image CONTAINER_TOOL=echo IMG=cli:local VERSION=v1 REVISION=abc",
		"buildx build --load --build-arg VERSION=v1 --build-arg REVISION=abc -t cli:local .",
	})
}

type match struct{ file, text string }

// resolve interprets the match as a relative link.
func (m match) resolve() (file, anchor string) {
	file, anchor, _ = strings.Cut(m.text, "#")
	if file == "" {
		return m.file, anchor
	}
	return filepath.Join(filepath.Dir(m.file), file), anchor
}

// search returns the first group of each match. It fails the test if nothing matches.
func search(t *testing.T, pattern string, paths ...string) []match {
	t.Helper()
	expression := regexp.MustCompile(pattern)
	var matches []match
	for _, path := range paths {
		for _, groups := range expression.FindAllStringSubmatch(read(t, path), -1) {
			matches = append(matches, match{path, groups[1]})
		}
	}
	if len(matches) == 0 {
		t.Fatalf("no match for %s in %v", pattern, paths)
	}
	return matches
}

func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, m := range search(t, `\nfunc (Test[A-Z]\w*)\(`, files(t, ".", "_test.go")...) {
		names[m.text] = true
	}
	return names
}

var (
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	codeBlock   = regexp.MustCompile("(?s)\n```(\\w*)\n(.*?)\n```")
	punctuation = regexp.MustCompile(`[^\pL\d _-]`)
)

// anchors returns the ids that GitHub gives to the headings.
func anchors(markdown string) []string {
	var ids []string
	for _, groups := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(markdown, ""), -1) {
		ids = append(ids, strings.ReplaceAll(strings.ToLower(punctuation.ReplaceAllString(groups[1], "")), " ", "-"))
	}
	return ids
}

// files lists the files under dir that have the suffix. It does not descend into build output.
func files(t *testing.T, dir, suffix string) []string {
	t.Helper()
	var paths []string
	must.Succeed(t, fs.WalkDir(os.DirFS(root), dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "dist"}, entry.Name()):
			return fs.SkipDir
		case strings.HasSuffix(path, suffix):
			paths = append(paths, path)
		}
		return nil
	}))
	return paths
}

func exists(path string) bool {
	_, err := os.Stat(filepath.Join(root, path))
	return err == nil
}

func read(t *testing.T, path string) string {
	t.Helper()
	return string(must.Get(os.ReadFile(filepath.Join(root, path))).Or(t))
}
