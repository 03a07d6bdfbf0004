package policy

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func (w *world) findTables(tables ...string) *world {
	w.facts.Database.Schema.QueueTables = &tables
	return w.step()
}

func TestEvaluate_RenewsFromFoundTablesWithoutDeclaredQueue(t *testing.T) {
	w := newWorld(t, "transports: [{name: orders, type: amqp}]").findTables()
	must.Equal(t, w.answers(), "delete ready")
	must.Equal(t, w.Status.Renewal, nil)
	must.Equal(t, w.Renewal.Enabled, false)
	must.Equal(t, conditionOf(w.Decision, v1alpha1.ConditionRecordsRenewed).Status, "")
	required := *w.Required

	must.Equal(t, w.findTables("public.failed").answers(), "renew delete ready")
	must.Equal(t, w.Renewal.Enabled, true)
	must.Equal(t, w.Renewal.Rule.Spacing() > required, true, "marks are over one window apart")
	must.Equal(t, *w.Required, required)
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonPending)

	deadline := w.Status.Renewal.Deadline.Time
	unreachable(w)
	must.Equal(t, w.step().Status.Renewal.Deadline.Time, deadline, "during an outage")
}

func TestEvaluate_DoesNotScanExcludedTable(t *testing.T) {
	w := newWorld(t, "transports: [{name: orders, type: amqp}, "+
		"{name: backup, type: doctrine, inbox: false, scan: false, queue: {table: backup}}]").findTables("public.backup")
	must.Equal(t, w.answers(), "delete ready")
	w.Spec.DiscardsFailedMessages = false // Otherwise the copy would pass for a work transport.
	must.Equal(t, unprotectedTransports(&w.Spec), "", "a backup copy is no gap in the coverage")
}

func TestDoctrineTables_IgnoresTransportInAnotherDatabase(t *testing.T) {
	excluded, _ := DoctrineTables(declared(t, "transports: [{name: orders, type: amqp}, "+
		"{name: legacy, type: doctrine, scan: false, queue: {secretRef: {name: legacy}}}]"), "public")
	must.Equal(t, len(excluded), 0, "excluded tables")
}

func TestEvaluate_DeadlineIgnoresNumberOfTables(t *testing.T) {
	outage := func(tables ...string) time.Duration {
		return newWorld(t, ordinary).findTables(tables...).Status.Renewal.Deadline.Sub(start).Truncate(time.Hour)
	}
	must.Equal(t, outage("public.messenger_messages"), 112*time.Hour)
	must.Equal(t, outage("public.messenger_messages", "public.failed"), 112*time.Hour)
}

func TestFailedMessagesMayWait_DistinguishesQueuesByTable(t *testing.T) {
	for source, want := range map[string]bool{"public.messenger_messages": false, "public.failed": true} {
		scan := &v1alpha1.ScanResult{Queues: []v1alpha1.ScannedQueue{{Source: source, Queue: "default", Messages: 1}}}
		must.Equal(t, failedMessagesMayWait(declared(t, doctrineOnly), scan), want, source)
	}
}

func TestOnlyExcludesTable_NeedsUnscannedDoctrineTableWithoutMessages(t *testing.T) {
	const orders, backup = "{name: orders, type: amqp}", "type: doctrine, inbox: false, scan: false, queue: {table: backup}"
	for name, test := range map[string]struct {
		fields, other string
		want          bool
	}{
		"backup copy":            {backup, orders, true},
		"scanned":                {"type: doctrine, inbox: false, queue: {table: backup}", orders, false},
		"no queue":               {"type: doctrine, inbox: false, scan: false", orders, false},
		"no table":               {"type: doctrine, inbox: false, scan: false, queue: {}", orders, false},
		"has an inbox":           {"type: doctrine, scan: false, queue: {table: backup}", orders, false},
		"has failed messages":    {backup + ", failureTransport: orders", orders, false},
		"is a failure transport": {backup, "{name: orders, type: amqp, failureTransport: copy}", false},
	} {
		spec := declared(t, "transports: [{name: copy, "+test.fields+"}, "+test.other+"]")
		must.Equal(t, OnlyExcludesTable(spec, &spec.Transports[0]), test.want, name)
	}

	spec := declared(t, "transports: [{name: copy, "+backup+"}]")
	spec.Transports[0].Type = v1alpha1.TransportRedis
	must.Equal(t, OnlyExcludesTable(spec, &spec.Transports[0]), false, "another type")
}

func TestDoctrineTables_ListsEachWorkTableOnce(t *testing.T) {
	_, work := DoctrineTables(declared(t, "transports: [{name: a, type: doctrine}, {name: b, type: doctrine}, "+
		"{name: c, type: doctrine, queue: {table: mail.queue}}]"), "public")
	must.EqualList(t, work, []string{"public.messenger_messages", "mail.queue"})
}

func TestEvaluate_PermitsNoSnapshotOfTransportWithoutScan(t *testing.T) {
	unscanned := strings.Replace(ordinary, "name: orders,", "name: orders, scan: false,", 1)
	must.Equal(t, newWorld(t, ordinary).step().Renewal.Rule.SnapshotSpacing > 0, true)
	must.Equal(t, newWorld(t, unscanned).step().Renewal.Rule.SnapshotSpacing > 0, false)
}

