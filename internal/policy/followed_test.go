package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
	// estimatedRows is PostgreSQL's estimate for any table.
	estimatedRows = 10

	twoTransports = "transports: [{name: orders, type: amqp}, {name: mail, type: amqp}]\n  "
	// window100h requires records for exactly 100 hours, and unbounded has no limit.
	window100h = "transports: [{name: orders, type: custom, redelivery: {window: 80h}}]\n  retention: {marginPercent: 25}"
	unbounded  = "transports: [{name: orders, type: custom}]"
)

// table maps a transport and a message id to the time of the record.
type table map[string]map[string]time.Time

// record adds a record of each age.
func (w *world) record(transport string, ages ...time.Duration) *world {
	if w.table == nil {
		w.table = table{}
	}
	if w.table[transport] == nil {
		w.table[transport] = map[string]time.Time{}
	}
	for _, age := range ages {
		handled := w.now.Add(-age)
		w.table[transport][instantText(handled)] = handled
	}
	return w
}

// deleteOlder deletes the records that have reached the age, as Symfony and a run do.
func (w *world) deleteOlder(transport string, age time.Duration) *world {
	maps.DeleteFunc(w.table[transport], func(_ string, handled time.Time) bool { return w.now.Sub(handled) >= age })
	return w
}

// deleteNewer deletes the records below the age, as a restore or a failover does.
func (w *world) deleteNewer(transport string, age time.Duration) *world {
	maps.DeleteFunc(w.table[transport], func(_ string, handled time.Time) bool { return w.now.Sub(handled) < age })
	return w
}

func (w *world) truncate() *world {
	w.table = table{}
	return w
}

// pause lets time pass without a reconcile.
func (w *world) pause(d time.Duration) *world {
	w.now = w.now.Add(d)
	return w
}

// withRecords evaluates the resource with records of orders that are two days and one hour old.
func (w *world) withRecords() *world { return w.record("orders", 2*day, time.Hour).step() }

func (w *world) loseRecords() *world { return w.withRecords().truncate().step() }

// drop evaluates the resource without its table. The records stay, as a backup for restore.
func (w *world) drop() *world {
	queueTables := w.facts.Database.Schema.QueueTables
	w.facts.Database.Schema = missingTable()
	w.facts.Database.Schema.QueueTables = queueTables
	return w.step()
}

func (w *world) restore() *world {
	w.facts.Database.Schema = SchemaFacts{Met: true, TableID: "restored", Renewable: true}
	return w.step()
}

// sample reads the table into the facts, as the package tablestats does.
func (w *world) sample() {
	w.facts.Records = RecordFacts{QueuesEmpty: w.facts.Records.QueuesEmpty}
	if !w.facts.Database.Schema.Usable() {
		return
	}
	neededAge := NeededAge(&w.inbox.Spec)
	sample := &TableSample{Rows: estimatedRows, Ends: map[string]Ends{}}
	for _, stored := range FollowedTransports(w.inbox) {
		sample.Ends[stored.Name] = w.table.ends(stored, w.now, neededAge)
	}
	w.facts.Records.Sample = sample
	w.facts.Records.Transports = w.table.transports(CoveredTransports(&w.inbox.Spec))
}

func (t table) ends(stored v1alpha1.TransportStatus, now time.Time, neededAge time.Duration) Ends {
	has := func(record *v1alpha1.Record) bool { return record != nil && !t[stored.Name][record.ID].IsZero() }
	ends := Ends{HasOldest: has(stored.Oldest), HasNeeded: has(stored.Needed), HasRecent: has(stored.Recent)}
	for id, handled := range t[stored.Name] {
		record := &v1alpha1.Record{ID: id, HandledAt: *wholeSeconds(handled)}
		if ends.Oldest == nil || handled.Before(ends.Oldest.HandledAt.Time) {
			ends.Oldest = record
		}
		if now.Sub(handled) < 10*time.Minute {
			continue
		}
		precedesNeeded := ends.Needed == nil || handled.Before(ends.Needed.HandledAt.Time)
		if precedesNeeded && now.Sub(handled) <= neededAge {
			ends.Needed = record
		}
		if ends.Recent == nil || handled.After(ends.Recent.HandledAt.Time) {
			ends.Recent = record
		}
	}
	return ends
}

func (t table) transports(covered []string) *TransportSample {
	found := &TransportSample{All: true, LastRecords: map[string]time.Time{}, NewestOfOthers: map[string]time.Time{}}
	for name, records := range t {
		if len(records) == 0 {
			continue
		}
		newest := slices.MaxFunc(slices.Collect(maps.Values(records)), time.Time.Compare)
		if slices.Contains(covered, name) {
			found.LastRecords[name] = newest
		} else {
			found.Others = append(found.Others, name)
			found.NewestOfOthers[name] = newest
		}
	}
	return found
}

