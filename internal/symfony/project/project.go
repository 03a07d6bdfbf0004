// Package project finds the files that the kernel of a Symfony application loads: packages,
// services, their imports and .env files. It executes nothing and reads nothing outside the project
// directory, even through symbolic links.
package project

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// maxFiles limits the files read per project. Large applications have about 100.
const maxFiles = 1000

// Options configures Read.
type Options struct {
	// Environment is the kernel's environment, such as prod.
	Environment string
	// Local includes the machine-specific files .env.local and .env.ENV.local.
	Local bool
	// Given holds variables from the application's real environment, which override all files.
	Given map[string]string
}

// Unread is a configuration file that was skipped, with the reason.
type Unread struct {
	Name string
	Why  string
}

// Project is an open application directory. The caller must close it.
type Project struct {
	// Sources lists the configuration files in the kernel's load order, excluding imports.
	Sources []messenger.Source
	// Variables holds the variables from the .env files, merged with Options.Given.
	Variables map[string]string
	// DotenvFiles lists the .env files that were read.
	DotenvFiles []string
	// Unread lists the files that were skipped.
	Unread []Unread

	given       map[string]string
	root        *os.Root
	files       fs.FS
	dir         string
	environment string
	count       int
}

// Read opens dir and reads its configuration files. Source names start with dir.
func Read(dir string, options Options) (*Project, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("--project must be an application directory: %w", err)
	}
	project := &Project{root: root, files: root.FS(), dir: dir, environment: options.Environment}
	if err := errors.Join(project.readPackages(), project.readDotenv(options)); err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return project, nil
}

// Close closes the directory. Import fails afterwards.
func (p *Project) Close() error { return p.root.Close() }

// readPackages follows MicroKernelTrait::configureContainer.
func (p *Project) readPackages() error {
	if info, err := fs.Stat(p.files, "config"); err != nil || !info.IsDir() {
		return fmt.Errorf("%s has no config directory: pass the directory that contains config/packages", p.dir)
	}
	if _, err := fs.Stat(p.files, "config/bundles.php"); err == nil {
		if err := p.checkKernel(); err != nil {
			return err
		}
	}
	for _, dir := range []string{"config/packages", "config/packages/" + p.environment} {
		names, err := p.listFiles(dir)
		if err != nil {
			return err
		}
		if err := p.readAll(names); err != nil {
			return err
		}
	}
	for _, name := range []string{"config/services", "config/services_" + p.environment} {
		if err := p.readServices(name); err != nil {
			return err
		}
	}
	return nil
}

// checkKernel adds the kernel to Unread if it customizes which files are loaded.
func (p *Project) checkKernel() error {
	content, err := fs.ReadFile(p.files, "src/Kernel.php")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if strings.Contains(string(content), "function configureContainer") ||
		strings.Contains(string(content), "function registerContainerConfiguration") {
		p.unread("src/Kernel.php", "the kernel customizes configuration loading, so it may load other files")
	}
	return nil
}

// readServices reads the first file that exists with this name and a configuration extension.
func (p *Project) readServices(name string) error {
	for _, extension := range []string{".yaml", ".php", ".xml", ".yml"} {
		_, err := fs.Stat(p.files, name+extension)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.displayPath(name+extension), err)
		}
		return p.readAll([]string{name + extension})
	}
	return nil
}

// listFiles returns the files in dir, in Symfony's load order.
func (p *Project) listFiles(dir string) ([]string, error) {
	entries, err := fs.ReadDir(p.files, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.displayPath(dir), err)
	}
	var names []string
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		if info, err := fs.Stat(p.files, name); err == nil && info.IsDir() || strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		names = append(names, name)
	}
	slices.SortFunc(names, compareNaturally)
	return names, nil
}

// readAll adds YAML files to Sources and files in other configuration formats to Unread.
func (p *Project) readAll(names []string) error {
	for _, name := range names {
		if why := skipReason(name); why != "" {
			p.unread(name, why)
			continue
		}
		if path.Ext(name) != ".yaml" {
			continue
		}
		source, err := p.read(name)
		if err != nil {
			return err
		}
		p.Sources = append(p.Sources, source)
	}
	return nil
}

func (p *Project) unread(name, why string) {
	p.Unread = append(p.Unread, Unread{Name: p.displayPath(name), Why: why})
}

// skipReason explains why a configuration file is skipped. It returns "" for .yaml and unrelated files.
func skipReason(name string) string {
	switch path.Ext(name) {
	case ".php":
		return "PHP configuration is not supported"
	case ".xml":
		return "Symfony 8 no longer loads XML configuration"
	case ".yml":
		return "Symfony's kernel ignores .yml files: rename it to .yaml to load it"
	}
	return ""
}

func (p *Project) read(name string) (messenger.Source, error) {
	if p.count++; p.count > maxFiles {
		return messenger.Source{},
			fmt.Errorf("%s has more than %d configuration files: pass the Messenger files instead of --project", p.dir,
				maxFiles)
	}
	file, err := p.files.Open(name)
	if err != nil {
		return messenger.Source{}, fmt.Errorf("reading the project: %s: %w", p.displayPath(name), err)
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return messenger.Source{}, errors.Join(fmt.Errorf("%s is not a regular file", p.displayPath(name)), err)
	}
	return messenger.ReadSourceFrom(p.displayPath(name), file)
}

// displayPath returns the path of a project file for use in messages.
func (p *Project) displayPath(name string) string {
	return filepath.Join(p.dir, filepath.FromSlash(name))
}
