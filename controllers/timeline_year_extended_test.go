//go:build integration && extended

package controllers

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// yearEvent is something that happens to an application with the given spec.
type yearEvent struct {
	spec string
	play func(*timeline)
}

// playEvents plays each event on a timeline of its own.
func playEvents(t *testing.T, events map[string]yearEvent) {
	t.Helper()
	for name, event := range events {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			event.play(newTimeline(t, event.spec))
		})
	}
}

// deploy replaces the spec and reconciles.
func (l *timeline) deploy(spec string) {
	l.t.Helper()
	l.commit(func(old *v1alpha1.MessagingInboxSpec) { *old = newInbox(l.t, l.inbox.Namespace, spec).Spec })
}

// removeMail removes the transport "mail" from the application and the spec. It does not reconcile.
func (l *timeline) removeMail() {
	l.t.Helper()
	delete(l.traffic, "mail")
	change(l.t, l.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports = slices.DeleteFunc(spec.Transports, func(t v1alpha1.Transport) bool { return t.Name == "mail" })
	})
}

// mustReportLastingHold asserts whether the last run reports records that expired over a week ago.
func (l *timeline) mustReportLastingHold(want bool) {
	l.t.Helper()
	if got := l.inbox.Status.Pruning.LastRun.LastingHold; got != want {
		l.fatalf("lastingHold is %t, want %t", got, want)
	}
}

