//go:build integration && extended

package operator

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"

	"github.com/messaginginbox/operator/config/crd"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestCheckCRD_RejectsOlderCRD(t *testing.T) {
	must.Succeed(t, checkCRD(t.Context(), awaitSchema(t, apiserver.Run(t)), logr.Discard()))
	path := filepath.Join(t.TempDir(), "crd.yaml")
	must.Succeed(t, os.WriteFile(path, bytes.Replace(crd.Definition, []byte(" businessKeys:"), []byte(" other:"), 1), 0o600))
	older := awaitSchema(t, apiserver.RunWith(t, path))
	must.Fail(t, checkCRD(t.Context(), older, logr.Discard()), "older than this operator", "lacks spec.", "apply the CRD")
}

// awaitSchema waits until the API server publishes the schema of the CRD, and returns config.
func awaitSchema(t *testing.T, config *rest.Config) *rest.Config {
	t.Helper()
	wait.Until(t, "for the schema to be published", func() bool {
		_, err := publishedSchema(t.Context(), config)
		return err == nil
	})
	return config
}
