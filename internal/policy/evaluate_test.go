package policy

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

const (
	// ordinary is an application with a scanned failure queue, and everyMinute one without.
	ordinary    = "transports: [{name: orders, type: doctrine, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}]\n  "
	everyMinute = "transports: [{name: orders, type: amqp}]\n  pruning: {schedule: '* * * * *'}\n  "
)

// world plays the controller: it evaluates a resource with facts that a test edits, and stores the result.
type world struct {
	*Decision // the last one
	t         testing.TB
	inbox     *v1alpha1.MessagingInbox
	facts     Facts
	now       time.Time
	// table is nil until a test adds a record. From then on, each step samples it.
	table table
}

// newWorld returns a resource that was created an hour ago, and whose table is healthy.
func newWorld(t testing.TB, spec string) *world {
	t.Helper()
	inbox := &v1alpha1.MessagingInbox{Spec: *declared(t, spec)}
	inbox.Namespace, inbox.Name, inbox.Generation = "shop", "orders", 1
	inbox.CreationTimestamp.Time = start.Add(-time.Hour)
	return &world{t: t, inbox: inbox, now: start, facts: Facts{
		Database: DatabaseFacts{Inspected: true, SchemaName: "public", Schema: SchemaFacts{Met: true, TableID: "a", Renewable: true}},
		Cluster:  &ClusterFacts{},
	}}
}

// step evaluates the resource, and stores its status.
func (w *world) step() *world {
	if w.table != nil {
		w.sample()
	}
	w.Decision = Evaluate(w.inbox, &w.facts, w.now)
	w.inbox = w.DeepCopy()
	if cluster := w.facts.Cluster; cluster != nil {
		cluster.Pruning.Ended = nil
		cluster.Pruning.LastStart = time.Time{}
		cluster.RequestedJob = ""
	}
	return w
}

func (w *world) advance(d time.Duration) *world {
	w.now = w.now.Add(d)
	return w.step()
}

// change replaces the spec.
func (w *world) change(spec string) *world {
	w.inbox.Spec = *declared(w.t, spec)
	w.inbox.Generation++
	return w.step()
}

func (w *world) annotate(key, value string) *world {
	metav1.SetMetaDataAnnotation(&w.inbox.ObjectMeta, key, value)
	return w.step()
}

// startRun makes the run that the last decision asks for active.
func (w *world) startRun() *ActiveRun {
	w.t.Helper()
	if w.StartRun == nil {
		w.t.Fatal("no run is due")
	}
	jobs := &w.facts.Cluster.Pruning
	jobs.LastStart = w.now
	jobs.Active = &ActiveRun{
		Job: "prune", Created: w.now, RenewOnly: !w.MayDelete, Retention: w.PruneAfter,
		MaxDuration: w.Spec.Pruning.MaxDuration.Duration.Duration,
	}
	return jobs.Active
}

// endRun ends the active run.
func (w *world) endRun(result v1alpha1.PruningRun) *world {
	jobs := &w.facts.Cluster.Pruning
	result.Job, result.CompletedAt.Time = jobs.Active.Job, w.now
	jobs.Active = nil
	jobs.Ended = []EndedRun{{Result: &result}}
	return w.step()
}

// scan starts and ends a run whose scan succeeds now.
func (w *world) scan(scan v1alpha1.ScanResult) *world {
	w.t.Helper()
	w.step().startRun()
	scan.StartedAt = wholeSeconds(w.now)
	return w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone, Scan: &scan})
}

func (w *world) mustBe(conditionType string, status metav1.ConditionStatus, reason string, says ...string) {
	w.t.Helper()
	mustBe(w.t, conditionOf(w.Decision, conditionType), status, reason, says...)
}

func (w *world) warnings() (reasons []string) {
	for _, warning := range w.Status.Warnings {
		reasons = append(reasons, warning.Reason)
	}
	return reasons
}

// mustWarn asserts the warnings, as in "RecordsLost critical, ForeignPurge", and parts of the first message.
func (w *world) mustWarn(want string, says ...string) {
	w.t.Helper()
	var all []string
	for _, warning := range w.Status.Warnings {
		text := warning.Reason
		if warning.Critical {
			text += " critical"
		}
		all = append(all, text)
	}
	if got := strings.Join(all, ", "); got != want {
		w.t.Fatalf("after %s, the warnings are %q, want %q: %v", w.now.Sub(start), got, want, w.Status.Warnings)
	}
	if len(says) > 0 {
		must.Contain(w.t, w.Status.Warnings[0].Message, says...)
	}
}

func (w *world) conditionTypes() (types []string) {
	for _, c := range w.Status.Conditions {
		types = append(types, c.Type)
	}
	return types
}

func TestEvaluate_ChangesNoArgumentAndRepeats(t *testing.T) {
	w := newWorld(t, ordinary)
	w.loseRecords()
	encode := func(values ...any) string { return string(must.Get(json.Marshal(values)).Or(t)) }
	w.inbox.Annotations = map[string]string{v1alpha1.AcknowledgeAnnotation: w.Status.Warnings[0].ID}
	w.facts.Cluster.Pruning.Ended = []EndedRun{{Result: &v1alpha1.PruningRun{Result: v1alpha1.RunDone, RowsDeleted: 3}}}
	before := encode(w.inbox, w.facts)

	first, second := Evaluate(w.inbox, &w.facts, w.now), Evaluate(w.inbox, &w.facts, w.now)
	must.Equal(t, encode(w.inbox, w.facts), before, "the arguments")
	must.Equal(t, encode(second), encode(first), "the second decision")
	must.Equal(t, second.Status.Pruning.RowsDeleted, 3)
	must.Equal(t, second.Spec.Database.Schema, "", "the resolved schema is not written to the spec")
	must.Equal(t, second.Status.Schema.Table, "public.messenger_inbox")
}

