package policy

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestRequirement_RecognizesCRDDefaults(t *testing.T) {
	spec := declared(t, "transports: [{name: orders, type: amqp}]")
	for _, term := range Requirement(spec).Windows[0].Terms {
		must.Equal(t, term.Origin, redelivery.OriginDefault, term.Name, "comes from")
	}
}

func TestRequirement_UsesEveryDeclaredField(t *testing.T) {
	const base = "transports: [{name: a, type: %s, redelivery: {%s}}]"
	for _, test := range []struct{ transportType, field, other string }{
		{"amqp", "window: 200h", "window: 300h"},
		{"doctrine", "redeliverTimeout: 2h", "redeliverTimeout: 3h"},
		{"doctrine", "checkDelayedInterval: 2h", "checkDelayedInterval: 3h"},
		{"redis", "claimInterval: 2m", "claimInterval: 3m"},
		{"redis", "maxPending: 200", "maxPending: 300"},
		{"redis", "maxHandlerTime: 2m", "maxHandlerTime: 3m"},
		{"amqp", "consumerTimeout: 3h", "consumerTimeout: 4h"},
		{"amqp", "heartbeat: 3h", "heartbeat: 4h"},
		{"sqs", "visibilityTimeout: 1h", "visibilityTimeout: 2h"},
		{"beanstalkd", "ttr: 1h", "ttr: 2h"},
		{"mongodb", "redeliverTimeout: 2h", "redeliverTimeout: 3h"},
		{"ampSQL", "redeliverTimeout: 2h", "redeliverTimeout: 3h"},
		{"sync", "maxHandlerTime: 2m", "retryStrategy: {}"},
		{"amqp", "replayWindow: 30h", "replayWindow: 40h"},
		{"amqp", "retryStrategy: {maxRetries: 5}", "retryStrategy: {maxRetries: 6}"},
		{"amqp", "retryStrategy: {delay: 5s}", "retryStrategy: {delay: 6s}"},
		{"amqp", "retryStrategy: {multiplier: 3}", `retryStrategy: {multiplier: "3.5"}`},
		{"amqp", `retryStrategy: {jitter: "0.2"}`, `retryStrategy: {jitter: "0.25"}`},
		{"amqp", "retryStrategy: {maxDelay: 1s}", "retryStrategy: {maxDelay: 2s}"},
		{"amqp", "retryStrategy: {service: x, maxTotal: 1h}", "retryStrategy: {service: x, maxTotal: 2h}"},
	} {
		smaller := Requirement(declared(t, fmt.Sprintf(base, test.transportType, test.field)))
		larger := Requirement(declared(t, fmt.Sprintf(base, test.transportType, test.other)))
		if smaller.Required >= larger.Required {
			t.Errorf("%s with %s needs %s, with %s %s", test.transportType, test.field, smaller.Required, test.other, larger.Required)
		}
	}
	const amqp = "transports: [{name: a, type: amqp}]"
	for _, field := range []string{"maxWorkerHang: 3h", "lostAcks: 2", "maxDowntime: 30h", "maxHandlerTime: 2m"} {
		if Requirement(declared(t, amqp+"\n  redelivery: {"+field+"}")).Required <= Requirement(declared(t, amqp)).Required {
			t.Errorf("spec.redelivery.%s does not lengthen the window", field)
		}
	}
	failed := declared(t,
		"transports: [{name: a, type: amqp, failureTransport: f}, {name: f, type: amqp, redelivery: {maxAge: 336h}}]")
	if required := Requirement(failed).Required; required < 336*time.Hour {
		t.Errorf("with a failure queue of 336h the requirement is %s", required)
	}
}

func TestRetentionSafe_NamesEveryShortPeriod(t *testing.T) {
	const application = "Raise Symfony's inbox.retention to 360000 seconds, then set spec.retention.applicationPeriod"
	for retention, advice := range map[string]string{
		"{period: 99h}":                          "Set spec.retention.period to 4d4h or more.",
		"{period: 100h, applicationPeriod: 99h}": application + " to 4d4h.",
		"{period: 99h, applicationPeriod: 99h}":  application + " and spec.retention.period to 4d4h.",
	} {
		spec := declared(t, "retention: "+retention+"\n  transports: [{name: a, type: custom, redelivery: {window: 90h30m}}]")
		condition := RetentionSafe(spec, Requirement(spec))
		mustBe(t, condition, metav1.ConditionFalse, v1alpha1.ReasonTooShort,
			"is 4d3h, but transport a requires 4d4h. "+advice)
		mustBeBrief(t, condition)
	}
}

