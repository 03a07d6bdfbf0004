//go:build integration

package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"

	"github.com/messaginginbox/operator/config/crd"
	"github.com/messaginginbox/operator/test/apiserver"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/wait"
)

// Whoever upgrades the operator and not the definition would have one that forgets what it pruned.
func TestTheManagerAsksForADefinitionOfItsVersion(t *testing.T) {
	must.Succeed(t, checkDefinition(t.Context(), published(t, apiserver.Run(t)), logr.Discard()))
	path := filepath.Join(t.TempDir(), "crd.yaml")
	must.Succeed(t, os.WriteFile(path, bytes.Replace(crd.Definition, []byte(" businessKeys:"), []byte(" other:"), 1), 0o600))
	older := published(t, apiserver.RunWith(t, path))
	must.Fail(t, checkDefinition(t.Context(), older, logr.Discard()), "older than this operator", "such as spec.", "first apply the definition")
}

// published waits until the API server tells what it knows, which is a moment after it knows it.
func published(t *testing.T, config *rest.Config) *rest.Config {
	t.Helper()
	wait.Until(t, "for the definition to be published", func() bool {
		_, err := publishedDefinition(t.Context(), config)
		return err == nil
	})
	return config
}
