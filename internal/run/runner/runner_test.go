package runner

import (
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestPrune_FailsIfProxyStopsAnswering(t *testing.T) {
	searchPathTimeout /= 1000
	t.Cleanup(func() { searchPathTimeout = postgres.QueryTimeout })
	address := hostile.Run(t, map[string]hostile.Behavior{"proxy": hostile.StalledProxy})["proxy"]
	env := runconfig.Env{"INBOX_DATABASE_URL": "postgresql://app@" + address + "/app?sslmode=disable"}.ForCLI(v1alpha1.DatabaseSpec{})

	report, err := Prune(t.Context(), runconfig.Config{Prune: &runconfig.Prune{RenewOnly: true}}, env, nil)
	must.Equal(t, report.Result, pruner.ResultFailed, err)
	must.Equal(t, report.Reason, errclass.ReasonUnreachable)
	must.Contain(t, report.Message, "no answer in time")
}