// TestYear_NeedsNoManualStep plays the events of an ordinary year. Nobody acknowledges a warning.
// Throughout, Ready is True unless an event says otherwise, Symfony collects garbage, and no required
// record may be deleted. Each event ends without a warning and with a run that deletes records.
func TestYear_NeedsNoManualStep(t *testing.T) {
	t.Parallel()
	const (
		lost    = v1alpha1.ReasonRecordsLost
		overdue = v1alpha1.ReasonRenewalOverdue

		keepsYear  = allDefaults + "\n  retention: {applicationPeriod: 365d}"
		keepsWeek  = allDefaults + "\n  retention: {applicationPeriod: 7d}"
		deleteMail = "DELETE FROM messenger_inbox WHERE consumer = 'mail'"
	)
	playEvents(t, map[string]yearEvent{
		"with all defaults, Symfony's garbage collection never finds a record": {allDefaults, func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			l.pass(3*day - 2*time.Hour) // The oldest record is about to be 166h old.
			l.stride = time.Hour
			must.Equal(l.t, l.pass(6*time.Hour), 6, "records pruned by hourly runs")
			l.work(4 * time.Hour) // Four runs are missed.
			must.Equal(l.t, l.pass(time.Hour), 5, "records pruned by the late run")
			must.Equal(l.t, l.collected, 0, "records that Symfony deleted")
			must.Equal(l.t, l.inbox.Status.Retention.PruneAfter.Duration, 162*time.Hour)
		}},
		"the default period follows a longer applicationPeriod": {allDefaults, func(l *timeline) {
			l.symfonyRetention, l.stride = 720*time.Hour, 3*day
			l.sql("DROP TABLE messenger_messages") // An undeclared table would add a wait for marks.
			l.deploy(strings.Replace(withNewsletter, "period: 402h, applicationPeriod: 402h", "applicationPeriod: 720h", 1))
			l.handle("newsletter", "january", l.now, 336*time.Hour)
			must.Equal(l.t, l.pass(24*day), 0, "records pruned before they are 28 days old")
			l.mustPruneWithin(3 * day)
		}},
		"a year is declared, but Symfony still deletes after a week": {allDefaults, func(l *timeline) {
			l.deploy(allDefaults + "\n  retention: {applicationPeriod: 365d}")
			l.passUntil(5*day, v1alpha1.ReasonForeignPurge)
			must.Contain(l.t, l.inbox.Status.Warnings[0].Message, `transport "orders"`, "should last 364d18h", "inbox.retention on every worker")
			must.Equal(l.t, l.inbox.Status.Renewal.Deadline.Sub(l.now) < 8*day, true, "the deadline follows the observed retention")

			l.symfonyRetention = 365 * day
			l.pass(day, v1alpha1.ReasonForeignPurge)
			l.passUntil(3 * day) // Records outlive the observed age by a quarter.
		}},
		"Symfony's early deletion is not seen again for eight days": {keepsYear, func(l *timeline) {
			l.symfonyRetention = 7 * day
			l.passUntil(5*day, v1alpha1.ReasonForeignPurge)
			l.destroy("TRUNCATE messenger_inbox") // No record can now outlive the observed age in time.
			l.symfonyRetention, l.stride = 365*day, 2*day
			l.pass(8*day, v1alpha1.ReasonForeignPurge)
			l.pass(time.Second)
		}},
		"a period is added and removed again": {allDefaults, func(l *timeline) {
			const year = allDefaults + "\n  retention: {applicationPeriod: 365d"
			l.symfonyRetention, l.stride = 365*day, 2*day
			l.deploy(year + "}")
			must.Equal(l.t, l.pass(8*day), 0, "records pruned without a period")
			l.deploy(year + ", period: 168h}")
			l.mustPruneWithin(l.stride)
			l.deploy(year + "}")
			must.Equal(l.t, l.pass(4*day), 0, "records pruned after the period was removed")
		}},
		"a transport is added to the application, and later to the spec": {keepsWeek, func(l *timeline) {
			l.traffic["invoices"] = day
			l.pass(2 * day)
			l.deploy(strings.Replace(keepsWeek, "[", "[{name: invoices, type: doctrine, failureTransport: failed}, ", 1))
			l.pass(7 * day)
			l.mustPruneWithin(l.stride)
		}},
		"a transport is removed, and its records outlast the retention": {keepsWeek, func(l *timeline) {
			l.removeMail()
			l.pass(8 * day)
			l.mustPruneWithin(l.stride)
			must.Equal(l.t, pgtest.Value[int](l.t, l.conn, "SELECT count(*) FROM messenger_inbox WHERE consumer = 'mail'"), 1, "records of mail")
			must.Equal(l.t, l.inbox.Status.Table.OldestRecord.After(trafficStart), true, "the oldest record ignores mail")
		}},
		"a transport is removed, and its records are deleted later": {keepsYear, func(l *timeline) {
			l.removeMail()
			l.pass(2 * day)
			l.destroy(deleteMail)
			l.pass(2 * day)
		}},
		"a transport is removed together with its recent records": {keepsYear, func(l *timeline) {
			l.enqueue("failed", "orders", "declined") // With empty queues, a loss would end at once.
			l.handle("mail", "goodbye", l.now, defaultWindow)
			l.pass(2 * time.Hour)
			l.removeMail()
			l.destroy(deleteMail)
			l.pass(time.Hour)
		}},
		"staging is truncated": {rabbitMQ, func(l *timeline) {
			l.destroy("TRUNCATE messenger_inbox")
			l.operate()
			l.passStatedEnd(critical(lost), 47*time.Hour)
			l.mustPruneWithin(3 * day)
		}},
		"staging is truncated with its only queue table": {doctrineOnly, func(l *timeline) {
			l.destroy("TRUNCATE messenger_inbox, messenger_messages")
			l.events.Events = make(chan string, 100)
			l.operate()
			must.Equal(l.t, containsText(drain(l.events), "Warning RecordsLost"), true, "the loss has a Warning event")
			l.events.Events = nil
			l.mustWarn()
			l.mustPruneWithin(5 * day)
		}},
		"the table is dropped while the queues are empty": {doctrineOnly, func(l *timeline) {
			l.destroy("DROP TABLE messenger_inbox")
			l.operate()
			l.mustWarn()
			l.mustPruneWithin(5 * day) // The application writes to the new table.
		}},
		"the retention is raised before the workers roll out": {rabbitMQWithDoctrine, func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			l.deploy("transports: [" + mixedTransports + "]\n  retention: {period: 720h, applicationPeriod: 8760h}")
			l.passUntil(5*day, v1alpha1.ReasonForeignPurge)
			if deadline := l.inbox.Status.Renewal.Deadline; deadline.Sub(l.now) > l.symfonyRetention {
				l.fatalf("the deadline %s ignores the observed retention", deadline)
			}
			l.pass(2*day, v1alpha1.ReasonForeignPurge)

			l.symfonyRetention, l.stride = 365*day, 3*day
			l.passUntil(3 * day)
			l.mustPruneWithin(24 * day)
		}},
		"a transport with a long window is added": {rabbitMQ, func(l *timeline) {
			l.mustPruneWithin(2 * day)
			l.deploy(withNewsletter)
			l.mustWarn()
			l.symfonyRetention, l.stride = 500*time.Hour, 2*day // leaves records for the operator to delete
			l.handle("newsletter", "january", l.now, 336*time.Hour)
			l.mustPruneWithin(16 * day)
		}},
		"that commit is reverted after one run": {rabbitMQ, func(l *timeline) {
			l.deploy(withNewsletter)
			l.pass(time.Hour)
			l.deploy(rabbitMQ)
			l.mustWarn()
			l.stride = 4 * day
			must.Equal(l.t, l.pass(16*day), 0, "records pruned within the reverted retention")
			l.mustPruneWithin(l.stride)
		}},
		"a message crashes its worker for 135 hours": {namedWorkQueue, func(l *timeline) {
			l.enqueue("orders", "orders", "poison")
			l.sql("UPDATE messenger_messages SET delivered_at = available_at")
			l.pass(111 * time.Hour) // Only renewal keeps the record beyond the period of 72h.
			l.mustPruneWithin(day)
			l.drainQueues("poison")
			l.mustPruneWithin(l.stride)
		}},
		"runs pause for four hours each night": {rabbitMQWithDoctrine + "\n  pruning: {schedule: '*/15 4-23 * * *'}", func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			for range 8 {
				l.pass(12 * time.Hour) // until 23:50
				last := l.inbox.Status.Pruning.LastRun.Job
				l.pass(4 * time.Hour)
				must.Equal(l.t, l.inbox.Status.Pruning.LastRun.Job, last, "the last run after the pause")
				l.pass(8 * time.Hour)
			}
			l.mustPruneWithin(2 * day)
		}},
		"the status is deleted": {rabbitMQWithDoctrine, func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			l.mustPruneWithin(4 * day)
			patch := client.RawPatch(types.MergePatchType, []byte(`{"status": null}`))
			must.Succeed(l.t, kube.Status().Patch(l.t.Context(), l.inbox, patch))
			l.operate()
			l.mustWarn()
			l.mustPruneWithin(2 * day)
		}},
		"a long window is shortened while a message depends on it": {withNewsletter, func(l *timeline) {
			l.symfonyRetention, l.stride = 365*day, 2*day
			l.handle("orders", "january", l.now, 336*time.Hour)
			l.deploy(rabbitMQ)
			must.Equal(l.t, l.pass(4*day), 0, "records pruned within the earlier retention")
			l.mustReportLastingHold(false)
			l.pass(12 * day)
			l.mustReportLastingHold(true)
			must.Contain(l.t, l.inbox.Status.Pruning.LastRun.Message, "16d17h", "DELETE FROM")
			l.mustPruneWithin(l.stride)
			l.mustReportLastingHold(false)
		}},
		"a weekly schedule is corrected after five seconds": {rabbitMQWithDoctrine, func(l *timeline) {
			l.mustPruneWithin(4 * day)
			l.ready = v1alpha1.ReasonTooShort
			l.deploy(rabbitMQWithDoctrine + "\n  pruning: {schedule: '@weekly'}")
			l.pass(5 * time.Second)
			l.ready = v1alpha1.ReasonSucceeded
			l.deploy(rabbitMQWithDoctrine)
			l.mustWarn()
			l.mustPruneWithin(2 * day)
		}},
		"a message of an undeclared transport waits": {doctrineOnly, func(l *timeline) {
			l.traffic["invoices"] = day
			l.enqueue("failed", "invoices", "unpaid")
			l.pass(8 * day)
			l.mustPruneWithin(l.stride)
		}},
		"a migration adds the column metadata": {doctrineOnly, func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			l.sql("ALTER TABLE messenger_inbox ADD metadata jsonb")
			must.Equal(l.t, l.pass(8*day), 0, "records deleted from a table that may hold other data")
			l.sql("ALTER TABLE messenger_inbox DROP metadata")
			l.mustPruneWithin(l.stride)
		}},
		"an unreadable message outlasts the deadline": {doctrineOnly, func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			l.sql("INSERT INTO messenger_messages (headers, body, queue_name) VALUES ('[]', 'encrypted', 'failed')")
			l.pass(9*day, v1alpha1.ReasonUnreadableMessages)
			must.Contain(l.t, l.inbox.Status.Warnings[0].Message, "row 2")
			l.symfonyRetention = 365 * day
			l.pass(4*day, v1alpha1.ReasonUnreadableMessages)
			l.mustReportLastingHold(true)
			l.drainQueues("declined")
			l.mustPruneWithin(4 * day)
		}},
		"the operator is down until after the deadline": {doctrineOnly, func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			l.pass(time.Hour)
			l.work(l.inbox.Status.Renewal.Deadline.Sub(l.now))
			delete(l.required, "declined") // From now on, Symfony may delete it.
			l.work(3 * day)
			l.reconcile()
			l.mustWarn(critical(overdue))
			l.operate()
			l.mustWarn(overdue)
			l.mustPruneWithin(4*day, overdue)
			l.drainQueues()
			l.mustPruneWithin(l.stride)
		}},
	})
}

