package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestPreflight_WaitsAtMostAMinute(t *testing.T) {
	must.Equal(t, (&session{statementTimeout: defaultStatementTimeout}).preflightTimeout(), time.Minute)
	must.Equal(t, (&session{statementTimeout: time.Second}).preflightTimeout(), 13*time.Second)
}
