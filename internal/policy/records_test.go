package policy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// coverageOf returns CoverageComplete as if every transport had a record.
func coverageOf(spec *v1alpha1.MessagingInboxSpec, uncovered []v1alpha1.UncoveredTransport) metav1.Condition {
	last := map[string]time.Time{}
	for i := range spec.Transports {
		last[string(spec.Transports[i].Name)] = noon
	}
	return coverageComplete(spec, coverageEvidence{Uncovered: uncovered, LastRecords: last})
}

// The resource may declare an inbox that messenger.yaml does not enable.
func TestCoverage_RequiresRecord(t *testing.T) {
	const (
		two       = "transports: [{name: orders, type: amqp}, {name: mail, type: amqp}]"
		auxiliary = "transports: [{name: orders, type: amqp, outbox: relayed, failureTransport: failed}, {name: " +
			"relayed, type: doctrine}, {name: failed, type: doctrine, redelivery: {maxAge: 1h}}, {name: here, type: " +
			"sync, redelivery: {retryStrategy: {}}}]"
		batch = "transports: [{name: orders, type: amqp}, {name: mail, type: amqp, batchHandlers: true}]"
	)
	orders := map[string]time.Time{"orders": noon}
	for name, test := range map[string]struct {
		spec   string
		last   map[string]time.Time
		status metav1.ConditionStatus
		reason string
		says   string
		ready  metav1.ConditionStatus
	}{
		"all have records": {
			two, map[string]time.Time{"orders": noon, "mail": noon}, metav1.ConditionTrue,
			v1alpha1.ReasonSucceeded, "records every declared transport", metav1.ConditionTrue,
		},
		"one has no record": {
			two, orders, metav1.ConditionUnknown, v1alpha1.ReasonNoRecords,
			"No record of mail was found yet",
			metav1.ConditionTrue,
		},
		"a new table": {
			two, map[string]time.Time{}, metav1.ConditionUnknown, v1alpha1.ReasonNoRecords,
			"of orders, mail was", metav1.ConditionTrue,
		},
		"not inspected": {
			two, nil, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected,
			"The table was not checked", metav1.ConditionTrue,
		},
		"auxiliary transports need no record": {
			auxiliary, orders, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "", metav1.ConditionTrue,
		},
		"batch handlers": {
			batch, orders, metav1.ConditionFalse, v1alpha1.ReasonUnprotectedTransports,
			"from mail can be handled twice", metav1.ConditionTrue,
		},
		"batch handlers and no record": {
			batch, map[string]time.Time{}, metav1.ConditionFalse, v1alpha1.ReasonUnprotectedTransports,
			"No record of orders was", metav1.ConditionTrue,
		},
	} {
		t.Run(name, func(t *testing.T) {
			coverage := coverageComplete(declared(t, test.spec), coverageEvidence{LastRecords: test.last})
			mustBe(t, coverage, test.status, test.reason, test.says)
			summary := Summarize([]metav1.Condition{coverage})
			must.Equal(t, summary[0].Status, test.ready, "Ready")
			must.Equal(t, len(summary), 1, "not Stalled")
		})
	}
}

// Updating the status for every message would overload the API server.
func TestLastRecords_UpdateHourly(t *testing.T) {
	statuses := []v1alpha1.TransportStatus{{Name: "orders"}, {Name: "mail"}, {Name: "reports"}}
	at := func(minutes time.Duration) time.Time { return noon.Add(minutes * time.Minute) }
	step := func(orders, mail time.Time) []time.Time {
		saveLastRecords(statuses, map[string]time.Time{"orders": orders, "mail": mail})
		must.Equal(t, statuses[2].LastRecord == nil, true, "reports has no record")
		return []time.Time{statuses[0].LastRecord.Time, statuses[1].LastRecord.Time}
	}
	must.EqualList(t, step(at(0), at(10)), []time.Time{at(0), at(10)}, "at first")
	must.EqualList(t, step(at(59), at(59)), []time.Time{at(0), at(10)}, "within the hour")
	must.EqualList(t, step(at(60), at(59)), []time.Time{at(60), at(59)}, "after an hour, both at once")
}

func TestCoverage_FindsTransportsWithoutWindow(t *testing.T) {
	const retention = 168 * time.Hour
	now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) []v1alpha1.UncoveredTransport {
		return []v1alpha1.UncoveredTransport{{Name: "audit", LastSeen: metav1.NewTime(now.Add(-d))}}
	}
	spec := declared(t, "transports: [{name: orders, type: amqp}, {name: failed, type: doctrine, inbox: false}]")
	for name, test := range map[string]struct {
		before []v1alpha1.UncoveredTransport
		found  TransportSample
		want   string
	}{
		"nothing was found":         {nil, TransportSample{}, ""},
		"undeclared":                {nil, TransportSample{Others: []string{"audit"}}, "audit 0s"},
		"declared without an inbox": {nil, TransportSample{Others: []string{"failed"}}, "failed 0s"},
		"covered or reserved": {
			nil,
			TransportSample{Others: []string{"orders", "messaginginbox.drill", "messaginginbox.lease"}},
			"",
		},
		"missed by this sample": {
			ago(170 * time.Hour), TransportSample{Others: []string{"zoo"}}, "audit 170h0m0s, zoo 0s",
		},
		"last record expired": {ago(193 * time.Hour), TransportSample{}, ""},
		"records deleted":     {ago(time.Hour), TransportSample{All: true}, ""},
		"seen again": {
			ago(23 * time.Hour), TransportSample{Others: []string{"audit"}}, "audit 23h0m0s",
		},
		"seen again a day later": {
			ago(24 * time.Hour), TransportSample{Others: []string{"audit"}}, "audit 0s",
		},
		"more than the limit": {
			ago(time.Hour), TransportSample{Others: strings.Split("a b c d e f g h i j k l", " ")},
			"a 0s, audit 1h0m0s, b 0s, c 0s, d 0s, e 0s, f 0s, g 0s, h 0s, i 0s",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var uncovered []string
			for _, transport := range uncoveredTransports(test.before, test.found, Load(&v1alpha1.MessagingInbox{Spec: *spec}).KnownTransports(),
				retention, now) {
				uncovered = append(uncovered, fmt.Sprintf("%s %s", transport.Name, now.Sub(transport.LastSeen.Time)))
			}
			must.Equal(t, strings.Join(uncovered, ", "), test.want)
		})
	}
}

