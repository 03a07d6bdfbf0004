package policy

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestMissingTable_TypoInSpecEndsWithItsRevert(t *testing.T) {
	for typo, edit := range map[string]func(*world){
		"public.inbx":           func(w *world) { w.inbox.Spec.Table.Name = "inbx" },
		"pubic.messenger_inbox": func(w *world) { w.facts.Database.SchemaName = "pubic" },
	} {
		t.Run(typo, func(t *testing.T) {
			w := newWorld(t, window100h).withRecords()
			database, records := w.facts.Database, w.table
			edit(w)
			w.drop().advance(time.Minute) // The second reconcile reads the status of the first.
			says := []string{"now names table " + typo, "records of table public.messenger_inbox", "Revert the change"}
			w.mustWarn("RecordsLost critical", says...)
			w.mustBe(v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost, says...)
			must.Equal(t, w.MayMigrate, false)

			w.facts.Database, w.table = database, records
			w.change(window100h).mustWarn("")
			must.Equal(t, w.Status.Loss, nil)
		})
	}
}

func TestMissingTable_RestoreDoesNotEndEarlierLoss(t *testing.T) {
	w := newWorld(t, window100h).withRecords()
	earlier := &v1alpha1.LossStatus{FoundAt: *wholeSeconds(w.now.Add(-time.Hour))}
	w.inbox.Status.Loss = earlier
	database, records := w.facts.Database, w.table
	w.drop().advance(time.Minute)
	must.Equal(t, w.Status.Loss.TableDropped, true)

	w.facts.Database, w.table = database, records
	w.step().mustWarn("RecordsLost critical")
	must.Equal(t, w.Status.Warnings[0].ID, lossID(earlier))
}

func TestMissingTable_MessagesEndWithAcknowledgeCommand(t *testing.T) {
	const ending = "or handling them twice is harmless, run: kubectl annotate --overwrite -n shop messaginginbox/orders " +
		v1alpha1.AcknowledgeAnnotation + "=lost-20260504-120000"
	w := newWorld(t, window100h).withRecords().drop()
	for _, message := range []string{w.Status.Warnings[0].Message, conditionOf(w.Decision, v1alpha1.ConditionSchemaReady).Message} {
		must.Equal(t, strings.HasSuffix(message, ending), true, message)
	}
}

func TestMissingTable_SearchPathIsCheckedWhileRestoreIsAwaited(t *testing.T) {
	w := newWorld(t, window100h).withRecords().drop().step()
	must.Equal(t, CheckResolvedSchema(w.inbox, "public"), nil)
	must.Equal(t, CheckResolvedSchema(w.inbox, "other") != nil, true, "another schema is refused")
}

func TestMissingTable_KeepsIdentityOnlyWhileItsRecordsAreMissed(t *testing.T) {
	must.Equal(t, newWorld(t, window100h).step().drop().Status.Schema.TableID, "", "without records")

	w := newWorld(t, window100h).withRecords().drop()
	must.Equal(t, w.Status.Schema.TableID, "a")
	w.table = nil
	must.Equal(t, w.restore().Status.Schema.TableID, "restored", "before the new table is sampled")
}

// Without a connection the schema is unresolved, so the table's name differs from the stored one.
func TestMissingTable_OutageIsNoChangeOfSpec(t *testing.T) {
	w := newWorld(t, window100h).withRecords().drop()
	unreachable(w)
	w.step().mustWarn("RecordsLost critical", "Table messenger_inbox lost records")
}

func TestMissingTable_HarmlessDropIsNoLossOnceMessagesArrive(t *testing.T) {
	w := newWorld(t, ordinary).findTables("public.messenger_messages").withRecords()
	w.facts.Records.QueuesEmpty = true
	w.drop().mustWarn("")
	w.facts.Records.QueuesEmpty = false
	w.truncate().restore().mustWarn("")
}
