package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"log"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/messaginginbox/operator/hack/cluster/image"
)

const testChangelog = `# Changelog

## [Unreleased]
- next

## [0.2.0] - 2026-12-24
### Added
- [terms](docs/concepts/retention.md#terms), [versions](https://semver.org)

## [0.1.0]
- first
`

var testArchitectures = []string{"amd64", "arm64"}

// testSources is a command with one dependency, whose package "console" is linked only on Windows.
var testSources = fstest.MapFS{
	"go.mod": {Data: []byte(`module example.org/app
		go 1.26.0
		require example.org/lib v0.0.0
		replace example.org/lib => ./lib`)},
	"LICENSE":                  {Data: []byte("our license")},
	"main.go":                  {Data: []byte(`package main; import (_ "errors"; _ "example.org/lib/fork/list")`)},
	"main_windows.go":          {Data: []byte(`package main; import _ "example.org/lib/console"`)},
	"lib/go.mod":               {Data: []byte("module example.org/lib")},
	"lib/LICENSE.txt":          {Data: []byte("library's license")},
	"lib/NOTICE":               {Data: []byte("library's notice")},
	"lib/fork/LICENSE":         {Data: []byte("fork's license")},
	"lib/fork/list/license.go": {Data: []byte("package list")},
	"lib/console/COPYING":      {Data: []byte("console's license")},
	"lib/console/console.go":   {Data: []byte("package console")},
}

// newRelease returns a release of the real chart with placeholder binaries.
func newRelease(t *testing.T) release {
	t.Helper()
	root := t.TempDir()
	check(t, os.CopyFS(root, fstest.MapFS{
		"CHANGELOG.md":          {Data: []byte(testChangelog)},
		"bin/image/amd64/inbox": {Data: []byte("amd64")},
		"bin/image/arm64/inbox": {Data: []byte("arm64")},
	}))
	check(t, os.CopyFS(root, testSources))
	check(t, os.CopyFS(filepath.Join(root, "charts"), os.DirFS("../../charts")))
	return release{root: root, version: "v0.2.0", image: "example.org:5000/inbox:v0.2.0", created: time.Unix(1700000000, 0)}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("missing %q in:\n%s", part, text)
		}
	}
}

func untar(t *testing.T, archive io.Reader) map[string]string {
	t.Helper()
	files := map[string]string{}
	for reader := tar.NewReader(archive); ; {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		check(t, err)
		content, err := io.ReadAll(reader)
		check(t, err)
		if header.Typeflag == tar.TypeReg {
			files[header.Name] = string(content)
		}
	}
}

func TestImage_IsReproducible(t *testing.T) {
	first, err := newRelease(t).imageArchive(testArchitectures, false)
	check(t, err)
	second, err := newRelease(t).imageArchive(testArchitectures, false)
	check(t, err)
	if !bytes.Equal(first, second) {
		t.Error("two builds from the same inputs differ")
	}
}

func TestImage_ArchivesAndPushesEveryArchitecture(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	r := newRelease(t)
	r.image = server.Listener.Addr().String() + "/inbox:v0.2.0"
	archive, err := r.imageArchive(testArchitectures, true)
	check(t, err)
	tag, err := name.NewTag(r.image)
	check(t, err)
	pushed, err := remote.Head(tag)
	check(t, err)
	contains(t, untar(t, bytes.NewReader(archive))["index.json"], pushed.Digest.String(), r.image)

	for _, arch := range testArchitectures {
		img, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
		check(t, err)
		check(t, validate.Image(img))
		file, err := img.ConfigFile()
		check(t, err)
		if file.Architecture != arch || file.Config.User != image.User || !slices.Equal(file.Config.Entrypoint, []string{"/inbox"}) {
			t.Errorf("%s: unexpected config %+v", arch, file)
		}
		files := untar(t, mutate.Extract(img))
		contains(t, files["inbox"], arch)
		contains(t, files["etc/ssl/certs/ca-certificates.crt"], "BEGIN CERTIFICATE")
		contains(t, files["LICENSES.txt"], "our license", "library's license")
		if len(files) != 3 {
			t.Errorf("%s: got %d files, want only the binary, the CA bundle and the licenses", arch, len(files))
		}
	}
}

