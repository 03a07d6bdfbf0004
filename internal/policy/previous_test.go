package policy

import (
	"cmp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestSetRequirement_KeepsPreviousRetention(t *testing.T) {
	type hours = time.Duration
	for name, test := range map[string]struct {
		windows         []hours // 0 is unbounded
		interval        hours   // between spec changes
		required, until hours   // until counts from the first change
	}{
		"new resource":            {[]hours{50}, 0, 0, 0},
		"shorter window":          {[]hours{150, 50}, 0, 150, 150},
		"same window":             {[]hours{150, 150}, 0, 0, 0},
		"longer window":           {[]hours{50, 150}, 0, 0, 0},
		"retention was too short": {[]hours{300, 50}, 0, 300, 300},
		"was unbounded":           {[]hours{0, 50}, 0, 0, 0},
		"becomes unbounded":       {[]hours{150, 0}, 0, 150, 150},
		"unrelated second change": {[]hours{150, 50, 50}, 150, 150, 150},
		"shortened again early":   {[]hours{150, 50, 30}, 10, 150, 150},
		"shortened again late":    {[]hours{150, 50, 30}, 130, 150, 180},
		"expired":                 {[]hours{150, 50, 50}, 151, 0, 0},
		"shortened after expiry":  {[]hours{150, 50, 30}, 151, 50, 201},
	} {
		t.Run(name, func(t *testing.T) {
			r := evaluated(t, test.windows[0], 168)
			for i, window := range test.windows[1:] {
				changeSpec(t, r, window, 72, start.Add(hours(i)*test.interval*time.Hour))
			}
			previous := cmp.Or(r.State.Previous, &PreviousRetention{Until: start})
			must.Equal(t, previous.Required, test.required*time.Hour)
			must.Equal(t, previous.Until.Sub(start).Truncate(time.Minute), test.until*time.Hour)
		})
	}
}

func TestPreviousRetention_LimitsPruningUntilReleased(t *testing.T) {
	r := evaluated(t, 150, 168)
	changeSpec(t, r, 50, 72, start)
	must.Equal(t, warningsOf(r, warningEvidence{Now: start}), "PreviousRetention")
	must.Contain(t, r.Status.Warnings[0].Message, "records that last 150h", "acknowledge -n shop orders previous-20260510-180001")
	acknowledge(r, "previous-20260101-000000", nil)
	must.Equal(t, r.PruneAfter(), 150*time.Hour)
	must.Equal(t, claimOf(r).Retention, 150*time.Hour)

	acknowledge(r, "previous-20260510-180001", nil)
	must.Equal(t, r.PruneAfter(), 72*time.Hour)
}

// The operator cannot stop the application from deleting records that are still required.
func TestRetentionSafe_RefusesApplicationPeriodThatDeletesRequiredRecordsAtOnce(t *testing.T) {
	// A commit sets the window and applicationPeriod, in hours, at a time after start.
	type commit struct{ window, application, at time.Duration }
	const hour, critical = time.Hour, "PreviousRetention critical"
	created := commit{50, 168, 0}
	for name, test := range map[string]struct {
		commits []commit
		safe    bool
		warning string
	}{
		"reverted after a minute": {[]commit{created, {400, 400, hour}, {50, 168, hour + time.Minute}}, true, ""},
		"reverted twice": {
			[]commit{created, {400, 400, hour}, {50, 168, hour}, {400, 400, 300 * hour}, {50, 168, 300 * hour}}, true, "",
		},
		"raised in two steps":           {[]commit{created, {300, 300, hour}, {400, 400, hour}, {50, 168, hour}}, true, ""},
		"reverted after a day":          {[]commit{created, {400, 400, hour}, {50, 168, 25 * hour}}, true, critical},
		"still rolled out a week later": {[]commit{created, {400, 400, hour}, {50, 168, 25 * hour}, {50, 168, 300 * hour}}, true, critical},
		"reverted after the new period": {[]commit{created, {400, 400, hour}, {50, 168, 170 * hour}}, false, critical},
		"in force since creation":       {[]commit{{400, 400, 0}, {50, 168, time.Minute}}, false, critical},
		"raised from a longer window":   {[]commit{{300, 300, 0}, {400, 400, hour}, {50, 168, hour}}, false, critical},
		"lowered in a later commit":     {[]commit{{400, 400, 0}, {50, 400, hour}, {50, 168, 2 * hour}}, false, critical},
		"lowered before the window":     {[]commit{{400, 400, 0}, {400, 168, hour}, {50, 168, 2 * hour}}, false, critical},
		"restored":                      {[]commit{{400, 400, 0}, {50, 168, hour}, {50, 400, 2 * hour}}, true, ""},
		"restored and lowered again":    {[]commit{{400, 400, 0}, {50, 168, hour}, {50, 400, 2 * hour}, {50, 168, 2 * hour}}, false, critical},
		"was never longer":              {[]commit{{400, 168, 0}, {50, 168, 999 * hour}}, true, "PreviousRetention"},
		"previous retention expired":    {[]commit{{400, 400, 0}, {50, 400, hour}, {50, 168, 402 * hour}}, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := Load(&v1alpha1.MessagingInbox{})
			for _, c := range test.commits {
				spec := specWithWindow(t, c.window, 400)
				spec.Retention.ApplicationPeriod = v1alpha1.ApplicationPeriod((c.application * hour).String())
				applySpec(r, spec, start.Add(c.at))
			}
			must.Equal(t, retentionOf(r, start).Status == metav1.ConditionTrue, test.safe)
			must.Equal(t, warningsOf(r, warningEvidence{Now: start}), test.warning)
			if !test.safe {
				acknowledge(r, r.Status.Warnings[0].ID, nil)
				must.Equal(t, retentionOf(r, start).Status, metav1.ConditionTrue, "acknowledged")
			}
		})
	}
}

