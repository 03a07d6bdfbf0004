package policy

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

var noon = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

func of[T any](value T) *T { return &value }

// seen returns a successful probe result taken at noon.
func seen(transport string, observation queuestate.Observation) queuestate.Result {
	return queuestate.Result{Transport: transport, Seen: &observation, At: noon}
}

// withSettings returns a spec with one transport, which has the given redelivery settings.
func withSettings(t *testing.T, transportType, settings string) *v1alpha1.MessagingInboxSpec {
	t.Helper()
	return declared(t, "transports: [{name: a, type: "+transportType+", redelivery: {"+settings+"}}]")
}

func TestObservation_UsesLargerValue(t *testing.T) {
	timeout := new(4 * time.Hour) // longer than the default maxWorkerHang
	for name, test := range map[string]struct {
		kind, declared string
		broker         queuestate.Settings
		dsn            queuestate.Declared
		// sameAs is a declaration that gives the expected window.
		sameAs, says string
	}{
		"undeclared consumer timeout": {
			kind: "amqp", broker: queuestate.Settings{ConsumerTimeout: timeout}, sameAs: "consumerTimeout: 4h",
		},
		"shorter consumer timeout": {
			kind: "amqp", declared: "consumerTimeout: 5h", broker: queuestate.Settings{ConsumerTimeout: timeout},
			sameAs: "consumerTimeout: 5h",
		},
		"more pending entries": {
			kind: "redis", broker: queuestate.Settings{PendingEntries: new(int64(500))},
			sameAs: "maxPending: 500", says: "a has a maxPending of 500, not 100",
		},
		"fewer pending entries": {kind: "redis", broker: queuestate.Settings{PendingEntries: new(int64(7))}},
		"longer consumer timeout": {
			kind: "amqp", declared: "consumerTimeout: 3h", broker: queuestate.Settings{ConsumerTimeout: new(4 * time.Hour)},
			sameAs: "consumerTimeout: 4h", says: "consumerTimeout of 4h, not 3h",
		},
		"redeliver_timeout of the DSN": {
			kind: "doctrine", declared: "redeliverTimeout: 10m", dsn: queuestate.Declared{redelivery.RedeliverTimeout: 2 * time.Hour},
			sameAs: "redeliverTimeout: 2h", says: "redeliverTimeout of 2h, not 10m",
		},
		"sufficient declared window": {
			kind: "amqp", declared: "window: 30h", broker: queuestate.Settings{ConsumerTimeout: timeout}, sameAs: "window: 30h",
		},
		"declared window overrides defaults": {
			kind: "redis", declared: "window: 1m", broker: queuestate.Settings{PendingEntries: new(int64(7))}, sameAs: "window: 1m",
		},
		"DSN without heartbeat": {
			kind: "amqp", declared: "heartbeat: 10s", dsn: queuestate.Declared{redelivery.Heartbeat: 0}, says: "heartbeat of 0s",
		},
	} {
		t.Run(name, func(t *testing.T) {
			result := seen("a", queuestate.Observation{Settings: test.broker})
			result.Declared = test.dsn
			requirement, overrides := ObservedRequirement(withSettings(t, test.kind, test.declared),
				mergeProbes([]queuestate.Result{result}, nil, nil, noon))
			must.Equal(t, requirement.Required, Requirement(withSettings(t, test.kind, test.sameAs)).Required)
			if text := strings.Join(overrides, "; "); !strings.Contains(text, test.says) || (test.says == "") != (text == "") {
				t.Errorf("overrides %q, want %q", text, test.says)
			}
		})
	}
}

func TestObservation_RaisesShortDeclaredWindow(t *testing.T) {
	result := seen("a", queuestate.Observation{Settings: queuestate.Settings{ConsumerTimeout: new(4 * time.Hour)}})
	requirement, overrides := ObservedRequirement(withSettings(t, "amqp", "window: 1h"), mergeProbes([]queuestate.Result{result}, nil, nil, noon))
	computed := withSettings(t, "amqp", "consumerTimeout: 4h")
	computed.Redelivery.MaxDowntime = &v1alpha1.Duration{}
	must.Equal(t, requirement.Required, Requirement(computed).Required)
	must.Contain(t, strings.Join(overrides, "; "), "a has a window of", "not 1h")
}