func TestFollowedRecords_RaiseNoFalseAlarm(t *testing.T) {
	const short = twoTransports + "retention: {period: 3d}"
	for name, event := range map[string]func(*world){
		"VACUUM FULL": func(*world) {},
		"renewal": func(w *world) {
			w.table["orders"][w.Status.Transports[0].Oldest.ID] = w.now
			w.table["orders"][w.Status.Transports[0].Recent.ID] = w.now
		},
		"failover that loses the last seconds": func(w *world) { w.deleteNewer("orders", time.Minute) },
		"removed transport": func(w *world) {
			w.deleteOlder("mail", 0).change(everyMinute)
		},
		"renamed transport": func(w *world) {
			w.table["letters"] = w.table["mail"]
			delete(w.table, "mail")
			w.change("transports: [{name: orders, type: amqp}, {name: letters, type: amqp}]")
		},
		"Symfony's cleanup at the declared age": func(w *world) { w.pause(day).deleteOlder("orders", week) },
		"Symfony's cleanup by a fast clock": func(w *world) {
			w.change(twoTransports+"retention: {period: 7d}").pause(day-clockSlack).deleteOlder("orders", week-clockSlack)
		},
		"unequal retentions": func(w *world) {
			w.change(twoTransports+"retention: {period: 30d, applicationPeriod: 7d}").record("mail", 20*day).step()
			w.pause(day).deleteOlder("orders", week)
		},
		"Symfony's cleanup just before a longer age is declared": func(w *world) {
			w.change(twoTransports+"retention: {period: 30d, applicationPeriod: 7d}").pause(day).deleteOlder("orders", week)
			w.change(twoTransports + year)
		},
		"weekend's pause": func(w *world) {
			w.pause(64*time.Hour).record("orders", time.Hour).deleteOlder("orders", week)
		},
		"own run": func(w *world) {
			w.change(short).startRun()
			w.deleteOlder("orders", 3*day).deleteOlder("mail", 3*day)
		},
		"own run, active under an earlier spec": func(w *world) {
			w.change(short).startRun()
			w.change(twoTransports).deleteOlder("orders", 3*day).deleteOlder("mail", 3*day)
		},
		"own run, ended under an earlier spec": func(w *world) {
			w.change(short).startRun()
			w.change(twoTransports).deleteOlder("orders", 3*day)
			w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone, Cutoff: hoursAgo(72)})
		},
		"own run, stopped but still deleting": func(w *world) {
			w.change(short).startRun()
			w.change(twoTransports).endRun(v1alpha1.PruningRun{Result: v1alpha1.RunStopped, Cutoff: hoursAgo(72)})
			w.deleteOlder("orders", 3*day)
		},
		"ids that the status cannot hold": func(w *world) {
			w.inbox.Status.Transports[0].Oldest.ID = ""
			w.inbox.Status.Transports[1].Recent.ID = ""
		},
		"deleted status": deleteStatus,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, twoTransports).record("orders", 6*day, 2*day, time.Hour, time.Second).record("mail", 4*day).step()
			event(w)
			w.mustWarn("")
			w.step().mustWarn("")
			must.Equal(t, w.Status.Loss, nil)
		})
	}
}

func TestFollowedRecords_MissWhatTheContractExcludes(t *testing.T) {
	w := newWorld(t, everyMinute).record("orders", 2*day, day, 2*time.Hour, time.Hour).step()
	delete(w.table["orders"], instantText(start.Add(-2*time.Hour)))
	w.step().mustWarn("")

	w = newWorld(t, everyMinute).record("orders", 9*time.Minute).step()
	w.truncate().step().mustWarn("")
}

func TestFollowedRecords_OutlastOutage(t *testing.T) {
	w := newWorld(t, everyMinute).withRecords()
	reachable := w.facts.Database
	unreachable(w)
	w.truncate().step().mustWarn("")
	w.facts.Database = reachable
	w.step().mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost)
}

func TestFollowedRecords_CoverBusyTransportBehindQuietOnes(t *testing.T) {
	var quiet strings.Builder
	for i := range 29 {
		fmt.Fprintf(&quiet, "{name: a%d, type: amqp}, ", i)
	}
	w := newWorld(t, "transports: ["+quiet.String()+"{name: orders, type: amqp}]")
	for i := range 29 {
		w.record(fmt.Sprint("a", i), day)
	}
	w.withRecords().deleteOlder("orders", 0).step().mustWarn("RecordsLost critical")
}