func TestYear_RecoversFromLossAndRestore(t *testing.T) {
	t.Parallel()
	const lost = v1alpha1.ReasonRecordsLost
	playEvents(t, map[string]yearEvent{
		"a failed message outlasts a loss": {doctrineOnly, func(l *timeline) {
			l.enqueue("failed", "orders", "declined")
			l.destroy("TRUNCATE messenger_inbox")
			l.operate()
			l.passStatedEnd(critical(lost), 56*time.Hour, lost)
			l.mustPruneWithin(3*day, lost)
			l.drainQueues("declined")
			l.mustPruneWithin(l.stride)
		}},
		"a backup is restored": {rabbitMQWithDoctrine, func(l *timeline) {
			l.sql("CREATE TEMPORARY TABLE backup AS TABLE messenger_inbox")
			l.pass(day)
			l.destroy("DROP TABLE messenger_inbox", symfony.InboxTable, symfony.InboxIndex, "INSERT INTO messenger_inbox TABLE backup")
			l.operate()
			l.passStatedEnd(critical(lost), 57*time.Hour)
			l.mustPruneWithin(3 * day)
		}},
	})
}

// Every second daily run is a mark, so two messages start a day apart. Their records outlive the period.
func TestYear_KeepsRecordsDuringTwoTrips(t *testing.T) {
	t.Parallel()
	l := newTimeline(t, rabbitMQWithDoctrine)
	for range 2 {
		l.startTwoTrips()
		l.pass(day)
	}
	l.pass(3 * day)
	l.mustPruneWithin(2 * day)
}
