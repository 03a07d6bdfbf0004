//go:build integration

package controllers

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// skewManagerClock advances the manager's clock relative to the database's. The manager shares the
// test process's clock, so the skew is simulated by setting the database's clock back.
func (s *harness) skewManagerClock(t *testing.T, by time.Duration) {
	t.Helper()
	s.now = s.now.Add(by)
	pgtest.ExecuteAt(t, s.target(t), "SET allow_system_table_mods = on", fmt.Sprintf(
		"CREATE OR REPLACE FUNCTION pg_catalog.clock_timestamp() RETURNS timestamptz LANGUAGE sql VOLATILE AS $$ "+
			"SELECT statement_timestamp() - interval '%d seconds' $$", int(by.Seconds())))
}

const largeSkew = 60 * 24 * time.Hour

func TestClockAhead_KeepsLongerRetention(t *testing.T) {
	t.Parallel()
	s := newHarness(t, longWindow)
	s.runNow(t)
	change(t, s.inbox, shortenWindow)
	s.now = s.now.Add(largeSkew)
	s.mustPruneAfter(t, 330*time.Hour)
}

func TestClockAhead_DoesNotRecreateTable(t *testing.T) {
	t.Parallel()
	s := newSteadyState(t, steadySpec)
	s.skewManagerClock(t, largeSkew)
	pgtest.ExecuteAt(t, s.target(t), "DROP TABLE messenger_inbox")
	s.step(t)
	s.mustHaveLost(t)
	s.mustBe(t, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost)
}
