package runconfig

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestEnv_NamesBothVariablesOfClientCertificate(t *testing.T) {
	env := Env{"INBOX_DATABASE_URL": "postgresql://app@db/shop", "INBOX_DATABASE_KEY": "no PEM"}
	must.Get(env.Database()).Fails(t, "only one of the environment variables INBOX_DATABASE_CERTIFICATE and INBOX_DATABASE_KEY")

	env["INBOX_DATABASE_CERTIFICATE"] = "no PEM"
	must.Get(env.Database()).Fails(t, "environment variable INBOX_DATABASE_CERTIFICATE or INBOX_DATABASE_KEY: ")
}