func TestCoverage_NamesUndeclaredTransports(t *testing.T) {
	const transports = "transports: [{name: orders, type: amqp}, {name: failed, type: doctrine, inbox: false}"
	forgotten := []v1alpha1.UncoveredTransport{{Name: "audit\n"}, {Name: "failed"}, {Name: "orders"}}
	mustBe(t, coverageOf(declared(t, transports+"]"), forgotten), metav1.ConditionFalse, v1alpha1.ReasonUncoveredRecords,
		`Records of "audit\n" are never pruned. If a transport is in use, declare it`, "ends after 7 days", "or renewed",
		`Records of "failed" are never pruned, because inbox is false.`)
	mustBe(t, coverageOf(declared(t, transports+"]"), forgotten[2:]), metav1.ConditionFalse, v1alpha1.ReasonUnprotectedTransports)
	mustBe(t, coverageOf(declared(t, "transports: [{name: orders, type: amqp}]"), forgotten[2:]), metav1.ConditionTrue,
		v1alpha1.ReasonSucceeded)
}

func TestUpdateUndeclared_KeepsFirstTimeUntilTransportIsDeclared(t *testing.T) {
	w := newWorld(t, ordinary)
	recordsOf("failed")(w)
	must.Equal(t, w.State.UndeclaredSince.IsZero(), true, "for a transport with inbox: false")

	recordsOf("failed", "mail")(w)
	must.Equal(t, w.advance(25*time.Hour).State.UndeclaredSince, start)

	w.facts.Records.Transports = nil
	must.Equal(t, w.advance(time.Hour).State.UndeclaredSince, start, "while the names cannot be read")

	w.change("transports: [{name: orders, type: amqp}, {name: failed, type: amqp}, {name: mail, type: amqp}]")
	must.Equal(t, w.State.UndeclaredSince.IsZero(), true, "after the transport was declared")
}

func TestCoverage_ReportsUndeclaredTransportOnlyWhileRecent(t *testing.T) {
	const week = 7 * 24 * time.Hour
	w := newWorld(t, ordinary)
	newest := map[string]time.Time{"mail": start}
	w.facts.Records.Transports = &TransportSample{All: true, Others: []string{"mail"}, NewestOfOthers: newest}
	mustReport := func(want bool, when string) {
		t.Helper()
		coverage := meta.FindStatusCondition(w.Status.Conditions, v1alpha1.ConditionCoverageComplete)
		must.Equal(t, coverage.Reason == v1alpha1.ReasonUncoveredRecords, want, "the condition", when)
		must.Equal(t, !w.State.UndeclaredSince.IsZero(), want, "the alert", when)
		must.Equal(t, len(w.Status.Table.UncoveredTransports), 1, "listed transports", when)
	}
	w.advance(week - time.Second)
	mustReport(true, "within a week")
	w.advance(time.Second)
	mustReport(false, "after a week")

	newest["mail"] = start.Add(week)
	w.step()
	mustReport(true, "after another record")
	w.advance(week)
	mustReport(false, "after another week")

	clear(newest)
	w.step()
	mustReport(true, "if the age is unknown")
}

func TestCoverage_RecentTransportDisplacesIdleOne(t *testing.T) {
	found := TransportSample{All: true, Others: strings.Fields("a b c d e f g h i j"), NewestOfOthers: map[string]time.Time{}}
	for _, name := range found.Others {
		found.NewestOfOthers[name] = start.AddDate(0, 0, -30)
	}
	w := newWorld(t, ordinary)
	w.facts.Records.Transports = &found
	w.step()

	found.Others = append(found.Others, "mail")
	found.NewestOfOthers["mail"] = start
	var names []string
	for _, transport := range w.step().Status.Table.UncoveredTransports {
		names = append(names, transport.Name)
	}
	must.Equal(t, strings.Join(names, " "), "a b c d e f g h i mail")
}

func TestNothingRecorded_EndsWithFirstRecord(t *testing.T) {
	w := newWorld(t, ordinary).step()
	must.Equal(t, NothingRecorded(&w.Status), false, "before the first sample")

	recordsOf()(w)
	must.Equal(t, NothingRecorded(&w.Status), true, "in an empty table")
	must.Equal(t, NothingRecorded(&w.sample(true).Status), false, "with a record")

	w.Status.Table.OldestRecord = nil
	must.Equal(t, NothingRecorded(&w.Status), false, "after the record has expired")
}
