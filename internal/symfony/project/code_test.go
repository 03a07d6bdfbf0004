package project

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

const batchHandler = "<?php\nclass A implements BatchHandlerInterface {}\n"

func TestLineOfUse_PrefersUseToImport(t *testing.T) {
	for content, want := range map[string]int{
		"":                                       0,
		"use A\\Stamp;\nnew Stamp;\nnew Stamp;":  2,
		"use A\\Stamp;\r\n\r\nnew Stamp;":        3,
		"<?php\nuse A\\Stamp as S;\nnew S;":      2,
		"new \\A\\Stamp(); // \xe9 is Latin-1":   1,
		"#[With(Stamp::class)]":                  1,
		"/** @internal */ new Stamp;":            1,
		"new MyStamp; new Stamps;":               0,
		"// Stamp\n# Stamp\n/* Stamp\n * Stamp":  0,
		"use A\\Stamp;\n/** Stamp */\nnew Stamp": 3,
	} {
		must.Equal(t, lineOfUse([]byte(content), "Stamp"), want, content)
	}
}

// summarize lists the batch handlers, and then the skipped paths.
func summarize(code messenger.Code) string {
	var lines []string
	for _, at := range code.BatchHandlers {
		lines = append(lines, at.String())
	}
	for _, skipped := range code.Skipped {
		lines = append(lines, skipped.At.String()+": "+skipped.Reason)
	}
	return strings.Join(lines, "\n")
}

// lockedFS refuses to open the paths that contain "locked". File modes would not stop root.
type lockedFS struct{ fstest.MapFS }

func (l lockedFS) Open(name string) (fs.File, error) {
	if strings.Contains(name, "locked") {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrPermission}
	}
	return l.MapFS.Open(name)
}

func TestSearchCode_ReportsWhatItSkips(t *testing.T) {
	limits := searchLimits{entries: 4, depth: 1, fileBytes: 1 << 20, totalBytes: 2 << 20}
	handler := &fstest.MapFile{Data: []byte(batchHandler)}
	largest := &fstest.MapFile{Data: make([]byte, limits.fileBytes)}
	for want, files := range map[string]fstest.MapFS{
		"src/a/A.php:2\nsrc/b.php:2": {"src/b.php": handler, "src/a/A.php": handler, "src/A.md": handler, "vendor/A.php": handler},
		"src: file does not exist":   {"lib/A.php": handler},
		"src/z.php:2\nsrc/locked: permission denied\nsrc/locked.php: permission denied": {
			"src/locked/A.php": handler, "src/locked.php": handler, "src/z.php": handler,
		},
		"src/device.php: not a regular file\nsrc/pipe.php: not a regular file": {
			"src/pipe.php": {Mode: fs.ModeNamedPipe}, "src/device.php": {Mode: fs.ModeDevice},
		},
		"src/z.php:2\nsrc/a.php: larger than 1 MiB": {"src/a.php": {Data: make([]byte, limits.fileBytes+1)}, "src/z.php": handler},
		"src/a/b: nested more than 1 levels deep":   {"src/a/b/A.php": handler},
		"src: the search stopped, because the PHP files exceed 2 MiB": {
			"src/a.php": largest, "src/b.php": largest, "src/c.php": handler,
		},
		"src/A.php:2\nsrc: the search stopped, because there are more than 4 files": {
			"src/A.php": handler, "src/b/1.php": handler, "src/b/2.php": handler, "src/b/3.php": handler,
		},
	} {
		dir := &directory{path: ".", files: lockedFS{files}}
		must.Equal(t, summarize(dir.searchCode(limits)), want)
	}
}

func TestSearchCode_SearchesAutoloadDirectories(t *testing.T) {
	handler := &fstest.MapFile{Data: []byte(batchHandler)}
	for psr4, want := range map[string]struct{ directories, found string }{
		`{}`:                              {"src", "src/A.php:2"},
		`{"A": "lib/"}`:                   {"lib", "lib/b/B.php:2"},
		`{"A": ["src", "./lib/b"]}`:       {"lib/b src", "lib/b/B.php:2\nsrc/A.php:2"},
		`{"A": ["lib/b", "lib", "lib/"]}`: {"lib", "lib/b/B.php:2"},
		`{"A": "src", "": ""}`:            {".", "lib/b/B.php:2\nsrc/A.php:2\nlink: symbolic links are not followed"},
		`{"A": "src", "B": "gone"}`:       {"src", "src/A.php:2\ngone: file does not exist"},
		`{"A": "src/A.php"}`:              {"", "src/A.php: not a directory"},
		`{"A": "link/c"}`:                 {"", "link/c: symbolic links are not followed"},
		`{"A": "src/../vendor/c"}`:        {"", `composer.json: "vendor/c" is in vendor`},
		`{"A": "../src"}`:                 {"", `composer.json: "../src" is outside the project`},
		`{"A": "/src"}`:                   {"", `composer.json: "/src" is outside the project`},
		`{"A": 1}`:                        {"src", "src/A.php:2\ncomposer.json: autoload.psr-4 cannot be parsed"},
	} {
		dir := &directory{path: ".", files: fstest.MapFS{
			"composer.json":  {Data: []byte(`{"autoload": {"psr-4": ` + psr4 + `}, "autoload-dev": {"psr-4": {"T": "tests"}}}`)},
			"src/A.php":      handler,
			"lib/b/B.php":    handler,
			"vendor/c/C.php": handler,
			"link":           {Mode: fs.ModeSymlink, Data: []byte("vendor")},
		}}
		code := dir.searchCode(defaultSearchLimits)
		must.Equal(t, strings.Join(code.Directories, " "), want.directories, psr4)
		must.Equal(t, summarize(code), want.found, psr4)
	}
}

func TestLoad_FollowsNoLinksInCode(t *testing.T) {
	writeFiles(t, map[string]string{"app/config/services.yaml": withDSN("sync://"), "app/lib/A.php": batchHandler})
	must.Succeed(t, os.Symlink("lib", "app/src"))
	must.Equal(t, summarize(load(t, "app").Code), "app/src: symbolic links are not followed")

	must.Succeed(t, os.Remove("app/src"))
	must.Succeed(t, os.Mkdir("app/src", 0o700))
	must.Succeed(t, os.Symlink("../lib/A.php", "app/src/A.php"))
	must.Succeed(t, os.Symlink("../lib", "app/src/lib"))
	must.Equal(t, summarize(load(t, "app").Code),
		"app/src/A.php: symbolic links are not followed\napp/src/lib: symbolic links are not followed")
}
