package policy

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// waiting returns observations in which each transport's oldest message has waited for the given hours.
func waiting(hours map[string]time.Duration) Observations {
	observations := Observations{Oldest: map[string]time.Time{}, Now: start}
	for name, wait := range hours {
		observations.Oldest[name] = hoursAgo(wait).Time
	}
	return observations
}

func TestBacklog_NamesLongestWaitWithoutRenewalFirst(t *testing.T) {
	// The scan of the failure queue also renews the records of the other Doctrine transports.
	spec := declared(t, "transports: [{name: renewed1, type: doctrine, failureTransport: failed}, {name: redis1, type: redis}, "+
		"{name: redis2, type: redis}, {name: renewed2, type: doctrine}, {name: failed, type: doctrine, inbox: false}]")
	for _, test := range []struct {
		waits map[string]time.Duration
		want  string
	}{
		{map[string]time.Duration{"redis1": 30, "redis2": 40}, "redis2"},
		{map[string]time.Duration{"redis1": 40, "redis2": 30}, "redis1"},
		{map[string]time.Duration{"renewed1": 30, "renewed2": 40}, "renewed2"},
		{map[string]time.Duration{"renewed1": 90, "redis1": 30}, "redis1"},
		{map[string]time.Duration{"redis1": 30, "renewed2": 90}, "redis1"},
	} {
		observations := waiting(test.waits)
		must.Equal(t, observed(spec, observations).backlog(observations).Subject, "transport "+test.want, test.waits)
	}
}

func TestBacklogRetention_IsZeroUnlessItExceedsBoundedRequirement(t *testing.T) {
	const redis = "transports: [{name: a, type: redis}"
	backlog := waiting(map[string]time.Duration{"a": 48})
	for name, test := range map[string]struct {
		spec   string
		raises bool
	}{
		"only transport":           {redis + "]", true},
		"another window is longer": {redis + ", {name: b, type: custom, redelivery: {window: 900h}}]", false},
		"unbounded window":         {redis + ", {name: b, type: custom}]", false},
	} {
		must.Equal(t, observed(declared(t, test.spec), backlog).requiredByBacklog > 0, test.raises, name)
	}
}

// probedAtNoon returns the observations four minutes after a probe found a message of the given age.
func probedAtNoon(transport string, age time.Duration, failure *queuescan.Failure) Observations {
	result := seen(transport, queuestate.Observation{Oldest: new(noon.Add(-age))})
	result.Failure = failure
	return mergeProbes([]queuestate.Result{result}, nil, nil, noon.Add(4*time.Minute))
}

func TestWait_EndsAtProbeUnlessUnconfirmed(t *testing.T) {
	must.Equal(t, probedAtNoon("a", time.Second, nil).wait("a"), time.Second, "confirmed")
	must.Equal(t, probedAtNoon("a", time.Second, &queuescan.Failure{}).wait("a"), 4*time.Minute+time.Second, "unconfirmed")
}

func TestBacklog_NeedsProbeButLastsUntilNow(t *testing.T) {
	spec := declared(t, "redelivery: {maxDowntime: 2m}\n  transports: [{name: a, type: redis}]")
	must.Equal(t, len(overdueWaits(spec, probedAtNoon("a", time.Second, nil))), 0, "backlogs of a healthy queue")
	must.Equal(t, overdueWaits(spec, probedAtNoon("a", time.Hour, nil))["a"].wait, time.Hour+4*time.Minute)
}

func TestMaxAge_CountsTimeSinceProbe(t *testing.T) {
	spec := declared(t, "retention: {period: 2000h}\n  transports: [{name: a, type: amqp, failureTransport: f}, "+
		"{name: f, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 48h}}]")
	observations := probedAtNoon("f", 48*time.Hour-time.Minute, nil)
	must.Equal(t, warningsOf(observed(spec, observations), warningEvidence{Observations: observations}), "MaxAgeExceeded critical holds")
}
