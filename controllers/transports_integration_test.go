//go:build integration

package controllers

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestCoverage_ReportsUndeclaredTransport(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {suspend: true}")
	s.step(t)
	s.mustHaveCoverage(t, metav1.ConditionUnknown, v1alpha1.ReasonNoRecords, "No record of orders")
	s.advance(t, time.Minute)
	must.Equal(t, policy.NothingRecorded(&s.inbox.Status), true, "with an empty table")
	pgtest.ExecuteAt(t, s.target(t), `INSERT INTO messenger_inbox VALUES ('orders', 'first', now() AT TIME ZONE 'UTC')`)
	s.advance(t, time.Minute)
	s.mustHaveCoverage(t, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	pgtest.ExecuteAt(t, s.target(t), `DELETE FROM messenger_inbox`) // as if it had expired
	s.advance(t, time.Minute)
	s.mustHaveCoverage(t, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	pgtest.ExecuteAt(t, s.target(t),
		`INSERT INTO messenger_inbox VALUES ('audit', '1', now() AT TIME ZONE 'UTC'), ('mail', '1', now() AT TIME ZONE 'UTC')`)
	s.advance(t, time.Minute)
	s.mustHaveCoverage(t, metav1.ConditionFalse, v1alpha1.ReasonUncoveredRecords, `"audit", "mail" are never pruned`)
	mustMention(t, s.inbox, v1alpha1.ConditionReady, "warning in CoverageComplete")
	must.Contain(t, s.kubectl(t, "get", "inbox"), " True ", " UncoveredRecords ")

	// Push the transport's records out of the sampled range.
	pgtest.ExecuteAt(t, s.target(t),
		`INSERT INTO messenger_inbox SELECT 'orders', n::text, now() AT TIME ZONE 'UTC' + (n - 1000) * interval '1 `+
			`second' FROM generate_series(1, 2000) n`)
	s.advance(t, time.Hour)
	s.mustHaveCoverage(t, metav1.ConditionFalse, v1alpha1.ReasonUncoveredRecords, `"audit"`)

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Transports[0].Name = "audit" })
	s.step(t)
	s.mustHaveCoverage(t, metav1.ConditionFalse, v1alpha1.ReasonUncoveredRecords, `"mail"`, `"orders"`, "are never pruned")
}

func TestCoverage_IgnoresIdleUndeclaredTransport(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {suspend: true}\n  retention: {applicationPeriod: 365d}")
	s.step(t)
	pgtest.ExecuteAt(t, s.target(t), `INSERT INTO messenger_inbox VALUES
		('orders', '1', now() AT TIME ZONE 'UTC'), ('mail', '1', now() - interval '8 days')`)
	s.advance(t, time.Minute)
	s.mustHaveCoverage(t, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	must.Equal(t, s.inbox.Status.WarningReason, "")
	must.Equal(t, len(s.inbox.Status.Table.UncoveredTransports), 0, "uncovered transports")

	pgtest.ExecuteAt(t, s.target(t), `INSERT INTO messenger_inbox VALUES ('mail', '2', now() - interval '6 days')`)
	s.advance(t, time.Minute)
	must.Equal(t, s.inbox.Status.WarningReason, v1alpha1.ReasonUncoveredRecords)
}

func (s *harness) mustHaveCoverage(t *testing.T, status metav1.ConditionStatus, reason string, wantText ...string) {
	t.Helper()
	s.mustBe(t, v1alpha1.ConditionCoverageComplete, status, reason)
	mustMention(t, s.inbox, v1alpha1.ConditionCoverageComplete, wantText...)
}
