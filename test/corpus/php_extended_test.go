//go:build integration && extended

package corpus

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestConsole_RunsRealKernel(t *testing.T) {
	testscript.Run(t, testscript.Params{Dir: "testdata/php", UpdateScripts: *update})
}
