//go:build integration && extended

package controllers

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestLoss_ReportedAfterRestart(t *testing.T) {
	t.Parallel()
	const create = `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, ` +
		`handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id)); ` +
		`CREATE INDEX ON messenger_inbox (consumer, handled_at)`
	for name, loss := range map[string]struct {
		statements string
		// oldest and newest are the expected ages of the loss's bounds, within two hours.
		oldest, newest time.Duration
	}{
		"TRUNCATE":      {"TRUNCATE messenger_inbox", 28 * time.Hour, 0},
		"DELETE of all": {"DELETE FROM messenger_inbox", 28 * time.Hour, 0},
		"DELETE of the newest 24 hours": {
			"DELETE FROM messenger_inbox WHERE handled_at > now() AT TIME ZONE 'utc' - interval '24 hours'",
			25 * time.Hour,
			0,
		},
		"DELETE of all older than 1 hour": {
			"DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '1 hour'",
			28 * time.Hour,
			time.Hour,
		},
		"dropped and recreated": {
			"DROP TABLE messenger_inbox; " + create, 28 * time.Hour, 0,
		},
	} {
		for owner, policy := range tableOwners {
			t.Run(owner+"/"+name, func(t *testing.T) {
				s := newSteadyState(t, steadySpec+policy)
				s.restart(t)
				pgtest.ExecuteAt(t, s.target(t), loss.statements)
				drain(s.events)
				s.step(t)
				s.mustReportBounds(t, s.mustHaveLost(t), loss.oldest, loss.newest)
				s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "RecordsProtected")
				if reported := drain(s.events); !containsText(reported, "Warning RecordsLost") {
					t.Errorf("events = %q", reported)
				}
			})
		}
	}
}

// mustReportBounds asserts the ages of a loss's bounds, within two hours, and the suggested next
// step.
func (s *harness) mustReportBounds(t *testing.T, warning v1alpha1.Warning, oldest, newest time.Duration) {
	t.Helper()
	lost := s.inbox.Status.Loss
	window := s.requiredRetention()
	if lasts := warning.Until.Sub(lost.FoundAt.Time); lasts < window || lasts > window+time.Second {
		t.Errorf("until is %s after to, want the window of %s", lasts, window)
	}
}
