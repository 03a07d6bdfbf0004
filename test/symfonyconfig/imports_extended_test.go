//go:build integration && extended

package symfonyconfig

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

// importCases holds the content of main.yaml and of the files that it imports. Symfony 5.4 ignores
// when@ in a file that a when@ block imports, so test/corpus compares that case with 7.4.
var importCases = map[string]struct{ main, a string }{
	"a list":                   {main: "imports: [{ resource: a.yaml }, b.yaml]"},
	"a map of names":           {main: "imports: { first: { resource: a.yaml }, second: { resource: b.yaml } }"},
	"a map of names to files":  {main: "imports: { first: b.yaml, second: a.yaml }"},
	"one entry without a list": {main: "imports: { resource: a.yaml }"},
	"null":                     {main: "imports: ~"},
	"the importing file wins":  {main: "imports: [a.yaml]\nparameters: { seen: main }"},
	"when@prod in an import":   {main: "imports: [a.yaml]", a: "when@prod: { parameters: { seen: a in prod } }"},
	"import in when@prod":      {main: "when@prod: { imports: [a.yaml] }"},
	"when@dev in an import":    {main: "imports: [a.yaml]", a: "when@dev: { parameters: { seen: a in dev } }"},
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
		for file, more := range map[string]string{"a": importCases[name].a, "b": ""} {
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
