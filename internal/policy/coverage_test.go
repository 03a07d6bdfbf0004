package policy

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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
				"The transaction can also lose their work, so route them to a transport without an inbox.",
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
			condition := coverageOf(declared(t, "transports: [{name: orders, type: amqp}, "+test.transports[1:]), nil)
			if condition.Status != test.status || !strings.Contains(condition.Message, test.says) {
				t.Errorf("CoverageComplete = %s: %s", condition.Status, condition.Message)
			}
		})
	}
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
		"name: mails, queue: {table: mails}, failureTransport: failed": false,
		"name: mails, queue: {table: mails, secretRef: {name: mails}}": false,
	} {
		condition := coverageOf(declared(t, others+"{type: doctrine, inbox: false, "+fields+"}]"), nil)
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