func TestImage_LabelsMatchDockerfile(t *testing.T) {
	dockerfile, err := os.ReadFile("../../Dockerfile")
	check(t, err)
	got := map[string]string{}
	label := regexp.MustCompile(`(org\.opencontainers\.image\.\w+)="([^"]*)"`)
	for _, match := range label.FindAllStringSubmatch(string(dockerfile), -1) {
		got[match[1]] = match[2]
	}
	if want := (release{version: "$VERSION", revision: "$REVISION"}).labels(); !maps.Equal(got, want) {
		t.Errorf("Dockerfile labels = %v, want %v", got, want)
	}
}

func TestLicenses_CoverOnlyLinkedCode(t *testing.T) {
	r := newRelease(t)
	linux, err := r.licenses(".", "linux_amd64")
	check(t, err)
	contains(t, string(linux), "The Go Authors", "our license", "library's license", "library's notice", "fork's license")
	for _, unwanted := range []string{"console's license", "package list"} { // license.go is source code.
		if strings.Contains(string(linux), unwanted) {
			t.Errorf("found %q in:\n%s", unwanted, linux)
		}
	}

	all, err := r.licenses(".", cliPlatforms...)
	check(t, err)
	contains(t, string(all), "console's license")
}

func TestLicenses_RejectPackageWithoutLicense(t *testing.T) {
	r := newRelease(t)
	check(t, os.Remove(filepath.Join(r.root, "LICENSE")))
	_, err := r.licenses(".", "linux_amd64")
	if err == nil || !strings.Contains(err.Error(), "example.org/app has no license file") {
		t.Errorf("got error %v", err)
	}
}

func TestChart_UsesReleaseVersionAndImage(t *testing.T) {
	chart, err := newRelease(t).chart()
	check(t, err)
	reader, err := gzip.NewReader(bytes.NewReader(chart))
	check(t, err)
	files := untar(t, reader)
	contains(t, files[chartName+"/Chart.yaml"], "\nversion: 0.2.0\n", "\nappVersion: v0.2.0\n")
	contains(t, files[chartName+"/values.yaml"], "repository: example.org:5000/inbox\n", `tag: ""`)
}

// The release workflow pushes the chart with Helm, which has not packaged it.
func TestChart_RendersFromRegistry(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	r := newRelease(t)
	chart, err := r.chart()
	check(t, err)
	path := filepath.Join(r.root, "chart.tgz")
	check(t, os.WriteFile(path, chart, 0o600))
	helm := func(args ...string) string {
		command := exec.CommandContext(t.Context(), "../tool", slices.Concat([]string{"helm"}, args, []string{"--plain-http"})...)
		command.Stderr = t.Output()
		output, err := command.Output()
		check(t, err)
		return string(output)
	}
	repository := "oci://" + server.Listener.Addr().String() + "/charts"
	helm("push", path, repository)
	contains(t, helm("template", repository+"/"+chartName, "--version", "0.2.0"), r.image)
}

func TestChart_RejectsOtherImageTag(t *testing.T) {
	r := newRelease(t)
	for _, r.image = range []string{"example.org:5000/inbox", "inbox:v0.1.0"} {
		if _, err := r.chart(); err == nil || !strings.Contains(err.Error(), "must have the tag v0.2.0") {
			t.Errorf("%s: got error %v", r.image, err)
		}
	}
}

func TestNotes_ReturnsChangelogSection(t *testing.T) {
	r := newRelease(t)
	for version, want := range map[string]string{
		"v0.1.0": "- first\n",
		"v0.2.0": "### Added\n- [terms](" + repositoryURL +
			"/blob/v0.2.0/docs/concepts/retention.md#terms), [versions](https://semver.org)\n",
		"v0.3.0-rc.1": "- next\n",
	} {
		r.version = version
		if got, err := r.notes(); err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", version, got, err, want)
		}
	}
}

func TestNotes_RejectsUnreleasableVersion(t *testing.T) {
	r := newRelease(t)
	for version, want := range map[string]string{
		"fd363ae":           "not a release version",
		"v0.2.0-3-gfd363ae": "not a release version",
		"v0.2.0-dirty":      "not a release version",
		"v0.3.0":            "no release notes",
	} {
		r.version = version
		if _, err := r.notes(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", version, err, want)
		}
	}
}
