//go:build integration && extended

package corpus

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestConsole_RunsRealKernel(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:           "testdata/php",
		UpdateScripts: *update,
		// A script runs in a temporary directory, with an environment of its own.
		Setup: func(env *testscript.Env) error {
			autoload, err := filepath.Abs("../symfony/testdata/autoload.php")
			env.Setenv("TEST_AUTOLOAD", autoload)
			env.Setenv("SYMFONY_AUTOLOAD", os.Getenv("SYMFONY_AUTOLOAD"))
			return err
		},
	})
}