// RabbitMQ policies are not visible in the application's configuration, so manifests easily miss
// them.
func TestObservation_DeadLettersRequireReplayWindow(t *testing.T) {
	keeps := []queuestate.Result{seen("a", queuestate.Observation{Settings: queuestate.Settings{KeepsHandled: true}})}
	down := []queuestate.Result{{Transport: "a", Failure: &queuescan.Failure{}, At: noon}}
	evaluate := func(options string, results []queuestate.Result,
		earlier map[string]*ObservedSettings) (metav1.Condition, map[string]*ObservedSettings) {
		spec := declared(t, "transports: [{name: a, type: amqp, redelivery: {"+options+"}}]")
		observations := mergeProbes(results, nil, earlier, noon)
		return retentionOf(observed(spec, observations), observations, noon), observations.Settings
	}
	const asks = "Declare spec.transports[a].redelivery.replayWindow. The broker keeps messages that may have been handled"
	silent, settings := evaluate("", keeps, nil)
	mustBe(t, silent, metav1.ConditionFalse, v1alpha1.ReasonUnbounded, asks)
	unreachable, _ := evaluate("", down, settings)
	mustBe(t, unreachable, metav1.ConditionFalse, v1alpha1.ReasonUnbounded, asks)
	never, _ := evaluate("replayWindow: 0s", keeps, nil)
	mustBe(t, never, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	monthly, _ := evaluate("replayWindow: 720h", keeps, nil)
	mustBe(t, monthly, metav1.ConditionFalse, v1alpha1.ReasonTooShort)
}

// The DSN's options apply even if a firewall blocks the broker.
func TestObservation_UsesDSNOfUnreachableBroker(t *testing.T) {
	for name, test := range map[string]struct {
		kind, declared string
		dsn            queuestate.Declared
		last           *ObservedSettings
		sameAs         string
	}{
		"redeliver_timeout": {
			"doctrine", "", queuestate.Declared{redelivery.RedeliverTimeout: 10 * time.Hour}, nil,
			"redeliverTimeout: 10h",
		},
		"no heartbeat, other than declared": {
			"amqp", "heartbeat: 10s", queuestate.Declared{redelivery.Heartbeat: 0}, nil,
			"heartbeat: 0s",
		},
		"a longer timeout than was seen": {
			"redis", "", queuestate.Declared{redelivery.RedeliverTimeout: 10 * time.Hour},
			&ObservedSettings{RedeliverTimeout: &metav1.Duration{Duration: time.Hour}}, "redeliverTimeout: 10h",
		},
	} {
		t.Run(name, func(t *testing.T) {
			down := queuestate.Result{
				Transport: "a", Declared: test.dsn, Failure: &queuescan.Failure{Reason: queuescan.ReasonUnreachable}, At: noon,
			}
			requirement, _ := ObservedRequirement(withSettings(t, test.kind, test.declared),
				mergeProbes([]queuestate.Result{down}, nil, map[string]*ObservedSettings{"a": test.last}, noon))
			must.Equal(t, requirement.Required, Requirement(withSettings(t, test.kind, test.sameAs)).Required)
		})
	}
	down := []queuestate.Result{{Transport: "a", Settings: queuestate.Settings{KeepsHandled: true}, Failure: &queuescan.Failure{}, At: noon}}
	if settings := mergeProbes(down, nil, nil, noon).Settings["a"]; settings == nil || !settings.KeepsHandled {
		t.Errorf("messages that the broker keeps are forgotten: %+v", settings)
	}
}

func TestObservation_PersistsWhileBrokerIsUnreachable(t *testing.T) {
	spec := declared(t,
		"transports: [{name: a, type: amqp, redelivery: {consumerTimeout: 30s}, queue: {secretRef: {name: amqp}}}]")
	earlier := map[string]*ObservedSettings{
		"a": {ConsumerTimeout: &metav1.Duration{Duration: 4 * time.Hour}},
	}
	down := queuestate.Result{Transport: "a", Failure: &queuescan.Failure{Reason: queuescan.ReasonUnreachable, Message: "down"}, At: noon}
	observations := mergeProbes([]queuestate.Result{down}, nil, earlier, noon)
	if requirement, _ := ObservedRequirement(spec, observations); requirement.Windows[0].Terms[1].Origin != redelivery.OriginObserved {
		t.Errorf("terms %+v", requirement.Windows[0].Terms)
	}
	if found := mergeProbes(nil, nil, earlier, noon); len(found.Settings) != 0 {
		t.Errorf("a transport that is no longer observed still counts: %+v", found.Settings)
	}
}

func TestObservation_MarksResultOfEarlierProbe(t *testing.T) {
	spec := declared(t, "transports: [{name: a, type: redis}]")
	result := seen("a", queuestate.Observation{Pending: 1, Oldest: of(noon.Add(-100 * time.Hour))})
	for _, result.Failure = range []*queuescan.Failure{nil, {}} {
		observations := mergeProbes([]queuestate.Result{result}, nil, nil, noon)
		text := observed(spec, observations).backlog(observations).Message
		must.Equal(t, strings.Contains(text, "as of an earlier probe"), result.Failure != nil, text)
	}
}

func TestObservation_BacklogRaisesWindow(t *testing.T) {
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		transport string
		wait      time.Duration
		want      time.Duration // expected downtime or window
		origin    redelivery.Origin
		says      string
	}{
		"just as long": {
			"{name: a, type: doctrine, scan: false}", day, day, redelivery.OriginDefault, "",
		},
		"a second longer": {
			"{name: a, type: doctrine, scan: false}", day + time.Second, 25 * time.Hour, redelivery.OriginObserved,
			"transport a, has waited since 2026-06-30T11:59:59Z",
		},
		"a week, by whole hours": {
			"{name: a, type: redis}", 7*day + time.Minute, 7*day + time.Hour, redelivery.OriginObserved,
			"longer than the maxDowntime of 24h",
		},
		"longer than the whole window": {
			"{name: a, type: redis, redelivery: {window: 48h}}", 50 * time.Hour, 50 * time.Hour,
			redelivery.OriginObserved, "longer than the window of 48h",
		},
		"in RabbitMQ, where an age includes a message's own delays": {
			"{name: a, type: amqp}", 3 * day, day, redelivery.OriginDefault, "",
		},
		"in an outbox": {
			"{name: b, type: beanstalkd, outbox: a}, {name: a, type: doctrine, scan: false, inbox: false}",
			day + time.Second, 25 * time.Hour, redelivery.OriginObserved,
			"transport a, has waited since 2026-06-30T11:59:59Z",
		},
		"in a failure transport, where it may stay": {
			"{name: b, type: beanstalkd, failureTransport: a}, {name: a, type: doctrine, scan: false, inbox: false, " +
				"redelivery: {maxAge: 72h}}",
			2 * day, day, redelivery.OriginDefault, "",
		},
		"in a transport that nothing protects": {
			"{name: a, type: doctrine, scan: false, inbox: false}", 3 * day, day, redelivery.OriginDefault, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec := declared(t, "transports: ["+test.transport+"]")
			waits := []queuestate.Result{seen("a", queuestate.Observation{Pending: 1, Oldest: of(noon.Add(-test.wait))})}
			var earlier []v1alpha1.TransportStatus
			// If a later probe cannot read the age or fails, the wait is restored from the status.
			blind, down := seen("a", queuestate.Observation{Pending: 1, AgeUnknown: true}),
				queuestate.Result{Transport: "a", Failure: &queuescan.Failure{}, At: noon}
			for _, results := range [][]queuestate.Result{waits, {blind}, {down}, {{Transport: "a"}}} {
				observations := mergeProbes(results, earlier, nil, noon)
				requirement := require(spec, backloggedTransports(spec, observations))
				terms := requirement.Windows[0].Terms
				if last := terms[len(terms)-1]; last.Value != test.want || last.Origin != test.origin {
					t.Errorf("%s = %s (%s), want %s (%s)", last.Name, last.Value, last.Origin, test.want, test.origin)
				}
				warning := cmp.Or(observed(spec, observations).backlog(observations), &v1alpha1.Warning{})
				if text := warning.Message; !strings.Contains(text, test.says) || (test.says == "") != (text == "") {
					t.Errorf("warning %q, want %q", text, test.says)
				}
				earlier = transportStatuses(requirement)
				addObservations(earlier, observations)
			}
			emptied := mergeProbes([]queuestate.Result{seen("a", queuestate.Observation{})}, earlier, nil, noon)
			must.Equal(t, observed(spec, emptied).backlog(emptied), nil, "an empty transport")
		})
	}
}

