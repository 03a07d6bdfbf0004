// Package corpus runs import and lint on realistic Symfony configurations. Each script holds
// its input and the expected output. To update the output, run go test ./test/corpus -update.
package corpus

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/tools/txtar"

	"github.com/messaginginbox/operator/internal/cli"
	"github.com/messaginginbox/operator/test/support/must"
)

var update = flag.Bool("update", false, "update the expected output")

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"inbox": func() { os.Exit(cli.Main(os.Args)) }})
}

func TestCorpus_MatchesGoldenFiles(t *testing.T) {
	testscript.Run(t, testscript.Params{Dir: "testdata", UpdateScripts: *update})
}

func TestCommands_Scripts(t *testing.T) {
	testscript.Run(t, testscript.Params{Dir: "testdata/commands", UpdateScripts: *update})
}

// credentials lists the passwords and keys in the corpus.
var credentials = []string{
	"s3cr3t-rabbit", "hunter2secret", "p#ss word", "pa55word", "another-secret",
	"AKIAEXAMPLE", "wJalrXUtnFEMIexample", "mongo-pw",
}

func TestCorpus_OmitsCredentials(t *testing.T) {
	found := map[string]bool{}
	for name, archive := range archives(t) {
		for _, credential := range credentials {
			found[credential] = found[credential] || strings.Contains(string(archive.Comment), credential)
			for _, file := range archive.Files {
				found[credential] = found[credential] || strings.Contains(string(file.Data), credential)
			}
			for _, output := range []string{"inbox.yaml", "messages", "lint"} {
				if strings.Contains(section(t, archive, output), credential) {
					t.Errorf("%s: %s holds the credential %q", name, output, credential)
				}
			}
		}
	}
	for _, credential := range credentials {
		if !found[credential] {
			t.Errorf("no configuration holds the credential %q", credential)
		}
	}
}

// archives returns the scripts by name.
func archives(t *testing.T) map[string]*txtar.Archive {
	t.Helper()
	files := must.Get(filepath.Glob("testdata/*.txtar")).Or(t)
	if len(files) < 40 {
		t.Fatalf("the corpus has %d configurations, at least 40 are wanted", len(files))
	}
	byName := map[string]*txtar.Archive{}
	for _, file := range files {
		archive := must.Get(txtar.ParseFile(file)).Or(t)
		byName[strings.TrimSuffix(filepath.Base(file), ".txtar")] = archive
	}
	return byName
}

func section(t *testing.T, archive *txtar.Archive, name string) string {
	t.Helper()
	for _, file := range archive.Files {
		if file.Name == name {
			return string(file.Data)
		}
	}
	t.Fatalf("the script has no section %s", name)
	return ""
}
