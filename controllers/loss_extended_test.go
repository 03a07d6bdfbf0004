//go:build integration && extended

package controllers

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestLoss_ReportedAfterRestart(t *testing.T) {
	t.Parallel()
	const required = 28*time.Hour + 38*time.Minute + 22*time.Second // The status rounds it up to 29h.
	for name, statements := range map[string][]string{
		"TRUNCATE":      {"TRUNCATE messenger_inbox"},
		"DELETE of all": {"DELETE FROM messenger_inbox"},
		"DELETE of the last half an hour": {
			"DELETE FROM messenger_inbox WHERE handled_at > now() AT TIME ZONE 'utc' - interval '30 minutes'",
		},
		"dropped and recreated": {"DROP TABLE messenger_inbox", symfony.InboxTable, symfony.InboxIndex},
	} {
		for owner, policy := range tableOwners {
			t.Run(owner+"/"+name, func(t *testing.T) {
				s := newSteadyState(t, steadySpec+policy)
				s.restart(t)
				pgtest.ExecuteAt(t, s.target(t), statements...)
				drain(s.events)
				s.step(t)
				warning := s.mustHaveLost(t)
				must.Contain(t, warning.Message, "public.messenger_inbox", "before "+s.now.UTC().Format(time.RFC3339), "restore the records")
				must.Equal(t, warning.Until.Sub(s.now), required, "the duration of the warning")
				s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "RecordsProtected")
				if reported := drain(s.events); !containsText(reported, "Warning RecordsLost") {
					t.Errorf("events = %q", reported)
				}
			})
		}
	}
}

func TestLoss_ReportedBehindManyQuietTransports(t *testing.T) {
	t.Parallel()
	var quiet []string
	for i := range 28 { // With mail, 29 quiet transports precede orders, in the spec and by name.
		quiet = append(quiet, fmt.Sprint("archive-", i))
	}
	declared := "{name: " + strings.Join(quiet, ", type: amqp}, {name: ") + ", type: amqp}"
	l := newUnmanagedTimeline(t, "transports: ["+declared+", {name: mail, type: amqp}, {name: orders, type: amqp}]")
	for _, name := range quiet {
		l.handle(name, "only of "+name, trafficStart, defaultWindow)
	}
	l.pass(time.Hour)
	l.destroy("DELETE FROM messenger_inbox WHERE consumer = 'orders'")
	l.pass(time.Minute, critical(v1alpha1.ReasonRecordsLost))
}

func TestLoss_OfOlderRecordsIsCriticalPurge(t *testing.T) {
	t.Parallel()
	l := newTimeline(t, rabbitMQ)
	l.destroy("TRUNCATE messenger_inbox")
	l.operate()
	l.acknowledge(t, l.inbox.Status.Warnings[0].ID)
	l.pass(day) // The oldest record is now younger than the required retention.
	l.destroy("DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '1 hour'")
	l.pass(time.Minute, critical(v1alpha1.ReasonForeignPurge))
}

// TestYear_NeedsNoManualStep covers the operator's own pruning and removed transports.
func TestLoss_RaisesNoFalseAlarm(t *testing.T) {
	t.Parallel()
	const neverPruned = "transports: [{name: orders, type: amqp}, {name: mail, type: amqp}]\n  pruning: {schedule: '@yearly'}"
	playEvents(t, map[string]yearEvent{
		"the followed record is renewed": {doctrineOnly, func(l *timeline) {
			l.enqueue("failed", "mail", "bounced")
			enqueued := l.now
			l.pass(day + 15*time.Minute) // A renewed record is followed as recent only after ten minutes.
			transports := l.inbox.Status.Transports
			mail := transports[slices.IndexFunc(transports, func(t v1alpha1.TransportStatus) bool { return t.Name == "mail" })]
			must.Equal(l.t, mail.Recent.ID, "bounced", "the followed record")
			must.Equal(l.t, mail.Recent.HandledAt.After(enqueued), true, "the record was renewed")
		}},
		"VACUUM FULL rewrites the table": {rabbitMQ, func(l *timeline) {
			l.sql("VACUUM FULL messenger_inbox")
			l.pass(time.Minute)
		}},
		"a failover loses the last seconds": {rabbitMQ, func(l *timeline) {
			l.handle("orders", "not replicated", l.now, defaultWindow)
			l.pass(5 * time.Second)
			l.destroy("DELETE FROM messenger_inbox WHERE message_id = 'not replicated'")
			l.pass(time.Minute)
		}},
		"a transport is renamed with its records": {rabbitMQ, func(l *timeline) {
			l.sql("UPDATE messenger_inbox SET consumer = 'sales' WHERE consumer = 'orders'")
			delete(l.traffic, "orders")
			l.traffic["sales"] = time.Hour
			l.deploy(strings.Replace(rabbitMQ, "orders", "sales", 1))
			l.mustWarn()
			l.pass(2 * day)
		}},
		"Symfony cleans up at the declared age": {neverPruned, func(l *timeline) {
			l.pass(3*day - 2*time.Hour)
			l.stride = time.Hour
			l.pass(6 * time.Hour)
			must.Equal(l.t, l.collected, 4, "records that Symfony deleted")
		}},
		"one transport keeps its records longer than declared": {neverPruned, func(l *timeline) {
			l.traffic["mail"] = day
			l.symfonyRetention = 9 * day
			for range 7 {
				l.sql("DELETE FROM messenger_inbox WHERE consumer = 'orders' AND handled_at < now() AT TIME ZONE 'utc' - interval '7 days'")
				l.pass(day)
			}
			must.Equal(l.t, l.collected > 0, true, "Symfony deleted records of mail")
		}},
		"the application and the manager pause for a weekend": {rabbitMQWithDoctrine, func(l *timeline) {
			delete(l.traffic, "orders")
			l.work(62 * time.Hour)
			l.traffic["orders"] = time.Hour
			l.pass(time.Hour)
			l.mustPruneWithin(2 * day)
		}},
		"staging is reset every night with its only queue table": {doctrineOnly, func(l *timeline) {
			for range 3 {
				l.destroy("TRUNCATE messenger_inbox, messenger_messages")
				l.pass(5 * time.Minute)
				l.pass(day - 5*time.Minute)
			}
		}},
	})
}