// A client must be able to recompute the operator's windows from the resource alone.
func TestObservation_StatusReproducesWindows(t *testing.T) {
	spec := declared(t, "transports: [{name: a, type: amqp, queue: {secretRef: {name: s, key: k}}}, {name: b, type: amqp}]")
	observations := mergeProbes(
		[]queuestate.Result{
			seen("a",
				queuestate.Observation{
					Settings: queuestate.Settings{ConsumerTimeout: of(4 * time.Hour)},
					Oldest:   of(noon.Add(-30 * time.Hour)),
				}),
		},
		nil, nil, noon)
	requirement, _ := ObservedRequirement(spec, observations)
	inbox := Load(&v1alpha1.MessagingInbox{Spec: *spec})
	inbox.setTransports(requirement, observations)
	// Left over from an earlier spec.
	inbox.State.Brokers[inbox.Status.Transports[1].Name] = &ObservedSettings{ConsumerTimeout: &metav1.Duration{Duration: 9 * time.Hour}}

	again, _ := ObservedRequirement(spec, LastSeen(inbox, noon))
	for i, window := range again.Windows {
		if window.Duration != requirement.Windows[i].Duration || !slices.Equal(window.Terms, requirement.Windows[i].Terms) {
			t.Errorf("%s: got %+v, want %+v", window.Transport, window, requirement.Windows[i])
		}
	}
	if term := again.Windows[0].Terms[1]; term.Origin != redelivery.OriginObserved {
		t.Errorf("the time-out is %+v", term)
	}
}

