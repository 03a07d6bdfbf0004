// Package version identifies the build of the operator.
package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// Set at build time with -ldflags -X.
var (
	version  = ""
	revision = ""
)

// Build describes a build.
type Build struct {
	// Version is the release, such as v0.1.0. Other builds have a version from Git, or "dev".
	Version string `json:"version"`
	// Revision is the commit.
	Revision string `json:"revision"`
	// GoVersion is the toolchain, such as go1.26.0.
	GoVersion string `json:"goVersion"`
	// Platform is operating system and architecture, such as linux/amd64.
	Platform string `json:"platform"`
}

// Of returns this build.
func Of() Build {
	var module string
	if build, found := debug.ReadBuildInfo(); found {
		module = build.Main.Version
	}
	return Build{
		Version:   selectVersion(version, module),
		Revision:  Revision(),
		GoVersion: runtime.Version(),
		Platform:  runtime.GOOS + "/" + runtime.GOARCH,
	}
}

// selectVersion falls back to the module's version, because "go install" does not stamp the binary.
func selectVersion(stamped, module string) string {
	if stamped != "" {
		return stamped
	}
	if module == "" || module == "(devel)" {
		return "dev"
	}
	return module
}

// String is the version with the revision, the Go version and the platform.
func String() string {
	build := Of()
	return fmt.Sprintf("%s (revision %s, %s, %s)", build.Version, build.Revision, build.GoVersion, build.Platform)
}

// Revision is the commit of the build: stamped, else as the Go toolchain recorded it.
func Revision() string {
	if revision != "" {
		return revision
	}
	if build, found := debug.ReadBuildInfo(); found {
		for _, setting := range build.Settings {
			if setting.Key == "vcs.revision" {
				return setting.Value
			}
		}
	}
	return "unknown"
}
