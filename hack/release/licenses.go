package main

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// goLicense is a copy of Go's LICENSE, because some distributions remove that file from GOROOT.
//
//go:embed go-license.txt
var goLicense []byte

// cliPlatforms must match the targets in .goreleaser.yaml.
var cliPlatforms = []string{"linux_amd64", "linux_arm64", "darwin_amd64", "darwin_arm64", "windows_amd64"}

var licenseFileName = regexp.MustCompile(`(?i)^(LICEN[CS]E|COPYING|NOTICE|PATENTS)\b`)

// goPackage is an entry of "go list -json".
type goPackage struct {
	ImportPath string
	Standard   bool
	Module     struct{ Path, Dir string }
}

// licenses returns the license texts and notices of the code that a command links on any of the
// platforms. It does not use go-licenses, because the demo builds the image and would have to
// compile that tool first.
func (r release) licenses(command string, platforms ...string) ([]byte, error) {
	texts := map[string][]byte{"Go": goLicense}
	for _, platform := range platforms {
		packages, err := r.linkedPackages(command, platform)
		if err != nil {
			return nil, fmt.Errorf("listing the packages of %s for %s: %w", command, platform, err)
		}
		for _, linked := range packages {
			found, err := linked.licenses()
			if err != nil {
				return nil, err
			}
			maps.Copy(texts, found)
		}
	}
	var out []byte
	for _, title := range slices.Sorted(maps.Keys(texts)) {
		out = fmt.Appendf(out, "==> %s <==\n\n%s\n\n", title, texts[title])
	}
	return out, nil
}

// linkedPackages returns the command and its dependencies, except the standard library.
func (r release) linkedPackages(command, platform string) ([]goPackage, error) {
	goos, goarch, _ := strings.Cut(platform, "_")
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Standard,Module", command)
	list.Dir = r.root
	list.Env = append(list.Environ(), "GOOS="+goos, "GOARCH="+goarch)
	list.Stderr = os.Stderr
	output, err := list.Output()
	if err != nil {
		return nil, err
	}
	var packages []goPackage
	decoder := json.NewDecoder(bytes.NewReader(output))
	for decoder.More() {
		var listed goPackage
		if err := decoder.Decode(&listed); err != nil {
			return nil, err
		}
		if !listed.Standard {
			packages = append(packages, listed)
		}
	}
	return packages, nil
}

// licenses returns the package's license files by path. It searches each directory from the
// module's root down to the package, because a subdirectory may hold code under another license.
func (p goPackage) licenses() (map[string][]byte, error) {
	texts := map[string][]byte{}
	subdirectory := strings.TrimPrefix(p.ImportPath, p.Module.Path) // "" or "/a/b"
	var dir string
	// The first element is empty, and selects the module's root.
	for element := range strings.SplitSeq(subdirectory, "/") {
		dir = path.Join(dir, element)
		entries, err := os.ReadDir(filepath.Join(p.Module.Dir, dir))
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if !isLicenseFile(entry) {
				continue
			}
			text, err := os.ReadFile(filepath.Join(p.Module.Dir, dir, entry.Name()))
			if err != nil {
				return nil, err
			}
			texts[path.Join(p.Module.Path, dir, entry.Name())] = text
		}
	}
	if len(texts) == 0 {
		return nil, fmt.Errorf("%s has no license file", p.ImportPath)
	}
	return texts, nil
}

func isLicenseFile(entry os.DirEntry) bool {
	if entry.IsDir() || path.Ext(entry.Name()) == ".go" {
		return false
	}
	return licenseFileName.MatchString(entry.Name())
}