func TestMaxAge_WarnsWhenExceeded(t *testing.T) {
	const transports = `retention: {period: 1000h, applicationPeriod: 1000h}
  transports:
  - {name: a, type: amqp, failureTransport: failed}
  - {name: failed, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 336h}}
  - {name: unused, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 1h}}`
	spec := declared(t, transports)
	evaluate := func(transport string, age time.Duration) metav1.Condition {
		observations := mergeProbes([]queuestate.Result{seen(transport, queuestate.Observation{Pending: 1, Oldest: of(noon.Add(-age))})}, nil, nil, noon)
		return RecordsProtected(observed(spec, observations).warnings(warningEvidence{Observations: observations}))
	}
	if condition := evaluate("failed", 336*time.Hour); condition.Status != metav1.ConditionTrue {
		t.Errorf("a message of just that age: %s (%s)", condition.Status, condition.Message)
	}
	mustBe(t, evaluate("failed", 336*time.Hour+time.Second), metav1.ConditionFalse, v1alpha1.ReasonMaxAgeExceeded,
		"spec.transports[failed].redelivery.maxAge is 336h", "since 2026-06-17T11:59:59Z")
	spec = declared(t, strings.Replace(transports, "maxAge: 336h", "window: 340h", 1))
	mustBe(t, evaluate("failed", 340*time.Hour+time.Second), metav1.ConditionFalse, v1alpha1.ReasonMaxAgeExceeded,
		"redelivery.window is 340h")
	if condition := evaluate("unused", 100*time.Hour); condition.Status != metav1.ConditionTrue {
		t.Errorf("unused failure transport: %s (%s)", condition.Status, condition.Message)
	}
}

