package policy

import (
	"cmp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

// answers lists which of the three separate answers are yes.
func (w *world) answers() string {
	var yes []string
	if w.MayRenew {
		yes = append(yes, "renew")
	}
	if w.MayDelete {
		yes = append(yes, "delete")
	}
	if conditionOf(w.Decision, v1alpha1.ConditionReady).Status == metav1.ConditionTrue {
		yes = append(yes, "ready")
	}
	return strings.Join(yes, " ")
}

func unreachable(w *world) {
	w.facts.Database = DatabaseFacts{Inspected: true, Connection: &errclass.Failure{Reason: v1alpha1.ReasonUnreachable}}
}

func deleteStatus(w *world) { w.step().inbox.Status = v1alpha1.MessagingInboxStatus{} }

func withRole(role RoleFacts) func(*world) {
	role.Denied = cmp.Or(role.Denied, &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonPermissionDenied})
	return func(w *world) { w.facts.PruningRole = role }
}

func TestEvaluate_DoubtStopsOnlyWhatItMakesUnsafe(t *testing.T) {
	for name, test := range map[string]struct {
		spec    string
		edit    func(*world)
		answers string
		refusal string // the reason why nothing is deleted
	}{
		"healthy":           {"", nil, "renew delete ready", ""},
		"suspended":         {"suspend: true", nil, "ready", "Suspended"},
		"pruning suspended": {"pruning: {suspend: true}", nil, "renew ready", "Suspended"},
		"invalid schedule":  {"pruning: {schedule: '61 * * * *'}", nil, "renew", "InvalidSpec"},
		"short retention":   {"retention: {period: 1h}", nil, "renew", "TooShort"},
		"no inbox":          {"", func(w *world) { w.inbox.Spec.Transports[0].Inbox = new(false) }, "", "Blocked"},
		"unreachable":       {"", unreachable, "", "Unreachable"},
		"no database URL":   {"", func(w *world) { w.facts = Facts{Standalone: true, Cluster: &ClusterFacts{}} }, "ready", "NotInspected"},
		"missing table":     {"", func(w *world) { w.facts.Database.Schema = missingTable() }, "", "TableMissing"},
		"missing table, CLI": {"", func(w *world) {
			w.facts.Standalone, w.facts.Database.Schema = true, missingTable()
		}, "ready", "Pending"},
		"referenced table": {"", func(w *world) {
			w.facts.Database.Schema = SchemaFacts{Renewable: true, Reason: "SchemaMismatch", Violations: []string{"a foreign key"}}
		}, "renew", "SchemaMismatch"},
		"missing index": {"", func(w *world) {
			w.facts.Database.Schema.DeletionBlocker = &errclass.Failure{Class: errclass.Transient, Message: "no index"}
		}, "renew ready", "SchemaMismatch"},
		"Jobs not read":       {"", func(w *world) { w.facts.Cluster = nil }, "renew ready", ""},
		"deleted status":      {"", deleteStatus, "renew delete ready", ""},
		"lost records":        {"", func(w *world) { w.loseRecords() }, "renew delete ready", ""},
		"role without DELETE": {"", withRole(RoleFacts{MayRenew: true}), "renew ready", "PermissionDenied"},
		"role without UPDATE": {"", withRole(RoleFacts{}), "ready", "PermissionDenied"},
		"handler elsewhere": {"", func(w *world) {
			w.inbox.Spec.Database.HandlerSecretRefs = []v1alpha1.SecretKeyReference{{Name: "handler"}}
			w.facts.Handlers = []HandlerFacts{{Verdict: ConnectionVerdict{Reason: v1alpha1.ReasonDatabaseMismatch}}}
		}, "renew delete", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, ordinary+test.spec)
			if test.edit != nil {
				test.edit(w)
			}
			must.Equal(t, w.step().answers(), test.answers)
			must.Equal(t, cmp.Or(w.Refusal, &metav1.Condition{}).Reason, test.refusal)
			must.Equal(t, w.StartRun != nil, (w.MayRenew || w.MayDelete) && w.facts.Cluster != nil, "a run is due")
		})
	}
}

func TestEvaluate_PermitsNothingWithoutFacts(t *testing.T) {
	w := newWorld(t, ordinary).step()
	d := Evaluate(w.inbox, &Facts{}, start)
	must.Equal(t, d.MayRenew || d.MayDelete || d.MayMigrate || d.StartRun != nil, false)
}

