package symfony

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

// importCases holds the content of main.yaml and of the files that it imports.
var importCases = map[string]struct{ main, a, b string }{
	"a list":                           {main: "imports: [{ resource: a.yaml }, b.yaml]"},
	"a map of names":                   {main: "imports: { first: { resource: a.yaml }, second: { resource: b.yaml } }"},
	"a map of names to files":          {main: "imports: { first: b.yaml, second: a.yaml }"},
	"one entry without a list":         {main: "imports: { resource: a.yaml }"},
	"a text":                           {main: "imports: a.yaml"},
	"nothing":                          {main: "imports: ~"},
	"an entry without a resource":      {main: "imports: [{ type: yaml }]"},
	"an empty entry":                   {main: "imports: [~]"},
	"the importing file wins":          {main: "imports: [a.yaml]\nparameters: { seen: main }"},
	"a block of an imported file":      {main: "imports: [a.yaml]", a: "when@prod: { parameters: { seen: a in prod } }"},
	"a block of another environment":   {main: "imports: [a.yaml]", a: "when@dev: { parameters: { seen: a in dev } }"},
	"a block of a file within a block": {main: "when@prod: { imports: [a.yaml] }", a: "when@prod: { parameters: { seen: a in prod } }"},
	"a file that such a file imports": {
		main: "when@prod: { imports: [a.yaml] }",
		a:    "imports: [b.yaml]",
		b:    "when@prod: { parameters: { seen: b in prod } }",
	},
	"an import after a block within one": {
		main: "when@prod: { imports: [a.yaml, b.yaml] }",
		a:    "when@prod: { imports: [b.yaml] }",
		b:    "when@prod: { parameters: { seen: b in prod } }",
	},
}

func TestLoad_ImportsMatchSymfony(t *testing.T) {
	type input struct {
		Folder      string `json:"folder"`
		Environment string `json:"environment"`
	}
	names := slices.Sorted(maps.Keys(importCases))
	var inputs []input
	var ours []string
	for _, name := range names {
		files := map[string]string{"main.yaml": importCases[name].main}
		for file, more := range map[string]string{"a": importCases[name].a, "b": importCases[name].b} {
			files[file+".yaml"] = "parameters: { seen: " + file + " }\n" + more
		}
		dir := t.TempDir()
		for file, content := range files {
			must.Succeed(t, os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600))
		}
		inputs = append(inputs, input{Folder: dir, Environment: "prod"})
		ours = append(ours, seen(files))
	}
	for i, symfony := range runPHP[struct{ Seen, Refused *string }](t, "imports.php", inputs) {
		want := "refused"
		if symfony.Refused == nil {
			want = *symfony.Seen
		}
		must.Equal(t, ours[i], want, names[i])
	}
}

// seen returns the final value of the parameter "seen", or "refused" if loading fails.
func seen(files map[string]string) string {
	source := func(name string) messenger.Source {
		return messenger.Source{Name: name, Content: []byte(files[name])}
	}
	probe := messenger.Source{Name: "probe.yaml", Content: []byte("messenger: { default_bus: '%seen%' }")}
	configuration, err := messenger.Load([]messenger.Source{source("main.yaml"), probe},
		messenger.Options{Incomplete: true, Importer: func(one messenger.Import) ([]messenger.Source, bool, error) {
			return []messenger.Source{source(one.Resource)}, true, nil
		}})
	if err != nil {
		return "refused"
	}
	return configuration.DefaultBus.Text()
}
