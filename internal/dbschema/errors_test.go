package dbschema

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestClassify_MapsErrorsToFailures(t *testing.T) {
	server := func(code string) error { return fmt.Errorf("apply: %w", &pgconn.PgError{Code: code, Message: "told"}) }
	for _, test := range []struct {
		name   string
		err    error
		class  errclass.Class
		reason string
	}{
		{"wrapped failure", fmt.Errorf("apply: %w", failf(errclass.Terminal, "Reason", "text")), errclass.Terminal, "Reason"},
		{"lock on the table", server(lockNotAvailable), errclass.Transient, errclass.ReasonLockTimeout},
		{"name", Contract{}.Validate(), errclass.Terminal, errclass.ReasonUnexpectedError},
		{"denied by the server", server("42501"), errclass.WaitingOnUser, errclass.ReasonPermissionDenied},
		{"timeout", server(queryCanceled), errclass.Transient, errclass.ReasonStatementTimeout},
	} {
		t.Run(test.name, func(t *testing.T) {
			failure := Classify(test.err)
			if failure.Class != test.class || failure.Reason != test.reason || failure.Message == "" {
				t.Errorf("failure is %+v, want %v %s", failure, test.class, test.reason)
			}
		})
	}
	must.Equal(t, Classify(nil), errclass.Failure{}, "no error")
}
