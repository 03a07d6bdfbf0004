//go:build integration && extended

package postgres_test

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestReadFacts_PrimaryAndReplica(t *testing.T) {
	s := pgtest.Shared(t)
	replica := s.RunReplica(t, pgtest.Options{})
	primary := must.Get(postgres.ReadFacts(t.Context(), connect.Open(t, s.URL("postgres")))).Or(t)
	if primary.VersionNum < 130000 || primary.InRecovery || primary.ReadOnly || primary.Database != "postgres" ||
		primary.User != "postgres" {
		t.Errorf("the primary's facts are %+v", primary)
	}
	if difference := time.Since(primary.Now); difference.Abs() > time.Minute || primary.Now.Location() != time.UTC {
		t.Errorf("the server's clock shows %s", primary.Now)
	}
	if refusal := primary.Check(); refusal != nil {
		t.Error(refusal)
	}

	standby := connect.Open(t, replica.URL("postgres"))
	facts := must.Get(postgres.ReadFacts(t.Context(), standby)).Or(t)
	if !facts.InRecovery || !facts.ReadOnly || facts.SystemIdentifier == "" ||
		facts.SystemIdentifier != primary.SystemIdentifier {
		t.Errorf("the replica's facts are %+v, the primary's %+v", facts, primary)
	}
	if f := postgres.Classify(facts.Check()); f.Reason != errclass.ReasonReadOnly || f.Class != errclass.WaitingOnUser {
		t.Errorf("got %+v", f)
	}
	_, err := standby.Exec(t.Context(), "CREATE TABLE t (id int)")
	if f := postgres.Classify(err); f.Reason != errclass.ReasonReadOnly {
		t.Errorf("got %+v", f)
	}
}
