package project

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Limits per project. Large applications have about 100 files.
const (
	maxFiles = 1000
	maxBytes = 8 << 20
)

// directory reads the files that Symfony's default kernel loads. It reads nothing outside the
// project, even through symbolic links.
type directory struct {
	path        string
	files       fs.FS
	count, size int
}

var customKernel = regexp.MustCompile(`function (?:configureContainer|registerContainerConfiguration)`)

// addTo adds the project's files to the options, and its variables to dotenv.
func (d *directory) addTo(options *messenger.Options, dotenv *messenger.Dotenv) error {
	if !d.isApplication() {
		return fmt.Errorf("%s is not a Symfony application, because it has neither bin/console nor config/packages: "+
			"pass the application's directory with --project", describeDirectory(d.path))
	}
	env := options.Environment
	for _, pattern := range []string{"packages/*", "packages/" + env + "/*", "services.*", "services_" + env + ".*"} {
		for _, name := range d.glob("config/" + pattern) {
			if !slices.Contains([]string{".yaml", ".yml", ".php", ".xml"}, path.Ext(name)) {
				continue
			}
			source, err := d.read(name)
			switch {
			case err == nil && path.Ext(name) == ".yaml":
				options.Project = append(options.Project, source)
			case err == nil && isUnrelatedPHP(source):
				continue
			default:
				options.Unread = append(options.Unread, filepath.Join(d.path, name))
			}
		}
	}
	if kernel, err := d.read("src/Kernel.php"); err == nil && customKernel.Match(kernel.Content) {
		options.Unread = append(options.Unread, kernel.Name)
	}
	options.Import = d.readImport
	options.Migrations = new(d.usesMigrations())
	options.Code = d.searchCode(defaultSearchLimits)
	return d.addDotenv(dotenv, env)
}

// isApplication looks for Symfony's files. Many other projects have a config directory too.
func (d *directory) isApplication() bool {
	return d.exists("bin/console") || d.exists("config/packages") || len(d.glob("config/services*")) > 0
}

// describeDirectory names a directory in a message.
func describeDirectory(name string) string {
	if name == "." {
		return "the working directory"
	}
	return name
}

// usesMigrations reports whether DoctrineMigrationsBundle is installed or a migration exists. The
// bundle alone counts, because make:migration adds the inbox table to the first migration.
func (d *directory) usesMigrations() bool {
	bundles, err := d.read("config/bundles.php")
	isRegistered := err == nil && bytes.Contains(bundles.Content, []byte("DoctrineMigrationsBundle"))
	isConfigured := len(d.glob("config/packages/doctrine_migrations.*")) > 0
	return isRegistered || isConfigured || len(d.glob("migrations/Version*.php")) > 0
}

// addDotenv reads the committed .env files. It skips the .local files, which describe a developer's
// machine and not production.
func (d *directory) addDotenv(dotenv *messenger.Dotenv, env string) error {
	names := []string{".env", ".env." + env}
	if !d.exists(".env") {
		names[0] = ".env.dist"
	}
	for _, name := range names {
		source, err := d.read(name)
		if err == nil {
			err = dotenv.Read(source)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// unsupportedImport matches bundles, absolute paths, parameters and extended glob patterns.
var unsupportedImport = regexp.MustCompile(`^[@/]|[%{[]|\*\*`)

// readImport implements messenger.Options.Import for YAML files and simple glob patterns.
func (d *directory) readImport(from, resource string, optional bool) ([]messenger.Source, bool) {
	relative, err := filepath.Rel(d.path, from)
	pattern := path.Join(path.Dir(filepath.ToSlash(relative)), resource)
	if err != nil || !fs.ValidPath(pattern) || unsupportedImport.MatchString(resource) {
		return nil, false
	}
	var sources []messenger.Source
	names := d.glob(pattern)
	for _, name := range names {
		source, readErr := d.read(name)
		if readErr == nil && (path.Ext(name) == ".yaml" || path.Ext(name) == ".yml") {
			sources = append(sources, source)
		}
	}
	if len(names) == 0 {
		return nil, !d.exists(pattern) && (optional || strings.Contains(resource, "*"))
	}
	return sources, len(sources) == len(names)
}

var digits = regexp.MustCompile(`\d+`)

// glob returns the matches that are not hidden, in Symfony's natural order: b2 precedes b10.
func (d *directory) glob(pattern string) []string {
	names, _ := fs.Glob(d.files, pattern) // A malformed pattern matches nothing.
	padded := func(name string) string {
		return digits.ReplaceAllStringFunc(name, func(number string) string { return fmt.Sprintf("%020s", number) })
	}
	slices.SortStableFunc(names, func(a, b string) int { return strings.Compare(padded(a), padded(b)) })
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(path.Base(name), ".") })
}

func (d *directory) exists(name string) bool {
	_, err := fs.Stat(d.files, name)
	return !errors.Is(err, fs.ErrNotExist)
}

func (d *directory) read(name string) (messenger.Source, error) {
	info, err := fs.Stat(d.files, name)
	if err != nil {
		return messenger.Source{}, err
	}
	if d.count++; d.count > maxFiles || d.size > maxBytes {
		return messenger.Source{}, fmt.Errorf("%s has too much configuration: pass debug:config output without --project", d.path)
	}
	if !info.Mode().IsRegular() {
		return messenger.Source{}, fmt.Errorf("%s is not a regular file", name)
	}
	file, err := d.files.Open(name)
	if err != nil {
		return messenger.Source{}, err
	}
	defer func() { _ = file.Close() }() // read-only
	source, err := messenger.ReadSourceFrom(filepath.Join(d.path, name), file)
	d.size += len(source.Content)
	return source, err
}