func TestSetRequirement_RoundsOnlyTheStatus(t *testing.T) {
	r := evaluated(t, 91, 200)
	r.Spec.Retention.MarginPercent, r.Spec.Retention.ApplicationPeriod = new(int32(10)), "168h"
	r.setRequirement(Requirement(&r.Spec), start)
	must.Equal(t, *r.State.Required, 100*time.Hour+6*time.Minute)
	must.Equal(t, r.Status.Retention.Required.Duration, 101*time.Hour)
	must.Equal(t, r.Status.Retention.ApplicationPeriod, "168h")
	changeSpec(t, r, 0, 200, start)
	must.Equal(t, r.Status.Retention.Required, nil, "unbounded")
}

func TestPreviousRetention_HasNoWarningIfNoRecordDependsOnIt(t *testing.T) {
	later := start.Add(200 * time.Hour)
	for recorded, want := range map[bool]string{false: "", true: "PreviousRetention critical"} {
		r := evaluated(t, 400, 400)
		r.Status.Transports = transportStatuses(Requirement(&r.Spec), nil)
		r.State.PrunedBefore = hoursAgo(168)
		if r.recordUnusedTransports(start); recorded {
			r.Status.Transports[0].LastRecord = wholeSeconds(later)
		}
		spec := specWithWindow(t, 50, 168)
		spec.Retention.ApplicationPeriod = "168h"
		applySpec(r, spec, later)
		must.Equal(t, warningsOf(r, warningEvidence{Now: later}), want)
		must.Equal(t, retentionOf(r, later).Status == metav1.ConditionFalse, recorded, "blocks the rollout")
		must.Equal(t, r.PruneAfter(), 400*time.Hour)
	}
}

func TestEvaluate_LeavesNoWarningAfterRaiseIsRevertedWithinTheHour(t *testing.T) {
	newsletter := strings.Replace(ordinary, "}]", "}, {name: newsletter, type: amqp, failureTransport: parked}, "+
		"{name: parked, type: amqp, inbox: false, redelivery: {maxAge: 336h}}]", 1)
	const typo = ordinary + "redelivery: {maxDowntime: 240h}\n  "
	const shortPeriod = "retention: {applicationPeriod: 365d, period: 168h}"
	for name, test := range map[string]struct{ before, raised string }{
		"new transport":                {ordinary, newsletter},
		"new transport with retention": {ordinary, newsletter + year},
		"typo":                         {ordinary, typo},
		"typo under a year":            {ordinary + shortPeriod, typo + year},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, test.before).sample(true)
			usual := w.PruneAfter()
			var raised time.Duration
			for _, inForce := range []time.Duration{20 * time.Second, time.Hour} {
				raised = redelivery.RoundUp(*w.change(test.raised).State.Required)
				w.advance(inForce).change(test.before)
				must.EqualList(t, w.warnings(), nil)
				w.mustBe(v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
			}
			must.EqualList(t, w.advance(100*time.Hour).warnings(), nil)
			must.Equal(t, w.PruneAfter(), raised)
			must.Equal(t, w.PublishLease.Retention, raised)

			w.facts.Records.QueuesEmpty = true
			must.EqualList(t, w.sample(false).warnings(), nil) // a staging reset
			must.Equal(t, w.sample(true).advance(raised-100*time.Hour).PruneAfter(), raised)
			must.Equal(t, w.advance(time.Second).PruneAfter(), usual)
		})
	}
}

