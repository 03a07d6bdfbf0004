package apiserver

import (
	"testing"

	"k8s.io/client-go/rest"

	"github.com/messaginginbox/operator/test/support/must"
)

// Run starts a server for one test, and stops it at the end of the test.
func Run(t testing.TB) *rest.Config {
	t.Helper()
	return RunWith(t, must.Get(Definitions()).Or(t))
}

// RunWith is Run with the CRDs of other files or folders, or with none.
func RunWith(t testing.TB, definitions ...string) *rest.Config {
	t.Helper()
	environment, config, err := StartWith(definitions...)
	must.Succeed(t, err)
	must.End(t, environment.Stop)
	return config
}