// Only a probe that reports message ages clears an earlier finding.
func TestObservation_ContradictionPersistsUntilRefuted(t *testing.T) {
	spec := declared(t, `retention: {period: 1000h, applicationPeriod: 1000h}
  transports:
  - {name: a, type: amqp, failureTransport: failed}
  - {name: failed, type: amqp, inbox: false, redelivery: {maxAge: 336h}, queue: {secretRef: {name: failed}}}`)
	var statuses []v1alpha1.TransportStatus
	const unconfirmed = "(as of an earlier probe)"
	for _, step := range []struct {
		reports string
		result  queuestate.Result
		want    metav1.ConditionStatus
	}{
		{
			"an old message", seen("failed", queuestate.Observation{Pending: 1, Oldest: of(noon.Add(-400 * time.Hour))}),
			metav1.ConditionFalse,
		},
		{"no age", seen("failed", queuestate.Observation{Pending: 1, AgeUnknown: true}), metav1.ConditionFalse},
		{
			"nothing, since the broker is down", queuestate.Result{Transport: "failed", Failure: &queuescan.Failure{}, At: noon},
			metav1.ConditionFalse,
		},
		{"nothing yet, since the operator restarted", queuestate.Result{Transport: "failed"}, metav1.ConditionFalse},
		{"a young message", seen("failed", queuestate.Observation{Pending: 1, Oldest: of(noon.Add(-time.Hour))}), metav1.ConditionTrue},
	} {
		observations := mergeProbes([]queuestate.Result{step.result}, statuses, nil, noon)
		r := observed(spec, observations)
		found := RecordsProtected(r.warnings(warningEvidence{Observations: observations}))
		if found.Status != step.want {
			t.Errorf("probe that reports %s: %s (%s)", step.reports, found.Status, found.Message)
		}
		inconclusive := step.result.Seen != nil && step.result.Seen.AgeUnknown || step.result.Failure != nil
		must.Equal(t, strings.Contains(found.Message, "has waited since 2026-06-14T20:00:00Z "+unconfirmed), inconclusive, found.Message)
		statuses = r.Status.Transports
	}
}

// A window raised by a broker setting must not be mistaken for an observed wait.
func TestObservation_RaisedWindowPersistsWithoutProbe(t *testing.T) {
	spec := declared(t, "transports: [{name: a, type: amqp, redelivery: {window: 1h}, queue: {secretRef: {name: s}}}]")
	observations := mergeProbes(
		[]queuestate.Result{seen("a", queuestate.Observation{Settings: queuestate.Settings{ConsumerTimeout: of(3*time.Hour + time.Second)}})},
		nil, nil, noon)
	first, why := ObservedRequirement(spec, observations)
	statuses := transportStatuses(first)
	addObservations(statuses, observations)
	again, whyAgain := ObservedRequirement(spec, mergeProbes([]queuestate.Result{{Transport: "a"}}, statuses, observations.Settings, noon))
	if again.Windows[0].Duration != first.Windows[0].Duration || !slices.Equal(why, whyAgain) {
		t.Errorf("%s, %q became %s, %q", first.Windows[0].Duration, why, again.Windows[0].Duration, whyAgain)
	}
}