func TestEvaluate_WarnsOnlyOfRetentionThatWasInForce(t *testing.T) {
	spec := func(window string) string {
		return "retention: {period: 60h, marginPercent: 0, applicationPeriod: Never}\n  " +
			"transports: [{name: orders, type: custom, redelivery: {window: " + window + "}}]"
	}
	w := newWorld(t, spec("50h")).sample(true).change(spec("150h")).advance(time.Hour + time.Second).change(spec("50h"))
	must.EqualList(t, w.warnings(), []string{v1alpha1.ReasonPreviousRetention})
	warning := w.Status.Warnings[0]
	must.Equal(t, w.advance(time.Hour).change(spec("400h")).change(spec("50h")).Status.Warnings[0].Message, warning.Message)

	w = newWorld(t, spec("150h")).sample(true).change(spec("400h")).change(spec("50h"))
	must.Contain(t, w.Status.Warnings[0].Message, "records that last 150h")
	const id = "reverted-20260521-040001"
	w.annotate(v1alpha1.AcknowledgeAnnotation, w.Status.Warnings[0].ID)
	must.Equal(t, w.PruneAfter(), 400*time.Hour)
	w.mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "400h",
		"run: kubectl inbox acknowledge", id)
	_, offered := Load(w.inbox).RevertedRetention()
	must.Equal(t, offered, id, "in the stored status")
	must.Equal(t, w.annotate(v1alpha1.AcknowledgeAnnotation, id).PruneAfter(), 60*time.Hour)
	_, offered = Load(w.inbox).RevertedRetention()
	must.Equal(t, offered, "", "once acknowledged")
}

func TestRecordedWindowExceeds_CountsOnlyLongerWindowsOfCoveredTransports(t *testing.T) {
	window := func(hours time.Duration) *metav1.Duration { return &metav1.Duration{Duration: hours * time.Hour} }
	unused := v1alpha1.TransportStatus{Name: "unused", Covered: true, Window: window(400)}
	for name, test := range map[string]struct {
		other v1alpha1.TransportStatus
		want  bool
	}{
		"longer with a record": {v1alpha1.TransportStatus{Covered: true, Window: window(51), LastRecord: hoursAgo(1)}, true},
		"longer, not sampled":  {v1alpha1.TransportStatus{Covered: true, Window: window(51)}, true},
		"as long":              {v1alpha1.TransportStatus{Covered: true, Window: window(50), LastRecord: hoursAgo(1)}, false},
		"not covered":          {v1alpha1.TransportStatus{Window: window(51), LastRecord: hoursAgo(1)}, false},
		"unbounded":            {v1alpha1.TransportStatus{Covered: true, LastRecord: hoursAgo(1)}, false},
	} {
		r := evaluated(t, 400, 400)
		r.Status.Transports = []v1alpha1.TransportStatus{unused, test.other}
		r.State.NoRecordsBefore = map[string]int64{unused.Name: start.Unix()}
		must.Equal(t, r.recordedWindowExceeds(50*time.Hour), test.want, name)
	}
}

func TestPreviousRetention_IsCriticalOnlyIfSymfonyDeletesRecordsThatItKept(t *testing.T) {
	const required = 400 * time.Hour
	for name, test := range map[string]struct {
		application v1alpha1.ApplicationPeriod
		inForceFor  time.Duration
		critical    bool
		says        string
	}{
		"lowered":                    {"168h", briefChange + time.Second, true, "Symfony deletes their records after 168h"},
		"lowered after a brief time": {"168h", briefChange, false, "Symfony deletes their records after 168h"},
		"restored":                   {"400h", briefChange + time.Second, false, "Pruning keeps records that long"},
	} {
		r := evaluated(t, 50, 72)
		r.Spec.Retention.ApplicationPeriod = test.application
		r.State.Previous = &PreviousRetention{Required: required, KeptBefore: required, InForceFor: test.inForceFor}
		warning := r.previousRetention()
		must.Equal(t, warning.Critical, test.critical, name)
		must.Contain(t, warning.Message, test.says, "kubectl inbox acknowledge")
	}
}
