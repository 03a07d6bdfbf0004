package runconfig

import (
	"os"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestEnv_NamesBothVariablesOfClientCertificate(t *testing.T) {
	env := Env{"INBOX_DATABASE_URL": "postgresql://app@db/shop", "INBOX_DATABASE_KEY": "no PEM"}
	connections := env.ForCLI(v1alpha1.DatabaseSpec{})
	must.Get(connections.Database()).Fails(t, "only one of the environment variables INBOX_DATABASE_CERTIFICATE and INBOX_DATABASE_KEY")

	env["INBOX_DATABASE_CERTIFICATE"] = "no PEM"
	must.Get(connections.Database()).Fails(t, "environment variable INBOX_DATABASE_CERTIFICATE or INBOX_DATABASE_KEY: ")
}

func TestConnections_IgnoresApplicationURLInJob(t *testing.T) {
	t.Setenv("DATABASE_URL", "postgresql://app@db/shop")
	t.Setenv("INBOX_DATABASE_URL", "") // restores the variable after the test
	must.Succeed(t, os.Unsetenv("INBOX_DATABASE_URL"))

	must.Get(Config{}.Connections(t.TempDir(), nil).Database()).Fails(t, "INBOX_DATABASE_URL is unset or empty")
}
