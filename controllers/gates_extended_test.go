//go:build integration && extended

package controllers

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestPruning_ReportsLockThatPreventedDeletion(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	conn := pgtest.Connect(t, s.target(t))
	pgtest.Execute(t, conn, symfony.InboxTable, symfony.InboxIndex,
		"INSERT INTO messenger_inbox VALUES ('orders', '1', now() - interval '40 days')")
	s.step(t)
	pgtest.Execute(t, conn, "BEGIN", "SELECT FROM messenger_inbox WHERE consumer = 'orders' FOR UPDATE")
	s.runJob(t) // ends after a fixed number of attempts on the locked record
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunIncomplete, "holds the lock")
}
