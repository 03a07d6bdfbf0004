//go:build integration

package controllers

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/redelivery"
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

func TestClockAhead_KeepsPreviousRetention(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"transports: [{name: orders, type: amqp, failureTransport: failed}, "+
			"{name: failed, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 100h}}]\n"+
			"  pruning: {schedule: '* * * * *'}")
	s.step(t)
	needed := redelivery.RoundUp(*s.state().Required)
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports = spec.Transports[:1]
		spec.Transports[0].FailureTransport = ""
		spec.Retention.Period = periodOf(48 * time.Hour)
	})
	s.step(t)
	for _, job := range s.jobs(t) {
		if !jobs.Finished(&job) {
			s.finishJob(t, &job, 0, &pruner.Report{Result: pruner.ResultDone})
		}
	}
	s.skewManagerClock(t, largeSkew)
	s.step(t)
	if job := activeJob(t, s.jobs(t)); configOf(t, job).Prune.Retention.Duration != needed {
		t.Errorf("records are not kept for %s: %+v", needed, configOf(t, job).Prune)
	}
}

func TestClockAhead_DoesNotRecreateTable(t *testing.T) {
	t.Parallel()
	s := newSteadyState(t, steadySpec)
	s.skewManagerClock(t, largeSkew)
	pgtest.ExecuteAt(t, s.target(t), "DROP TABLE messenger_inbox")
	s.step(t)
	s.mustHaveLost(t, lossdetect.CauseDropped)
	s.mustBe(t, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost)
}