func TestEvaluate_RequiresSafeRetention(t *testing.T) {
	const orders = "transports: [{name: orders, type: amqp}]\n  "
	for name, test := range map[string]struct{ spec, reason, says string }{
		"too short":            {orders + "retention: {period: 24h}", "TooShort", "Set spec.retention.period"},
		"shortened by Symfony": {orders + "retention: {period: 168h, applicationPeriod: 24h}", "TooShort", "applicationPeriod is 24h"},
		"zero":                 {orders + "retention: {period: 0s}", "TooShort", "0s"},
		"unbounded failure queue": {
			withFailureQueue("type: doctrine, scan: false"), "Unbounded", "spec.transports[failed].redelivery.maxAge",
		},
		"unbounded retry service": {
			"transports: [{name: orders, type: redis, redelivery: {retryStrategy: {service: app.retry}}}]",
			"Unbounded", "spec.transports[orders].redelivery.retryStrategy.maxTotal",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, test.spec).step()
			w.mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionFalse, test.reason, test.says)
			w.mustBe(v1alpha1.ConditionStalled, metav1.ConditionTrue, test.reason)
			w.mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonBlocked, "RetentionSafe is False")
			must.Equal(t, w.StartRun, nil)
			must.Equal(t, w.change(orders).StartRun != nil, true, "the missed tick runs after the fix")
		})
	}
}

func TestEvaluate_StopsOnlyUnsafeRun(t *testing.T) {
	active := func(edit func(*ActiveRun)) func(*world) {
		return func(w *world) { edit(w.facts.Cluster.Pruning.Active) }
	}
	for name, test := range map[string]struct {
		edit                   func(*world)
		stopsRun, stopsRenewal bool
	}{
		"no change":      {func(*world) {}, false, false},
		"unreachable":    {unreachable, false, false},
		"role unchecked": {withRole(RoleFacts{Denied: &errclass.Failure{Class: errclass.Transient}}), false, false},
		"new image":      {active(func(run *ActiveRun) { run.Outdated = true }), false, false},
		"pending pod":    {active(func(run *ActiveRun) { run.NotStarted = "no node" }), false, false},

		"new spec":                  {active(func(run *ActiveRun) { run.SpecChanged = true }), true, true},
		"new image for pending pod": {active(func(run *ActiveRun) { run.Outdated, run.NotStarted = true, "no image" }), true, true},
		"wrong database":            {withRole(RoleFacts{WrongDatabase: true}), true, true},

		"unsafe retention": {func(w *world) { w.inbox.Spec.Retention.ApplicationPeriod = v1alpha1.NewDuration(time.Hour) }, true, false},
		"deleted status":   {deleteStatus, false, false},
		"longer retention": {active(func(run *ActiveRun) { run.Retention -= time.Hour }), true, false},
	} {
		for renewOnly, want := range map[bool]bool{false: test.stopsRun, true: test.stopsRenewal} {
			w := newWorld(t, ordinary)
			w.step().startRun().RenewOnly = renewOnly
			test.edit(w)
			must.Equal(t, w.step().StopRun, want, name, renewOnly)
		}
	}
}

func TestEvaluate_MigratesOnlyAsTheSpecPermits(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*world)
		want bool
	}{
		"Apply":     {func(*world) {}, true},
		"no plan":   {func(w *world) { w.facts.Database.Schema.Plan = nil }, false},
		"suspended": {func(w *world) { w.inbox.Spec.Suspend = true }, false},
		"Verify": {func(w *world) {
			w.inbox.Spec.Migration = v1alpha1.MigrationSpec{Policy: "Verify", ApprovedPlan: "sha256:1"}
		}, false},
		"approved plan": {func(w *world) {
			w.inbox.Spec.Migration = v1alpha1.MigrationSpec{Policy: "Plan", ApprovedPlan: "sha256:1"}
		}, true},
		"another plan": {func(w *world) {
			w.inbox.Spec.Migration = v1alpha1.MigrationSpec{Policy: "Plan", ApprovedPlan: "sha256:2"}
		}, false},
		"failure": {func(w *world) { w.facts.Database.Schema.Failure = &errclass.Failure{} }, false},
	} {
		w := newWorld(t, ordinary)
		w.facts.Database.Schema = missingTable()
		test.edit(w)
		must.Equal(t, w.step().MayMigrate, test.want, name)
	}
}