func TestNamedTables_ListsOtherScannedTablesOfInboxConnection(t *testing.T) {
	spec := declared(t, "transports: [{name: orders, type: doctrine, failureTransport: failed}, "+
		"{name: failed, type: doctrine, inbox: false, queue: {table: queues.failed}}, "+
		"{name: a, type: doctrine, inbox: false, queue: {table: archive.parked}}, "+
		"{name: b, type: doctrine, queue: {table: mails}}, {name: c, type: doctrine, queue: {table: mails}}, "+
		"{name: d, type: doctrine, inbox: false, scan: false, queue: {table: backup}}, "+
		"{name: e, type: doctrine, queue: {table: legacy, secretRef: {name: legacy}}}]")
	must.EqualList(t, NamedTables(spec), []string{"archive.parked", "mails"})
}

func TestNothingRecorded_IsFalseAfterRunDeletedRecords(t *testing.T) {
	status := &v1alpha1.MessagingInboxStatus{Table: &v1alpha1.TableStatus{}}
	must.Equal(t, NothingRecorded(status), true, "before the run")
	status.Pruning = &v1alpha1.PruningStatus{RowsDeleted: 1}
	must.Equal(t, NothingRecorded(status), false, "after the run")
}

func TestFailureQueues_OmitsQueueThatAnotherTransportUses(t *testing.T) {
	for failed, want := range map[string][]string{
		"type: doctrine":                         nil,
		"type: doctrine, queue: {name: default}": nil,
		"type: doctrine, queue: {name: failed}":  {"failed"},
		"type: doctrine, queue: {table: failed}": {"failed"},
	} {
		must.EqualList(t, FailureQueues(declared(t, withFailureQueue(failed))), want, failed)
	}
}

// afterMove returns a spec whose failure queue is dead, with one more transport.
func afterMove(t *testing.T, other string) *v1alpha1.MessagingInboxSpec {
	t.Helper()
	return declared(t, "transports: [{name: another, "+other+"}, {name: async, type: doctrine, failureTransport: dead}, "+
		"{name: dead, type: doctrine, inbox: false, queue: {name: dead}}]")
}

func TestScannedTransports_IncludesQueuesWithOwnURL(t *testing.T) {
	const url = "queue: {secretRef: {name: queue}}"
	for other, want := range map[string][]v1alpha1.TransportName{
		"type: redis, inbox: false, " + url:                 {"dead", "another"},
		"type: redis, failureTransport: dead, " + url:       {"dead", "another"},
		"type: doctrine, inbox: false, " + url:              {"dead", "another"},
		"type: doctrine, failureTransport: dead, " + url:    {"dead"},
		"type: redis, inbox: false, scan: false, " + url:    {"dead"},
		"type: doctrine, inbox: false, scan: false, " + url: {"dead"},
		"type: redis, failureTransport: dead":               {"dead"},
		"type: doctrine, inbox: false":                      {"dead"},
	} {
		var names []v1alpha1.TransportName
		for _, transport := range ScannedTransports(afterMove(t, other)) {
			names = append(names, transport.Name)
		}
		must.EqualList(t, names, want, other)
	}
	withoutInbox := declared(t, "transports: [{name: failed, type: redis, inbox: false, "+url+"}]")
	must.Equal(t, len(ScannedTransports(withoutInbox)), 0, "scanned transports without any inbox")
}

func TestFailedMessagesMayWait_CountsOldFailureQueueButNoWorkQueue(t *testing.T) {
	for kind, source := range map[string]string{
		"redis": "stream another at redis://old:6379", "doctrine": "public.messenger_messages at old:5432/queues",
	} {
		scan := &v1alpha1.ScanResult{Queues: []v1alpha1.ScannedQueue{{Source: source, Queue: "another", Messages: 1}}}
		offRoute := "type: " + kind + ", inbox: false, queue: {name: another, secretRef: {name: queue}}"
		must.Equal(t, failedMessagesMayWait(afterMove(t, offRoute), scan), true, kind, "old failure queue")
		must.Equal(t, failedMessagesMayWait(afterMove(t, offRoute+", failureTransport: dead"), scan), false, kind, "work queue")
		scan.Queues[0].Queue = "failed"
		must.Equal(t, failedMessagesMayWait(afterMove(t, offRoute+", failureTransport: dead"), scan), true, kind, "another queue")
	}
}

func TestScannedTransports_FollowMessagesNotDeclarations(t *testing.T) {
	spec := declared(t, `transports:
  - {name: mail, type: amqp, failureTransport: first}
  - {name: orders, type: amqp, outbox: outbox, failureTransport: first}
  - {name: dead, type: doctrine, inbox: false}
  - {name: first, type: doctrine, inbox: false, failureTransport: dead}
  - {name: outbox, type: doctrine, inbox: false}`)
	for range 20 { // The transports pass through a map, whose order can be right by chance.
		var names []string
		for _, transport := range ScannedTransports(spec) {
			names = append(names, string(transport.Name))
		}
		must.EqualList(t, names, []string{"outbox", "first", "dead"})
	}
}

func TestRenews_IgnoresFoundTablesWithoutInbox(t *testing.T) {
	must.Equal(t, Renews(declared(t, "transports: [{name: orders, type: amqp, inbox: false}]"), 1), false)
}