func TestEvaluate_RemovesConditionsThatNoLongerApply(t *testing.T) {
	w := newWorld(t, everyMinute+"businessKeys: [{table: payments, columns: [id]}]")
	w.facts.BusinessKeys = BusinessKeyFacts{Inspected: true, Findings: []KeyFinding{{Missing: "no index"}}}
	w.step().mustBe(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonBusinessKeyMissing)
	must.EqualList(t, w.change(everyMinute).conditionTypes(),
		[]string{"Ready", "RetentionSafe", "DatabaseReachable", "SchemaReady", "RecordsProtected", "PruningHealthy", "CoverageComplete"})
}

func TestEvaluate_KeepsRunsWhileClusterIsUnread(t *testing.T) {
	w := newWorld(t, everyMinute).withRecords()
	w.startRun()
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunFailed})
	w.facts.Cluster = nil
	w.step().mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed)
	must.Equal(t, w.Status.Pruning.LastStart.Time, start)
}

func missingTable() SchemaFacts {
	return SchemaFacts{
		Missing: true, Reason: v1alpha1.ReasonTableMissing, Violations: []string{"missing"}, Plan: &v1alpha1.PlanStatus{Digest: "sha256:1"},
	}
}

func TestEvaluate_ReportsRenewalThatCannotRun(t *testing.T) {
	w := newWorld(t, ordinary).step()
	w.startRun()
	scan := &v1alpha1.ScanResult{StartedAt: wholeSeconds(start), Queues: []v1alpha1.ScannedQueue{{Source: "messenger_messages"}}}
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone, Scan: scan})
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)

	w.facts.Database.Schema = SchemaFacts{Reason: v1alpha1.ReasonSchemaMismatch, Violations: []string{"no column"}}
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonBlocked, "SchemaReady is False")
	w.change(ordinary+"suspend: true").mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonSuspended)
}

func TestEvaluate_DoesNotDenyScansWhileDatabaseIsUnreachable(t *testing.T) {
	w := newWorld(t, ordinary)
	unreachable(w)
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonBlocked, "DatabaseReachable is False")
}

func TestEvaluate_KeepsStatusOfQuietResource(t *testing.T) {
	const yearly = "pruning: {schedule: '@yearly'}\n  retention: {applicationPeriod: 3650d, period: 30d}"
	for name, prepare := range map[string]func(*world){
		"healthy":              func(*world) {},
		"after a run":          func(w *world) { w.scan(v1alpha1.ScanResult{}) },
		"after a loss":         func(w *world) { w.truncate().step() },
		"after a purge":        func(w *world) { w.deleteOlder("orders", day).step() },
		"dropped table":        func(w *world) { w.drop() },
		"undeclared transport": func(w *world) { w.record("mail", time.Hour).step() },
		"unreachable":          func(w *world) { unreachable(w); w.step() },
	} {
		w := newWorld(t, ordinary+yearly).record("orders", day, time.Hour).step()
		w.now = w.now.Add(123 * time.Millisecond)
		prepare(w)
		stored := must.Get(json.Marshal(w.Status)).Or(t)
		w.inbox.Status = v1alpha1.MessagingInboxStatus{}
		must.Succeed(t, json.Unmarshal(stored, &w.inbox.Status))

		next := must.Get(json.Marshal(w.advance(5 * time.Hour).Status)).Or(t)
		must.Equal(t, string(next), string(stored), name)
	}
}

// etcd stores 1.5 MiB per object. Half is left for the spec and the metadata.
func TestEvaluate_FitsStatusOfLargestResource(t *testing.T) {
	const transports, longestName, longestID, limit = 320, 190, 256, 768 << 10
	w := newWorld(t, everyMinute)
	template := w.inbox.Spec.Transports[0]
	w.inbox.Spec.Transports = nil
	w.table = table{}
	for i := range transports {
		name := fmt.Sprintf("%03d%s", i, strings.Repeat("<", longestName-3)) // JSON needs six bytes for "<".
		template.Name = v1alpha1.TransportName(name)
		w.inbox.Spec.Transports = append(w.inbox.Spec.Transports, template)
		w.table[name] = map[string]time.Time{
			strings.Repeat("a", longestID): start.Add(-2 * day),
			strings.Repeat("b", longestID): start.Add(-time.Hour),
		}
	}
	w.step()
	for name := range w.table {
		w.deleteOlder(name, day)
	}
	w.step()

	last := w.Status.Transports[transports-1]
	must.Equal(t, len(last.Oldest.ID)+len(last.Needed.ID)+len(last.Recent.ID), 3*longestID, "the ids of the last transport")
	must.Equal(t, last.ForeignPurge.Age.Duration, 2*day)
	size := len(must.Get(json.Marshal(w.Status)).Or(t))
	must.Equal(t, size < limit, true, size)
}

func TestEvaluate_RoundsRequiredRetentionOnlyInStatus(t *testing.T) {
	w := newWorld(t, "transports: [{name: orders, type: custom, redelivery: {window: 91h}}]").step()
	must.Equal(t, *w.Required, 100*time.Hour+6*time.Minute)
	must.Equal(t, w.Status.Retention.Required.Duration, 101*time.Hour)
	must.Equal(t, w.Status.Retention.ApplicationPeriod.String(), "7d")
	must.Equal(t, w.change("transports: [{name: orders, type: custom}]").Status.Retention.Required, nil, "unbounded")
}

func BenchmarkEvaluate(b *testing.B) {
	w := newWorld(b, "transports: [{name: orders, type: amqp, failureTransport: failed}, "+
		"{name: mails, type: redis, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}]").withRecords()
	b.ReportAllocs()
	for b.Loop() {
		Evaluate(w.inbox, &w.facts, w.now)
	}
}