// An undeclared applicationPeriod means Symfony's default, which is shorter than this window.
func TestRetentionSafe_DefaultsToSymfonyRetention(t *testing.T) {
	const spec = "retention: {period: 720h%s}\n  transports: [{name: a, type: custom, redelivery: {window: %s}}]"
	for name, test := range map[string]struct{ declared, window, reason, message string }{
		"a window that the default covers":   {"", "150h", v1alpha1.ReasonSucceeded, "covers the 6d21h"},
		"a longer window":                    {"", "153h", v1alpha1.ReasonTooShort, "inbox.retention"},
		"an application that keeps a year":   {", applicationPeriod: 365d", "600h", v1alpha1.ReasonSucceeded, ""},
		"the application's own, long enough": {", applicationPeriod: 169h", "153h", v1alpha1.ReasonSucceeded, ""},
		"the application's own, a bit too short": {
			", applicationPeriod: 168h", "153h", v1alpha1.ReasonTooShort,
			"inbox.retention",
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec := declared(t, fmt.Sprintf(spec, test.declared, test.window))
			condition := RetentionSafe(spec, Requirement(spec))
			must.Equal(t, condition.Reason, test.reason, "the reason")
			must.Contain(t, condition.Message, test.message)
		})
	}
}

func TestRetentionSafe_TreatsOverflowAsUnbounded(t *testing.T) {
	spec := declared(t, "retention: {period: 2562047h}\n  transports: [{name: a, type: custom, redelivery: {window: 2562000h}}]")
	mustBe(t, RetentionSafe(spec, Requirement(spec)), metav1.ConditionFalse, v1alpha1.ReasonUnbounded)
}

func TestRetentionSafe_WarnsOfShortDeclaredWindow(t *testing.T) {
	spec := declared(t, "transports: [{name: a, type: amqp, redelivery: {window: 1m}}]")
	mustBe(t, RetentionSafe(spec, Requirement(spec)), metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
		"Check the declared window of a")
}

func TestRetentionSafe_CountsRetriesBeyondDeclaredWindow(t *testing.T) {
	spec := declared(t, "transports: [{name: a, type: custom, redelivery: {window: 48h, "+
		"retryStrategy: {maxRetries: 10, delay: 24h, multiplier: 1, jitter: 0}}}]")
	mustBe(t, RetentionSafe(spec, Requirement(spec)), metav1.ConditionFalse, v1alpha1.ReasonTooShort,
		"transport a requires")
}

// Kafka's redelivery window and the time in the failure transport are independent, so they add up.
func TestRetentionSafe_AddsMaxAgeToDeclaredWindow(t *testing.T) {
	spec := declared(t, `transports:
  - {name: a, type: custom, failureTransport: f, redelivery: {window: 100h}}
  - {name: f, type: amqp, inbox: false, redelivery: {maxAge: 100h}}`)
	mustBe(t, RetentionSafe(spec, Requirement(spec)), metav1.ConditionFalse, v1alpha1.ReasonTooShort, "transport a requires")
}

// A message can pass through a chain of failure transports, including those of its outbox.
func TestRetentionSafe_CoversFailureChains(t *testing.T) {
	const transports = `retention: {period: 1000h, applicationPeriod: 365d}
  transports:
  - {name: orders, type: amqp, outbox: outbox, failureTransport: failed}
  - {name: outbox, type: amqp, inbox: false, failureTransport: outbox_failed}
  - {name: outbox_failed, type: amqp, inbox: false, redelivery: {maxAge: 300h}}
  - {name: failed, type: amqp, inbox: false, failureTransport: parked, redelivery: {maxAge: 300h}}
  - {name: parked, type: amqp, inbox: false, `
	for parked, want := range map[string]struct{ reason, message string }{
		"redelivery: {maxAge: 100h}": {v1alpha1.ReasonSucceeded, "The maxAge of outbox_failed, failed, parked is declared"},
		"redelivery: {maxAge: 400h}": {v1alpha1.ReasonTooShort, "transport orders requires"},
		"redelivery: {}":             {v1alpha1.ReasonUnbounded, "Declare spec.transports[parked].redelivery.maxAge."},
		"redelivery: {maxAge: 100h}, failureTransport: failed": {
			v1alpha1.ReasonUnbounded, "spec.transports[parked].failureTransport without the cycle failed -> parked -> failed",
		},
	} {
		spec := declared(t, transports+parked+"}")
		condition := RetentionSafe(spec, Requirement(spec))
		must.Equal(t, condition.Reason, want.reason, parked)
		must.Contain(t, condition.Message, want.message)
	}
}

