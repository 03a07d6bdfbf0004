//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// The condition explains why a pod does not start, and recovers once the cause is fixed.
func TestJob_ReportsPodThatCannotStart(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		prepare func(*testing.T, team)
		spec    string
		want    []string
		fix     func(*testing.T, team)
	}{
		"pod quota": {
			prepare: func(t *testing.T, app team) {
				kubectl(t, "-n", app.namespace, "create", "quota", "none", "--hard=pods=0")
			},
			spec: safe + everyMinute,
			want: []string{"has no pod", "kubectl -n ", "describe job orders-prune-", "ResourceQuota"},
			fix:  func(t *testing.T, app team) { kubectl(t, "-n", app.namespace, "delete", "quota", "none") },
		},
		"missing ServiceAccount": {
			spec: safe + "pruning: {schedule: '* * * * *'}\njob: {serviceAccountName: absent}",
			want: []string{"has no pod", "ServiceAccount"},
			fix:  func(t *testing.T, app team) { kubectl(t, "-n", app.namespace, "create", "serviceaccount", "absent") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app := newTeam(t)
			if test.prepare != nil {
				test.prepare(t, app)
			}
			app.apply(t, test.spec)
			stuck := app.awaitCondition(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunNotStarted)
			got := meta.FindStatusCondition(stuck.Status.Conditions, v1alpha1.ConditionPruningHealthy)
			must.Contain(t, got.Message, test.want...)
			// The manager checks a Job after 30 seconds, but a busy node may report the cause later.
			app.mustReportWithin(t, got.LastTransitionTime.Time, 5*time.Minute)
			test.fix(t, app)
			app.awaitCondition(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
		})
	}
}

// mustReportWithin bounds the time from the Job's creation to the condition's transition.
func (app team) mustReportWithin(t *testing.T, reported time.Time, limit time.Duration) {
	t.Helper()
	created := must.Get(time.Parse(time.RFC3339, kubectl(t, "-n", app.namespace, "get", "jobs", "-l", "messaginginbox.dev/purpose=prune",
		"-o", "jsonpath={.items[0].metadata.creationTimestamp}"))).Or(t)
	if took := reported.Sub(created); took > limit {
		t.Errorf("the condition was set %s after the Job was created", took)
	}
}

func TestPrune_CreatesNoJobWithInvalidSecret(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	kubectl(t, "-n", app.namespace, "create", "secret", "generic", "pruner", "--from-literal=another=x")
	app.apply(t, safe+everyMinute+"database: {secretRef: {name: database}, pruningSecretRef: {name: pruner}}")
	reported := app.awaitCondition(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonInvalidSecret)
	got := meta.FindStatusCondition(reported.Status.Conditions, v1alpha1.ConditionPruningHealthy).Message
	if !strings.Contains(got, `Secret pruner: none of the keys`) {
		t.Errorf("PruningHealthy = %q", got)
	}
	if jobs := kubectl(t, "-n", app.namespace, "get", "jobs", "-o", "name"); jobs != "" {
		t.Errorf("there are Jobs: %s", jobs)
	}
}
