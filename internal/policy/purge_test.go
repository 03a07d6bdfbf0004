package policy

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// purgedAfterWeek declares a year, while Symfony deletes the records of orders after a week. The table's
// oldest record belongs to a quiet transport, and remains.
func purgedAfterWeek(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, twoTransports+year).record("mail", 30*day).record("orders", week, time.Hour).step()
	return w.deleteOlder("orders", week).step()
}

func TestForeignPurge_NamesTransportBesideQuietOne(t *testing.T) {
	w := purgedAfterWeek(t)
	w.mustWarn("ForeignPurge", `transport "orders"`, "should last 364d18h", "after 7d or less",
		"spec.retention.applicationPeriod", "sooner if records reach an age of 8d18h.")
	must.Equal(t, w.Status.Transports[0].ForeignPurge.Age.Duration, week)
	must.Equal(t, w.Status.Transports[1].ForeignPurge, nil)
}

func TestForeignPurge_ReportsLowestAge(t *testing.T) {
	w := purgedAfterWeek(t).record("orders", 8*day).record("mail", 20*day, time.Hour).step()
	w.deleteOlder("orders", week).deleteOlder("mail", 25*day).step().mustWarn("ForeignPurge", `"orders"`, "after 7d or less")
	w.record("mail", 5*day).deleteOlder("mail", week).step()
	w.deleteOlder("mail", 5*day).step().mustWarn("ForeignPurge", `"mail"`, "after 5d or less")
}

func TestForeignPurge_IsCriticalOnlyForRequiredRecords(t *testing.T) {
	for _, test := range []struct {
		spec       string
		age        time.Duration
		want, says string
	}{
		{window100h, 99 * time.Hour, "ForeignPurge critical", "would be handled twice"},
		{window100h, 100 * time.Hour, "ForeignPurge", "No message is expected"},
		{window100h, 160 * time.Hour, "ForeignPurge", "reach an age of 6d18h."},
		{unbounded, 160 * time.Hour, "ForeignPurge critical", "would be handled twice"},
	} {
		w := newWorld(t, test.spec).record("orders", test.age, time.Hour).step()
		w.deleteOlder("orders", test.age).step().mustWarn(test.want, test.says)
	}
}

func TestForeignPurge_ShortensDeadline(t *testing.T) {
	w := newWorld(t, ordinary+year).record("orders", week, time.Hour).scan(messagesIn())
	deadline := w.Status.Renewal.Deadline.Time
	w.deleteOlder("orders", week).step()
	must.Equal(t, deadline.Sub(w.Status.Renewal.Deadline.Time), 365*day-week)
	must.Equal(t, w.Renewal.Rule.MaxPause, week-w.Renewal.Rule.Required)
}

func TestForeignPurge_IsReportedDuringRunAndWhileQueuesAreEmpty(t *testing.T) {
	w := newWorld(t, ordinary).findTables("public.messenger_messages").withRecords()
	w.facts.Records.QueuesEmpty = true
	w.startRun()
	w.deleteOlder("orders", day).step().mustWarn("ForeignPurge critical", "after 48h or less")
	w.mustBe(v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestForeignPurge_EndsWhenRecordsOutliveItsAgeByQuarter(t *testing.T) {
	w := purgedAfterWeek(t).record("orders", week)
	w.advance(week/4 - time.Second).mustWarn("ForeignPurge")
	w.advance(time.Second).mustWarn("")
}

func TestForeignPurge_EndsEightDaysAfterItWasLastSeen(t *testing.T) {
	w := purgedAfterWeek(t).pause(week).record("orders", 0)
	w.advance(time.Hour).deleteOlder("orders", week).step() // It is seen again.
	w.advance(8 * day).mustWarn("ForeignPurge")
	w.advance(time.Second).mustWarn("")
}

func TestForeignPurge_EndsWhenItsMessageSays(t *testing.T) {
	w := newWorld(t, twoTransports+year).record("orders", 200*day, 29*day, time.Hour).step()
	w.deleteOlder("orders", 30*day).step().mustWarn("ForeignPurge", "ends 8d after the last early deletion")
	w.advance(8*day + time.Second).mustWarn("")
}

func TestForeignPurge_EndsWhenSpecAccountsForIt(t *testing.T) {
	purgedAfterWeek(t).change(twoTransports + "retention: {applicationPeriod: 7d}").mustWarn("")
	purgedAfterWeek(t).change("transports: [{name: mail, type: amqp}]\n  " + year).mustWarn("")
}

func TestForeignPurge_EndsIfFastClockExplainsIt(t *testing.T) {
	w := purgedAfterWeek(t)
	w.change(twoTransports + "retention: {period: 30d, applicationPeriod: 168h6m}").mustWarn("ForeignPurge")
	w.change(twoTransports + "retention: {period: 30d, applicationPeriod: 168h5m}").mustWarn("")
}
