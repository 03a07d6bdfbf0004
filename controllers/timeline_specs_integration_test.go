//go:build integration

package controllers

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/symfony"
)

// The applications of the timelines. A period of three days lets the operator find
// records to delete although a timeline runs it only once a day.
const (
	threeDays = "\n  retention: {period: 72h}"
	rabbitMQ  = "transports: [{name: orders, type: amqp}, {name: mail, type: amqp}]" + threeDays

	failureQueue         = "{name: failed, type: doctrine, inbox: false}"
	doctrineMail         = "{name: mail, type: doctrine, failureTransport: failed}, "
	mixedTransports      = "{name: orders, type: amqp, failureTransport: failed}, {name: mail, type: amqp, failureTransport: failed}, " + failureQueue
	rabbitMQWithDoctrine = "transports: [" + mixedTransports + "]" + threeDays
	allDefaults          = "transports: [{name: orders, type: doctrine, failureTransport: failed}, " + doctrineMail + failureQueue + "]"
	doctrineOnly         = allDefaults + threeDays
	namedWorkQueue       = "transports: [{name: orders, type: doctrine, failureTransport: failed, queue: {name: orders}}, " +
		doctrineMail + failureQueue + "]" + threeDays

	// withNewsletter adds a transport to rabbitMQ, with the retention that the operator advises for it.
	withNewsletter = `transports:
  - {name: orders, type: amqp}
  - {name: mail, type: amqp}
  - {name: newsletter, type: amqp, failureTransport: parked}
  - {name: parked, type: amqp, inbox: false, redelivery: {maxAge: 336h}}
  retention: {period: 402h, applicationPeriod: 402h}`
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

// TestYear_NeedsNoManualStep, in the second tier, plays the other events of a year.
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
