//go:build integration && extended

package controllers

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Another cluster's required retention still applies while a table lock makes the leases unreadable.
func TestLease_TableLockKeepsPruningPostponed(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	newCluster(t, target,
		"retention: {period: 400h, applicationPeriod: 400h}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]").step(t)
	green := newCluster(t, target, "retention: {period: 48h}\n  pruning: {schedule: '* * * * *'}")
	green.step(t)
	green.mustPruneAfter(t, 330*time.Hour)
	holder := pgtest.Connect(t, target)
	pgtest.Execute(t, holder, "BEGIN; LOCK TABLE messenger_inbox")
	for range 2 {
		green.now = green.now.Add(time.Minute)
		green.reconcileAgain(t)
		green.mustPruneAfter(t, 330*time.Hour)
	}
}
