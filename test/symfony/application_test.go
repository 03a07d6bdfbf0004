package symfony

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/internal/symfony/project"
	"github.com/messaginginbox/operator/test/support/must"
)

// corpus returns the archives of test/corpus by name.
func corpus(t *testing.T) map[string]*txtar.Archive {
	t.Helper()
	files, err := filepath.Glob("../corpus/testdata/*.txtar")
	if err != nil || len(files) < 40 {
		t.Fatalf("%d configurations: %v", len(files), err)
	}
	archives := map[string]*txtar.Archive{}
	for _, file := range files {
		archive := must.Get(txtar.ParseFile(file)).Or(t)
		archives[strings.TrimSuffix(filepath.Base(file), ".txtar")] = archive
	}
	return archives
}

// reader loads the files and applies the flags of a script's "inbox import" command.
type reader struct {
	*testing.T
	dir     string
	input   application
	options messenger.Options
	sources []messenger.Source
}

func readApplication(t *testing.T, archive *txtar.Archive) (application, *messenger.Configuration) {
	t.Helper()
	r := reader{T: t, dir: t.TempDir(), input: application{Environment: "prod", Variables: map[string]string{}}}
	for _, file := range archive.Files {
		path := filepath.Join(r.dir, file.Name)
		must.Succeed(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.Succeed(t, os.WriteFile(path, file.Data, 0o600))
	}
	_, command, _ := strings.Cut(string(archive.Comment), "exec inbox import ")
	command, _, _ = strings.Cut(command, "\n")
	words := strings.Fields(command)
	for i := 0; i < len(words); i++ {
		if strings.HasPrefix(words[i], "--") {
			r.flag(words[i], words[i+1])
			i++
			continue
		}
		r.sources = append(r.sources, r.source(words[i]))
	}
	r.options.Environment, r.options.Variables = r.input.Environment, r.input.Variables
	configuration := must.Get(messenger.Load(r.sources, r.options)).Or(t)
	for _, source := range r.sources {
		r.input.Sources = append(r.input.Sources, wrapDump(string(source.Content)))
	}
	return r.input, configuration
}

func (r *reader) source(name string) messenger.Source {
	source, err := messenger.ReadSource(filepath.Join(r.dir, name))
	if err != nil {
		r.Fatal(err)
	}
	return source
}

func (r *reader) flag(name, value string) {
	switch name {
	case "--env":
		r.input.Environment = value
	case "--set-env":
		variable, content, _ := strings.Cut(value, "=")
		r.input.Variables[variable] = content
	case "--env-file":
		dotenv := messenger.NewDotenv(r.input.Variables)
		if err := dotenv.Read(r.source(value)); err != nil {
			r.Fatal(err)
		}
		r.input.Variables = dotenv.Variables()
	case "--project":
		r.project(value)
	}
}

func (r *reader) project(dir string) {
	found, err := project.Read(filepath.Join(r.dir, dir), project.Options{Environment: r.input.Environment})
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { _ = found.Close() })
	r.sources, r.input.Variables = found.Sources, found.Variables
	r.options.Importer = func(one messenger.Import) ([]messenger.Source, bool, error) {
		imported, read, err := found.Import(one)
		for _, source := range imported { // imports precede the importing file
			r.input.Sources = append(r.input.Sources, string(source.Content))
		}
		return imported, read, err
	}
}

// wrapDump nests debug:config output under framework.messenger. Other content is unchanged.
func wrapDump(content string) string {
	if _, dump, isDump := strings.Cut(content, "=\n\n"); isDump && strings.HasPrefix(content, "Current configuration") {
		return underMessenger(strings.ReplaceAll(dump, "{  }", "[]"))
	}
	return content
}
