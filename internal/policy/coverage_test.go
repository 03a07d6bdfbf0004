package policy

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestCoverage_NamesUnprotectedTransports(t *testing.T) {
	for name, test := range map[string]struct {
		transports string
		status     metav1.ConditionStatus
		says       string
	}{
		"all recorded": {"[{name: a, type: amqp}]", metav1.ConditionTrue, ""},
		"batch handlers": {
			"[{name: a, type: amqp, batchHandlers: true}]", metav1.ConditionFalse,
			"from a can be handled twice, because Symfony does not record batch handlers. " +
				"On some versions, the transaction also loses their work, so keep them on a transport without an inbox.",
		},
		"batch handlers without an inbox": {
			"[{name: a, type: amqp, inbox: false, batchHandlers: true}]", metav1.ConditionFalse,
			"from a can be handled twice, because inbox is false. If that is intended, nothing needs to be done.",
		},
		"inbox off on sync that retries": {
			"[{name: a, type: sync, inbox: false, redelivery: {retryStrategy: {}}}]", metav1.ConditionFalse,
			"because inbox is false",
		},
		"inbox off": {"[{name: a, type: amqp, inbox: false}]", metav1.ConditionFalse, "because inbox is false"},
		"inbox off without a broker": {
			"[{name: covered, type: amqp}, {name: a, type: sync, inbox: false}]", metav1.ConditionTrue, "",
		},
		"inbox off behind an outbox": {
			"[{name: a, type: sync, inbox: false, outbox: o}, {name: o, type: doctrine, inbox: false}]",
			metav1.ConditionFalse, "because inbox is false",
		},
		"an outbox and a failure transport": {
			"[{name: a, type: amqp, outbox: o, failureTransport: f}, {name: o, type: doctrine, inbox: false}, {name: " +
				"f, type: doctrine, inbox: false, redelivery: {maxAge: 1h}}]",
			metav1.ConditionTrue, "",
		},
		"a second failure transport": {
			"[{name: a, type: amqp, failureTransport: f}, {name: f, type: amqp, inbox: false, failureTransport: g}, " +
				"{name: g, type: amqp, inbox: false}]",
			metav1.ConditionFalse, "from g can be handled twice",
		},
		"a second one behind an outbox": {
			"[{name: a, type: amqp, outbox: o}, {name: o, type: amqp, inbox: false, failureTransport: f}, {name: f, " +
				"type: amqp, inbox: false, failureTransport: g}, {name: g, type: amqp, inbox: false}]",
			metav1.ConditionTrue, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec := declared(t, "transports: [{name: orders, type: amqp}, "+test.transports[1:])
			spec.DiscardsFailedMessages = false
			condition := coverageOf(spec, nil)
			if condition.Status != test.status || !strings.Contains(condition.Message, test.says) {
				t.Errorf("CoverageComplete = %s: %s", condition.Status, condition.Message)
			}
		})
	}
}

func TestCoverage_AcceptsWorkTransportWithoutInbox(t *testing.T) {
	const others = "transports: [{name: orders, type: amqp, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}, "
	for fields, discardsFailedMessages := range map[string]bool{
		"name: async, failureTransport: failed":                      false,
		"name: async, failureTransport: failed, batchHandlers: true": false,
		"name: async": true,
	} {
		spec := declared(t, others+"{type: amqp, inbox: false, "+fields+"}]")
		spec.DiscardsFailedMessages = discardsFailedMessages

		seen := coverageEvidence{LastRecords: map[string]time.Time{}}
		mustBe(t, coverageComplete(spec, seen), metav1.ConditionUnknown, v1alpha1.ReasonNoRecords, "No record of orders was")

		seen.LastRecords["orders"] = noon
		mustBe(t, coverageComplete(spec, seen), metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "No inbox is declared for async.")

		seen.Uncovered = []v1alpha1.UncoveredTransport{{Name: "async"}}
		mustBe(t, coverageComplete(spec, seen), metav1.ConditionFalse, v1alpha1.ReasonUncoveredRecords)
	}
}

func TestCoverage_WarnsOfFormerFailureQueueBesideWorkTransport(t *testing.T) {
	spec := declared(t, `transports: [{name: orders, type: amqp, failureTransport: failed},
    {name: async, type: amqp, inbox: false, failureTransport: failed},
    {name: failed, type: doctrine, inbox: false}, {name: dead, type: doctrine, inbox: false}]`)
	spec.DiscardsFailedMessages = false
	mustBe(t, coverageOf(spec, nil), metav1.ConditionFalse, v1alpha1.ReasonUnprotectedTransports, "Messages from dead can")
}

func TestCoverage_AdvisesToUseUnusedFailureTransport(t *testing.T) {
	const transports = "transports: [{name: async, type: doctrine}, {name: failed, type: doctrine, inbox: false}]"
	const want = "No transport sends its failed messages to failed. " +
		"Unless you are draining it after a move, set failure_transport in the application, and failureTransport here."
	if got := coverageOf(declared(t, transports), nil).Message; got != want {
		t.Errorf("CoverageComplete: %s", got)
	}
}

func TestCoverage_AllowsForParkedCopy(t *testing.T) {
	const others = "transports: [{name: orders, type: amqp, failureTransport: failed}, " +
		"{name: failed, type: doctrine, inbox: false, queue: {table: failed}}, "
	for fields, want := range map[string]bool{
		"name: parked, queue: {table: parked}":                         true,
		"name: failed_old, queue: {table: parked}":                     true,
		"name: mails, queue: {name: mails}":                            false,
		"name: mails, queue: {table: mails}, outbox: failed":           false,
		"name: mails, queue: {table: mails, secretRef: {name: mails}}": false,
	} {
		spec := declared(t, others+"{type: doctrine, inbox: false, "+fields+"}]")
		spec.DiscardsFailedMessages = false
		condition := coverageOf(spec, nil)
		must.Equal(t, condition.Status, metav1.ConditionFalse, fields)
		must.Equal(t, strings.Contains(condition.Message, "only a copy of a queue table"), want, condition.Message)
	}
}

func TestUnusedFailureTransports_ListsOnlyIsolatedTransportsWithoutInbox(t *testing.T) {
	const orders = "{name: orders, type: amqp}, "
	for transports, want := range map[string][]string{
		orders + "{name: failed, type: doctrine, inbox: false}":                                              {"failed"},
		orders + "{name: failed, type: doctrine}":                                                            nil,
		orders + "{name: failed, type: sync, inbox: false}":                                                  nil,
		orders + "{name: reports, type: doctrine, inbox: false}":                                             nil,
		orders + "{name: failed, type: doctrine, inbox: false, scan: false, queue: {table: backup}}":         nil,
		orders + "{name: failed, type: doctrine, inbox: false, failureTransport: orders}":                    nil,
		"{name: out, type: doctrine}, {name: failed, type: amqp, inbox: false, outbox: out}":                 nil,
		"{name: orders, type: amqp, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}": nil,
	} {
		must.EqualList(t, UnusedFailureTransports(declared(t, "transports: ["+transports+"]")), want, transports)
	}
}