func TestTransportsObserved_ReportsProbeResults(t *testing.T) {
	const probed = "transports: [{name: a, type: redis, queue: {secretRef: {name: redis}}}, {name: b, type: " +
		"amqp, queue: {secretRef: {name: rabbit}}}]"
	failure := queuestate.Result{Transport: "b", Failure: &queuescan.Failure{Reason: queuescan.ReasonNoAnswer, Message: "timed out"}}
	for name, test := range map[string]struct {
		spec    string
		results []queuestate.Result
		status  metav1.ConditionStatus
		reason  string
		says    string
	}{
		"nothing declared": {
			"transports: [{name: a, type: redis}]", nil, "", "",
			"",
		},
		"not yet": {
			probed, []queuestate.Result{seen("a", queuestate.Observation{}), {Transport: "b"}}, metav1.ConditionUnknown,
			v1alpha1.ReasonPending, `: "b".`,
		},
		"all seen": {
			probed, []queuestate.Result{seen("a", queuestate.Observation{}), seen("b", queuestate.Observation{})},
			metav1.ConditionTrue, v1alpha1.ReasonSucceeded, `Probing succeeded for "a", "b".`,
		},
		"missing privilege": {
			probed,
			[]queuestate.Result{seen("a", queuestate.Observation{Gaps: []string{"grant it"}}), seen("b", queuestate.Observation{})},
			metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "a: grant it",
		},
		"a failure": {
			probed, []queuestate.Result{seen("a", queuestate.Observation{}), failure}, metav1.ConditionFalse,
			v1alpha1.ReasonProbeFailed,
			"Cannot probe transport b (NoAnswer): timed out.",
		},
		"two failures": {probed, []queuestate.Result{{Transport: "a", Failure: failure.Failure}, failure},
			metav1.ConditionFalse, v1alpha1.ReasonProbeFailed,
			"a (NoAnswer): timed out. (1 of 2 problems)"},
	} {
		t.Run(name, func(t *testing.T) {
			mustBe(t, transportsObserved(declared(t, test.spec), mergeProbes(test.results, nil, nil, noon)), test.status,
				test.reason, test.says)
		})
	}
}

func TestObservation_ComparesBacklogWithDeclaredDowntime(t *testing.T) {
	backlog := mergeProbes([]queuestate.Result{seen("a", queuestate.Observation{Pending: 1, Oldest: new(noon.Add(-48 * time.Hour))})}, nil, nil, noon)
	for downtime, raised := range map[string]bool{"1h": true, "72h": false} {
		spec := declared(t, "redelivery: {maxDowntime: "+downtime+"}\n  transports: [{name: a, type: redis}]")
		must.Equal(t, observed(spec, backlog).requiredByBacklog > 0, raised, downtime)
	}
}

func TestMergeProbes_KeepsOlderMessageIfAgeIsUnknown(t *testing.T) {
	stored := noon.Add(-5 * time.Hour)
	earlier := []v1alpha1.TransportStatus{{Name: "a", OldestMessage: &metav1.Time{Time: stored}}}
	for name, test := range map[string]struct {
		probed, want time.Time
		unconfirmed  bool
	}{
		"older message":   {stored.Add(-time.Hour), stored.Add(-time.Hour), false},
		"same message":    {stored.Add(time.Second / 2), stored.Add(time.Second / 2), false},
		"younger message": {stored.Add(time.Second), stored, true},
	} {
		result := seen("a", queuestate.Observation{Oldest: &test.probed, AgeUnknown: true})
		observations := mergeProbes([]queuestate.Result{result}, earlier, nil, noon)
		must.Equal(t, observations.Oldest["a"], test.want, name)
		must.Equal(t, observations.Unconfirmed["a"], test.unconfirmed, name)
	}
}

func TestObservedTransports_TreatsZeroAsLongestOnlyForHeartbeat(t *testing.T) {
	const minute = time.Minute
	for _, test := range []struct {
		setting        *redelivery.Definition
		kind, declared string
		observed, want time.Duration
	}{
		{redelivery.Heartbeat, "amqp", "heartbeat: 2m", 0, 0},
		{redelivery.Heartbeat, "amqp", "heartbeat: 2m", minute, 2 * minute},
		{redelivery.Heartbeat, "amqp", "heartbeat: 2m", 3 * minute, 3 * minute},
		{redelivery.Heartbeat, "amqp", "heartbeat: 0s", minute, 0},
		{redelivery.RedeliverTimeout, "doctrine", "redeliverTimeout: 2m", 0, 2 * minute},
		{redelivery.RedeliverTimeout, "doctrine", "redeliverTimeout: 0s", minute, minute},
	} {
		result := seen("a", queuestate.Observation{})
		result.Declared = queuestate.Declared{test.setting: test.observed}
		observations := mergeProbes([]queuestate.Result{result}, nil, nil, noon)
		transports, _ := observedTransports(withSettings(t, test.kind, test.declared), observations)
		must.Equal(t, test.setting.In(&transports[0]).Value, test.want, test.declared, test.observed)
	}
}
