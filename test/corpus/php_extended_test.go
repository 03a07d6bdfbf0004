//go:build integration && extended

package corpus

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestConsole_RunsRealKernel(t *testing.T) {
	autoload := must.Get(filepath.Abs("../symfony/testdata/autoload.php")).Or(t)
	testscript.Run(t, testscript.Params{
		Dir:           "testdata/php",
		UpdateScripts: *update,
		// A script runs in a temporary directory, with an environment of its own.
		Setup: func(env *testscript.Env) error {
			env.Setenv("TEST_AUTOLOAD", autoload)
			env.Setenv("SYMFONY_AUTOLOAD", os.Getenv("SYMFONY_AUTOLOAD"))
			return nil
		},
		Condition: func(name string) (bool, error) {
			if name != "messenger-bundle" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			const code = `require $argv[1]; var_export(class_exists('Symfony\Component\Messenger\MessengerBundle'));`
			output, err := exec.CommandContext(t.Context(), "php", "-r", code, autoload).Output()
			return string(output) == "true", err
		},
	})
}
