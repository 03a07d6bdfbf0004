//go:build integration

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
	"a list":                   {main: "imports: [{ resource: a.yaml }, b.yaml]"},
	"a map of names":           {main: "imports: { first: { resource: a.yaml }, second: { resource: b.yaml } }"},
	"a map of names to files":  {main: "imports: { first: b.yaml, second: a.yaml }"},
	"one entry without a list": {main: "imports: { resource: a.yaml }"},
	"null":                     {main: "imports: ~"},
	"the importing file wins":  {main: "imports: [a.yaml]\nparameters: { seen: main }"},
	"when@prod in an import":   {main: "imports: [a.yaml]", a: "when@prod: { parameters: { seen: a in prod } }"},
	"when@dev in an import":    {main: "imports: [a.yaml]", a: "when@dev: { parameters: { seen: a in dev } }"},
	"nested when@prod":         {main: "when@prod: { imports: [a.yaml] }", a: "when@prod: { parameters: { seen: a in prod } }"},
	"when@prod in a nested import": {
		main: "when@prod: { imports: [a.yaml] }",
		a:    "imports: [b.yaml]",
		b:    "when@prod: { parameters: { seen: b in prod } }",
	},
	"import after a nested when@prod": {
		main: "when@prod: { imports: [a.yaml, b.yaml] }",
		a:    "when@prod: { imports: [b.yaml] }",
		b:    "when@prod: { parameters: { seen: b in prod } }",
	},
}

func TestLoad_ImportsMatchSymfony(t *testing.T) {
	type input struct {
		Directory   string `json:"directory"`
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
		inputs = append(inputs, input{Directory: dir, Environment: "prod"})
		ours = append(ours, seen(t, files))
	}
	for i, symfony := range runPHP[struct{ Seen, Refused string }](t, "imports.php", inputs) {
		must.Equal(t, symfony.Refused, "", names[i])
		must.Equal(t, ours[i], symfony.Seen, names[i])
	}
}

// seen returns the final value of the parameter "seen".
func seen(t *testing.T, files map[string]string) string {
	t.Helper()
	sources := []messenger.Source{source(files["main.yaml"]), source("messenger: {transports: {a: '%seen%'}}")}
	options := messenger.Options{Import: func(_, name string, _ bool) ([]messenger.Source, bool) {
		return []messenger.Source{{Name: name, Content: []byte(files[name])}}, true
	}}
	return must.Get(messenger.Load(sources, options)).Or(t).Transports[0].DSN.Text()
}
