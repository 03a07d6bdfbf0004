package policy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// withoutPeriod returns a resource with the default period.
func withoutPeriod(t *testing.T, windowHours int, applicationPeriod string) *world {
	t.Helper()
	return newWorld(t, fmt.Sprintf("retention: {applicationPeriod: %s, marginPercent: 0}\n  "+
		"transports: [{name: orders, type: amqp, redelivery: {window: %dh}}]", applicationPeriod, windowHours)).step()
}

func TestPeriod_PrecedesSymfonyUnlessRecordsAreRequired(t *testing.T) {
	const hour = time.Hour
	for name, test := range map[string]struct {
		window      int
		application string
		pruneAfter  time.Duration
	}{
		"defaults":                {47, "168h", 162},
		"long applicationPeriod":  {47, "365d", 8754},
		"short applicationPeriod": {1, "8h", 6},
		"window just within 168h": {168, "168h", 168},
		"window beyond 168h":      {400, "720h", 714},
		"window within the lead":  {717, "720h", 717},
	} {
		t.Run(name, func(t *testing.T) {
			w := withoutPeriod(t, test.window, test.application)
			must.Equal(t, conditionOf(w.Decision, v1alpha1.ConditionRetentionSafe).Reason, v1alpha1.ReasonSucceeded)
			must.Equal(t, w.Status.Retention.PruneAfter.Duration, test.pruneAfter*hour)
		})
	}
}

// year declares the recommended retention of Symfony, and yearPruned adds the period that import offers.
const year, yearPruned = "retention: {applicationPeriod: 365d}", "retention: {applicationPeriod: 365d, period: 30d}"

func TestRetentionSafe_SaysHowLongDefaultPeriodKeepsRecords(t *testing.T) {
	const note = "Records are kept for 364d18h. To make the table smaller, set spec.retention.period " +
		"once every failure queue is declared and inbox lint -f runs in every deployment."
	w := newWorld(t, ordinary+year).step()
	w.mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, note)
	must.EqualList(t, w.warnings(), nil)

	for name, spec := range map[string]string{
		"Symfony's default": ordinary,
		"period is set":     ordinary + yearPruned,
		"all is required":   "transports: [{name: a, type: amqp, redelivery: {window: 400h}}]\n  retention: {applicationPeriod: 440h}",
		"unbounded window":  "transports: [{name: a, type: amqp, failureTransport: f}, {name: f, type: amqp}]\n  " + year,
	} {
		message := conditionOf(newWorld(t, spec).step().Decision, v1alpha1.ConditionRetentionSafe).Message
		must.Equal(t, strings.Contains(message, "Records are kept"), false, name, message)
	}
}

func TestRetentionSafe_SaysThatSymfonyDeletesBeforeLongerPeriod(t *testing.T) {
	const note = "Symfony deletes records after 7d on at least one transport. To keep them for the period of 30d, " +
		"raise its inbox.retention to 2592000 seconds or more, then spec.retention.applicationPeriod."
	for _, standalone := range []bool{false, true} {
		for application, isShorter := range map[string]bool{"7d": true, "30d": false, "365d": false} {
			w := newWorld(t, ordinary+"retention: {period: 30d, applicationPeriod: "+application+"}")
			w.facts.Standalone = standalone
			safe := conditionOf(w.step().Decision, v1alpha1.ConditionRetentionSafe)
			must.Equal(t, safe.Status, metav1.ConditionTrue, safe.Message)
			must.Equal(t, strings.Contains(safe.Message, "at least one transport"), isShorter, safe.Message)
			must.Equal(t, strings.HasSuffix(safe.Message, note), isShorter, safe.Message)
		}
	}
}

func TestKeep_DoesNotGrowWithDefaultPeriod(t *testing.T) {
	keep := func(maxAge, retention string) time.Duration {
		spec := withFailureQueue("type: doctrine, redelivery: {maxAge: "+maxAge+"}") + retention
		return newWorld(t, spec).step().Renewal.Rule.Keep()
	}
	for _, maxAge := range []string{"3d", "20d", "300d"} {
		must.Equal(t, keep(maxAge, year), keep(maxAge, ""), maxAge)
	}
	must.Equal(t, keep("3d", year) > 72*time.Hour, true, "a maxAge within a week counts")
	must.Equal(t, keep("300d", yearPruned), keep("300d", year))
}

func TestEvaluate_AddsAndRemovesPeriodWithoutWarningOrHold(t *testing.T) {
	transports := withFailureQueue("type: doctrine, redelivery: {maxAge: 300d}")

	w := newWorld(t, transports+year)
	rule := w.withRecords().Renewal.Rule

	w.advance(2 * time.Hour).change(transports + yearPruned)
	must.EqualList(t, w.withRecords().warnings(), nil)
	must.Equal(t, w.PruneAfter, 720*time.Hour)
	must.Equal(t, w.Renewal.Rule, rule, "another rule would restart the marks")

	w.advance(2 * time.Hour).change(transports + year)
	must.EqualList(t, w.withRecords().warnings(), nil)
	must.Equal(t, w.PruneAfter, 8754*time.Hour)
}

func TestDefaultSchedule_ToleratesOutageOverWeekend(t *testing.T) {
	const weekend = 64 * time.Hour // Friday 17:00 to Monday 9:00
	for _, workQueue := range []string{"doctrine", "amqp"} {
		spec := declared(t, strings.Replace(withFailureQueue("type: doctrine"), "doctrine", workQueue, 1))
		must.Equal(t, string(spec.Pruning.Schedule), DefaultSchedule)
		// The outage begins just before a run, and the first run after it takes until the next tick.
		tolerated := planRenewal(spec, true, nil).Rule.MaxPause - 2*time.Hour
		must.Equal(t, tolerated >= weekend, true, workQueue, tolerated)
	}
}
