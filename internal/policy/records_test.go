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

func TestUndeclaredSince_KeepsFirstTimeUntilTransportIsDeclared(t *testing.T) {
	w := newWorld(t, ordinary)
	recordsOf("failed")(w)
	must.Equal(t, HasUndeclaredRecords(w.inbox), false, "for a transport with inbox: false")

	recordsOf("failed", "mail")(w)
	must.Equal(t, UndeclaredSince(&w.Spec, w.advance(25*time.Hour).Status.Table).Time, start)

	w.facts.Records.Transports = nil
	must.Equal(t, UndeclaredSince(&w.Spec, w.advance(time.Hour).Status.Table).Time, start, "while the names cannot be read")

	w.change("transports: [{name: orders, type: amqp}, {name: failed, type: amqp}, {name: mail, type: amqp}]")
	must.Equal(t, HasUndeclaredRecords(w.inbox), false, "after the transport was declared")
}

func TestCoverage_ReportsUndeclaredTransportOnlyWhileRecent(t *testing.T) {
	w := newWorld(t, ordinary)
	newest := map[string]time.Time{"mail": start}
	w.facts.Records.Transports = &TransportSample{All: true, Others: []string{"mail"}, NewestOfOthers: newest}
	mustReport := func(want bool, when string) {
		t.Helper()
		coverage := meta.FindStatusCondition(w.Status.Conditions, v1alpha1.ConditionCoverageComplete)
		must.Equal(t, coverage.Reason == v1alpha1.ReasonUncoveredRecords, want, "the condition", when)
		must.Equal(t, HasUndeclaredRecords(w.inbox), want, "the alert", when)
		must.Equal(t, len(w.Status.Table.UncoveredTransports) == 1, want, "the list", when)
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

func TestNothingRecorded_EndsWithFirstRecord(t *testing.T) {
	w := newWorld(t, ordinary).step()
	must.Equal(t, NothingRecorded(&w.Status), false, "before the first sample")

	recordsOf()(w)
	must.Equal(t, NothingRecorded(&w.Status), true, "in an empty table")
	must.Equal(t, NothingRecorded(&w.withRecords().Status), false, "with a record")

	w.truncate().advance(2 * week)
	must.Equal(t, NothingRecorded(&w.Status), false, "after the record has expired")
}

func TestLastRecord_IsExactAndOutlastsRecord(t *testing.T) {
	w := newWorld(t, ordinary).withRecords()
	must.Equal(t, w.Status.Transports[0].LastRecord.Time, start.Add(-time.Hour))
	must.Equal(t, w.record("orders", 20*time.Second).step().Status.Transports[0].LastRecord.Time, start.Add(-20*time.Second))
	w.truncate().record("orders", day).step()
	must.Equal(t, w.Status.Transports[0].LastRecord.Time, start.Add(-20*time.Second))
	must.Equal(t, w.Status.Transports[1].LastRecord, nil, "a transport without records")
}

func TestUncoveredTransports_KeepsListedNamesWithinLimit(t *testing.T) {
	w := newWorld(t, ordinary)
	listAfter := func(names string) string {
		w.now = w.now.Add(time.Hour)
		recordsOf(strings.Fields(names)...)(w)
		var listed []string
		for _, transport := range w.Status.Table.UncoveredTransports {
			listed = append(listed, fmt.Sprint(transport.Name, w.now.Sub(transport.Since.Time).Hours()))
		}
		return strings.Join(listed, " ")
	}
	must.Equal(t, listAfter("z"), "z0")
	must.Equal(t, listAfter("a b c d e f g h i j k z"), "a0 b0 c0 d0 e0 f0 g0 h0 i0 z1")
	must.Equal(t, UndeclaredSince(&w.Spec, w.Status.Table).Time, start.Add(time.Hour), "the earliest")
	must.Equal(t, listAfter(""), "", "after the records were deleted")
}

func TestUncoveredTransports_LeavesNoPlaceToIdleOnes(t *testing.T) {
	w := newWorld(t, ordinary)
	for name := range strings.FieldsSeq("a b c d e f g h i j") {
		w.record(name, 30*day)
	}
	w.record("mail", 0).step()
	must.EqualList(t, w.Status.Table.UncoveredTransports, []v1alpha1.UncoveredTransport{{Name: "mail", Since: *hoursAgo(0)}})
}

func TestCoverageComplete_DrawsNoConclusionFromUnusableTable(t *testing.T) {
	const complete = v1alpha1.ConditionCoverageComplete
	w := newWorld(t, everyMinute).truncate().step()
	w.mustBe(complete, metav1.ConditionUnknown, v1alpha1.ReasonNoRecords)
	w.drop().mustBe(complete, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected)
	w.restore().withRecords().drop().mustBe(complete, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestNothingRecorded_IsFalseAtAnySignOfRecords(t *testing.T) {
	for name, stats := range map[string]*v1alpha1.TableStatus{
		"rows":                {Rows: 1},
		"oldest record":       {OldestRecord: hoursAgo(1)},
		"uncovered transport": {UncoveredTransports: []v1alpha1.UncoveredTransport{{Name: "mail"}}},
	} {
		must.Equal(t, NothingRecorded(&v1alpha1.MessagingInboxStatus{Table: stats}), false, name)
	}
}
