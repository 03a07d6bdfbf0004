package policy

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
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
	w.Decision = Evaluate(w.inbox, &w.facts, w.now)
	w.inbox, w.facts.Records.History = w.DeepCopy(), w.History
	if cluster := w.facts.Cluster; cluster != nil {
		cluster.Pruning.Ended, cluster.RequestedJob = nil, ""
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
	jobs.Sequence.Created++
	jobs.Sequence.LastStart = w.now.Unix()
	jobs.Active = &ActiveRun{
		Job: "prune", Created: w.now, RenewOnly: !w.MayDelete, Retention: w.PruneAfter(),
		MaxDuration: w.Spec.Pruning.MaxDuration.Duration.Duration,
	}
	return jobs.Active
}

// endRun ends the active run.
func (w *world) endRun(result v1alpha1.PruningRun) *world {
	jobs := &w.facts.Cluster.Pruning
	result.Job, result.CompletedAt.Time = jobs.Active.Job, w.now
	jobs.Active, jobs.Ended, jobs.Sequence.Recorded = nil, []EndedRun{{Result: &result}}, jobs.Sequence.Created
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

func (w *world) conditionTypes() (types []string) {
	for _, c := range w.Status.Conditions {
		types = append(types, c.Type)
	}
	return types
}

// sample adds a sample in which a canary that is an hour old is present or missing.
func (w *world) sample(present bool) *world {
	oldest := w.now.Add(-time.Hour)
	w.facts.Records.Sample = &lossdetect.Sample{
		Counters: lossdetect.Counters{Clock: w.now, Table: 1, Rows: 10, Live: 10},
		Ages:     lossdetect.Ages{Known: true, Oldest: &oldest, Newest: &oldest},
		Check: lossdetect.CanaryCheck{
			Known: true, Checked: []lossdetect.Checked{{Handled: oldest, Present: present, Transport: "orders"}},
		},
	}
	w.facts.Records.Transports = &TransportSample{All: true, LastRecords: map[string]time.Time{"orders": oldest}}
	return w.step()
}

func TestEvaluate_ChangesNoArgumentAndRepeats(t *testing.T) {
	w := newWorld(t, ordinary)
	w.sample(true).sample(false)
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

func TestEvaluate_KeepsStatusWhileNothingChanges(t *testing.T) {
	w := newWorld(t, "pruning: {schedule: '@yearly'}\n  transports: [{name: orders, type: amqp}]").sample(true)
	before := w.inbox.Status
	must.Equal(t, reflect.DeepEqual(w.advance(time.Minute).Status, before), true)
}

func TestEvaluate_RemovesConditionsThatNoLongerApply(t *testing.T) {
	w := newWorld(t, everyMinute+"businessKeys: [{table: payments, columns: [id]}]")
	w.facts.BusinessKeys = BusinessKeyFacts{Inspected: true, Findings: []KeyFinding{{Missing: "no index"}}}
	w.step().mustBe(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonBusinessKeyMissing)
	must.EqualList(t, w.change(everyMinute).conditionTypes(),
		[]string{"Ready", "RetentionSafe", "DatabaseReachable", "SchemaReady", "RecordsProtected", "PruningHealthy", "CoverageComplete"})
}

func TestEvaluate_KeepsRunsAndHistoryWhileClusterIsUnread(t *testing.T) {
	w := newWorld(t, everyMinute).sample(true)
	w.startRun()
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunFailed})
	w.facts.Cluster = nil
	w.sample(false).mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed)
	must.Equal(t, w.State.PruneJobs.Created, 1)
	must.EqualList(t, w.warnings(), nil) // An unknown run may have deleted the record.
}

func TestEvaluate_EndsLossOnlyIfQueuesAreEmpty(t *testing.T) {
	w := newWorld(t, ordinary).sample(true).sample(false)
	must.EqualList(t, w.warnings(), []string{v1alpha1.ReasonRecordsLost})
	must.Equal(t, w.CheckQueue.Name, "failed")

	w.facts.Records.QueuesEmpty = true
	must.EqualList(t, w.sample(true).warnings(), nil)
	must.Contain(t, w.Events[0].Message, "No message waits now")

	broker := newWorld(t, everyMinute)
	broker.facts.Records.QueuesEmpty = true
	must.EqualList(t, broker.sample(true).sample(false).warnings(), []string{v1alpha1.ReasonRecordsLost})
}

func TestEvaluate_RecreatesDroppedTableOnlyAfterTheWindow(t *testing.T) {
	w := newWorld(t, everyMinute).sample(true)
	w.facts.Database.Schema, w.facts.Records.Sample = missingTable(), nil
	w.step().mustBe(v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost, "not recreated until")
	must.Equal(t, w.advance(w.Status.Warnings[0].Until.Sub(w.now)-time.Second).MayMigrate, false)
	must.Equal(t, w.advance(time.Second).MayMigrate, true)
}

func missingTable() SchemaFacts {
	return SchemaFacts{
		WasMissing: true, Reason: v1alpha1.ReasonTableMissing, Violations: []string{"missing"}, Plan: &v1alpha1.PlanStatus{Digest: "sha256:1"},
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

func BenchmarkEvaluate(b *testing.B) {
	w := newWorld(b, "transports: [{name: orders, type: amqp, failureTransport: failed}, "+
		"{name: mails, type: redis, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}]").sample(true)
	b.ReportAllocs()
	for b.Loop() {
		Evaluate(w.inbox, &w.facts, w.now)
	}
}
