package binaries

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/hack/cluster/progress"
)

// prebuiltKubernetes is the version that is installed from conda-forge, and envtestKubernetes the one that
// setup-envtest downloads.
const (
	prebuiltKubernetes = "1.34.3"
	envtestKubernetes  = "1.34.x"
)

// condaPackages lists the conda-forge packages that provide the binaries of each module.
var condaPackages = map[string][]string{
	"kubernetes": {"kubernetes-server=" + prebuiltKubernetes, "kubernetes-client=" + prebuiltKubernetes, "etcd"},
	"coredns":    {"coredns>=1.8.4"}, // the first version that reads discovery.k8s.io/v1
}

// InstallPrebuilt adds the missing binaries of set to directory without compiling any. It skips pause,
// which has no prebuilt copy.
func InstallPrebuilt(ctx context.Context, directory string, set []Binary, show *progress.Printer) error {
	return addMissing(directory, set, show, func(missing []Binary) error {
		var failures []error
		for _, module := range slices.Sorted(maps.Keys(condaPackages)) {
			if err := linkPrebuilt(ctx, directory, module, missing, show); err != nil {
				failures = append(failures, fmt.Errorf("download %s: %w", module, err))
			}
		}
		return errors.Join(failures...)
	})
}

// linkPrebuilt links the missing binaries of a module into directory, from PATH if all of them are
// there, and otherwise from conda-forge. A lone kubectl on PATH may not match the server's version.
func linkPrebuilt(ctx context.Context, directory, module string, missing []Binary, show *progress.Printer) error {
	wanted := ofModule(missing, module)
	prefix := condaPrefix(directory, module)
	if paths, found := findInstalled(prefix, wanted); found {
		return link(directory, paths)
	}
	if err := condaCreate(ctx, prefix, condaPackages[module], show); err != nil {
		return errors.Join(err, os.RemoveAll(prefix))
	}
	paths, err := lookUp(filepath.Join(prefix, "bin"), wanted)
	if err != nil {
		return err
	}
	return link(directory, paths)
}

func ofModule(set []Binary, module string) []Binary {
	return slices.DeleteFunc(slices.Clone(set), func(b Binary) bool { return b.Module != module })
}

func condaPrefix(directory, module string) string {
	return filepath.Join(directory, ".conda-"+module)
}

// findInstalled returns the paths of the binaries if all are in the conda prefix, or all are on PATH.
func findInstalled(prefix string, set []Binary) (paths []string, found bool) {
	for _, from := range []string{filepath.Join(prefix, "bin"), ""} {
		if all, err := lookUp(from, set); err == nil {
			return all, true
		}
	}
	return nil, false
}

// lookUp returns the paths of the binaries in directory, or on PATH if directory is empty.
func lookUp(directory string, set []Binary) ([]string, error) {
	var paths []string
	for _, binary := range set {
		path, err := exec.LookPath(filepath.Join(directory, binary.Name))
		if err != nil {
			return nil, err
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// link creates a symbolic link to each path, replacing dangling links.
func link(directory string, paths []string) error {
	for _, path := range paths {
		name := filepath.Join(directory, filepath.Base(path))
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.Symlink(path, name); err != nil {
			return err
		}
	}
	return nil
}

// condaClient returns the name of a conda client on PATH, or "" if there is none.
func condaClient() string {
	for _, client := range []string{"micromamba", "mamba", "conda"} {
		if _, err := exec.LookPath(client); err == nil {
			return client
		}
	}
	return ""
}

func condaCreate(ctx context.Context, prefix string, packages []string, show *progress.Printer) error {
	client := condaClient()
	if client == "" {
		return errors.New("no conda client was found: put micromamba, mamba or conda on PATH")
	}
	show.Step("installing %s with %s", strings.Join(packages, " "), client)
	args := []string{"create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge"}
	if output, err := exec.CommandContext(ctx, client, append(args, packages...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s create: %w\n%s", client, err, output)
	}
	return nil
}