// Symfony's recipe always configures a failure transport, so an omitted field does not mean that
// there is none.
func TestRetentionSafe_RequiresFailureTransportDeclaration(t *testing.T) {
	const (
		needsFailureTransport = ".failureTransport (or spec.discardsFailedMessages: true if there is none)"
		needsNoInbox          = ".inbox: false (if it only holds failed messages)"
		failed                = "{name: failed, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 24h}}"
	)
	for transports, undeclared := range map[string][]string{
		"{name: orders, type: amqp}":                                      {"spec.transports[orders]" + needsFailureTransport},
		"{name: orders, type: amqp, failureTransport: failed}, " + failed: nil,
		"{name: orders, type: amqp, outbox: o, failureTransport: failed}, {name: o, type: doctrine, scan: false, " +
			"inbox: false, failureTransport: failed}, {name: mail, type: redis}, " +
			failed: {"spec.transports[mail]" + needsFailureTransport},
		"{name: orders, type: amqp, outbox: o, failureTransport: failed}, {name: o, type: doctrine, scan: false, inbox: false}, " +
			failed: {"spec.transports[o]" + needsFailureTransport},
		// Failed messages of these transports are sent to an undeclared transport.
		"{name: orders, type: amqp, failureTransport: slow}, {name: slow, type: amqp, redelivery: {maxAge: 24h}}": {
			"spec.transports[slow]" + needsNoInbox,
		},
		"{name: reports, type: amqp, inbox: false, outbox: o}, {name: o, type: doctrine, scan: false}": {
			"spec.transports[o]" + needsFailureTransport,
		},
		"{name: orders, type: sync}, {name: reports, type: amqp, inbox: false}": nil,
	} {
		t.Run(transports, func(t *testing.T) {
			spec := declared(t, "transports: ["+transports+"]")
			must.Equal(t, len(Requirement(spec).Undeclared), 0, "undeclared with spec.discardsFailedMessages")
			spec.DiscardsFailedMessages = false
			must.EqualList(t, Requirement(spec).Undeclared, undeclared, "undeclared")
		})
	}
}

// A sync transport with retries or a failure transport can redeliver messages.
func TestRequirement_CountsSyncRetriesAndFailures(t *testing.T) {
	required := func(fields string) time.Duration {
		return Requirement(declared(t, "transports: [{name: now, type: sync, "+fields+"}, "+
			"{name: failed, type: amqp, inbox: false, redelivery: {maxAge: 200h}}]")).Required
	}
	must.Equal(t, required(""), 0)
	retrying := required("redelivery: {retryStrategy: {}}")
	forwarding := required("failureTransport: failed")
	if retrying == 0 || forwarding < 200*time.Hour {
		t.Errorf("required %s with retries and %s with a failure transport", retrying, forwarding)
	}
}

func TestRetentionSafe_NamesPeriodThatEqualsApplicationPeriod(t *testing.T) {
	spec := declared(t, ordinary+"retention: {period: 7d, applicationPeriod: 7d}")
	must.Contain(t, RetentionSafe(spec, Requirement(spec)).Message, "spec.retention.period is 7d")
}

func TestRetentionSafe_RefusesPeriodOfZero(t *testing.T) {
	spec := declared(t, ordinary)
	spec.Retention.Period = &v1alpha1.Duration{}
	mustBe(t, RetentionSafe(spec, Requirement(spec)), metav1.ConditionFalse, v1alpha1.ReasonTooShort, "expire immediately")
}
