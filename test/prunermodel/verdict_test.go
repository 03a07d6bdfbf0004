package prunermodel

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/pruner"
)

var (
	noon    = time.Date(2026, 7, 8, 12, 0, 0, 0, time.UTC)
	cut     = noon.Add(-time.Hour)
	oldOne  = key{transport: "orders", id: "old"}
	oldTwo  = key{transport: "orders", id: "older"}
	foreign = key{transport: "mails", id: "old"}
	young   = key{transport: "orders", id: "young"}
)

// faultless is what a run of two due records looks like, beside two that must stay.
func faultless() observation {
	expired := int64(2)
	o := observation{
		job:       job{Retention: time.Hour, ZoneMargin: new(time.Duration), BatchSize: 1, MaxDuration: time.Minute, Transports: []string{"orders"}},
		law:       law{covered: []string{"orders"}},
		began:     noon,
		ended:     noon.Add(time.Second),
		ordered:   true,
		disturbed: nothing,
		before: records{
			oldOne: {at: cut.Add(-time.Second)}, oldTwo: {at: cut.Add(-2 * time.Second)},
			foreign: {at: cut.Add(-time.Hour)}, young: {at: cut},
		},
		inserted: map[key]bool{}, renewed: map[key]bool{}, unsure: map[key]bool{},
	}
	o.after = records{foreign: o.before[foreign], young: o.before[young]}
	oldest := o.before[foreign].at
	o.told = told{rows: expired, report: &pruner.Report{
		Result: pruner.ResultDone, Reason: pruner.ReasonCompleted, RowsDeleted: expired, Cutoff: &cut, OldestRemaining: &oldest,
		Message: `deleted 2 records from "public"."messenger_inbox". kept 1 expired records of transports without a window`,
	}}
	return o
}

func TestAFaultlessRunIsJudgedSo(t *testing.T) {
	if wrong := judge(faultless()); len(wrong) > 0 {
		t.Error(wrong)
	}
}

// Each row breaks one thing.
func TestWhatIsWrongIsFound(t *testing.T) {
	cases := []struct {
		name  string
		spoil func(*observation)
		says  string
	}{
		{"a record at the cutoff went", func(o *observation) { delete(o.after, young) }, "not expired"},
		{"a record of an undeclared transport went", func(o *observation) { delete(o.after, foreign) }, "its transport is not declared"},
		{"a renewed record went", func(o *observation) { o.renewed[oldOne] = true }, "was renewed"},
		{"a new record went", func(o *observation) { o.inserted[key{id: "new"}] = true }, "inserted during the run"},
		{"a record appeared", func(o *observation) { o.after[key{id: "new"}] = moment{} }, "appeared"},
		{"a time changed", func(o *observation) { o.after[young] = moment{at: noon} }, "changed"},
		{"a dry run deleted", func(o *observation) { o.job.DryRun = true }, "in a dry run"},
		{"a due record is left", func(o *observation) { o.after[oldOne] = o.before[oldOne] }, "1 of 2 due records are left"},
		{"a dry run counts too few", func(o *observation) {
			o.job.DryRun, o.after, o.told.rows, o.told.report.RowsDeleted = true, o.before, 1, 1
		}, "the dry run counts 1"},
		{"a cutoff after the clock", func(o *observation) { later := cut.Add(2 * time.Second); o.told.report.Cutoff = &later }, "the cutoff is"},
		{"a cutoff before the clock", func(o *observation) { sooner := cut.Add(-time.Second); o.told.report.Cutoff = &sooner }, "the cutoff is"},
		{"a count too high", func(o *observation) { o.told.rows, o.told.report.RowsDeleted = 3, 3 }, "told of 3"},
		{"a count too low", func(o *observation) { o.told.rows, o.told.report.RowsDeleted = 1, 1 }, "told of 1"},
		{"a count too low by more than a slice", func(o *observation) {
			*o.told.report = pruner.Report{Result: pruner.ResultFailed, OutcomeUnknown: true}
			o.told.rows, o.told.err, o.disturbed = 0, "connection lost", terminated
		}, "a slice is 1"},
		{"a killed run by time that told of two slices too few", func(o *observation) { o.disturbed, o.told = killed, told{} }, "told of 0"},
		{"a killed run that told of too much", func(o *observation) { o.disturbed, o.told.report, o.told.rows = killed, nil, 3 }, "told of 3"},
		{"another number in words", func(o *observation) {
			o.told.report.Message = strings.Replace(o.told.report.Message, "2 records", "3 records", 1)
		}, "the message says 3"},
		{"another number of undeclared ones", func(o *observation) {
			o.told.report.Message = strings.Replace(o.told.report.Message, "kept 1", "kept 2", 1)
		}, "of other transports"},
		{"another number of one transport", func(o *observation) {
			o.told.report.Uncovered = []pruner.Uncovered{{Transport: "mails", Records: 2}}
		}, "2 records of the transport \"mails\", and there are 1"},
		{"another oldest record", func(o *observation) { o.told.report.OldestRemaining = &noon }, "the oldest remaining"},
		{"no oldest record", func(o *observation) { o.told.report.OldestRemaining = nil }, "no oldest remaining"},
		{"more left than there is", func(o *observation) { o.told.report.Left = 7 }, "7 due records are left"},
		{"refused for no reason", func(o *observation) {
			o.after, o.told.rows = o.before, 0
			*o.told.report = pruner.Report{Result: pruner.ResultRefused, Reason: "X"}
		}, "not Done"},
		{"done over an obstacle", func(o *observation) { o.obstacle = obstacle{name: "hidden", make: []string{"x"}, refused: true} }, "not Refused"},
		{"a result that there is not", func(o *observation) { o.told.report.Result = "Well" }, `the result is "Well"`},
		{"an error of a run that is done", func(o *observation) { o.told.err = "x" }, "the error"},
		{"longer lease", func(o *observation) { addLease(o, 3601, noon.Add(-time.Minute)) }, "despite a lease"},
		{"unbounded lease", func(o *observation) { addLease(o, unboundedSeconds, noon.Add(-300*24*time.Hour)) }, "despite a lease"},
		{"done despite a lease", func(o *observation) { addLease(o, 3601, noon.Add(-time.Minute)) }, "not Refused"},
		{"valid lease deleted", func(o *observation) { delete(o.after, addLease(o, 3600, noon.Add(-49*time.Hour+2*time.Minute))) }, "which is not due"},
		{"expired lease kept", func(o *observation) { addLease(o, 60, noon.Add(-50*time.Hour)) }, "1 expired leases are left"},
		{"late lease ignored", func(o *observation) { o.disturbed, o.atLateLease = lateLease, o.before }, "after a lease was published"},
		{"no report", func(o *observation) { o.told.report = nil }, "there is no report"},
		{"a report that cannot be written", func(o *observation) { o.told.report, o.told.unwritten = nil, "year" }, "cannot be written"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			o := faultless()
			c.spoil(&o)
			if wrong := judge(o); !strings.Contains(strings.Join(wrong, "\n"), c.says) {
				t.Errorf("complaints %q, want one that says %q", wrong, c.says)
			}
		})
	}
}

// addLease adds a lease of another resource.
func addLease(o *observation, seconds int64, written time.Time) key {
	l := leaseRow{lease: "0123456789", transport: lease.TransportDigest("orders"), seconds: seconds}
	k := key{transport: lease.TransportName, id: l.id()}
	o.before[k], o.after[k] = moment{at: written}, moment{at: written}
	return k
}

func TestJudge_AcceptsRunsThatHonorLeases(t *testing.T) {
	for name, change := range map[string]func(*observation){
		"lease as long as the retention": func(o *observation) { addLease(o, 3600, noon.Add(-time.Minute)) },
		"expired lease deleted": func(o *observation) {
			delete(o.after, addLease(o, 60, noon.Add(-50*time.Hour)))
			o.told.rows, o.told.report.RowsDeleted, o.told.report.Message = 3, 3, ""
		},
		"late lease honored": func(o *observation) { o.disturbed, o.atLateLease = lateLease, o.after },
	} {
		t.Run(name, func(t *testing.T) {
			o := faultless()
			change(&o)
			expectNothing(t, o)
		})
	}
}

// What a fault excuses is no complaint.
func TestWhatAFaultExcuses(t *testing.T) {
	t.Run("a slice more after a lost connection", func(t *testing.T) {
		o := faultless()
		o.disturbed, o.told.err, o.told.rows = terminated, "connection lost", 1
		*o.told.report = pruner.Report{Result: pruner.ResultFailed, OutcomeUnknown: true, RowsDeleted: 1}
		expectNothing(t, o)
	})
	t.Run("a page more after a kill, without an index", func(t *testing.T) {
		o := faultless()
		o.ordered, o.disturbed, o.told = false, killed, told{}
		expectNothing(t, o)
	})
	t.Run("deletes that a crash of the server lost", func(t *testing.T) {
		o := faultless()
		o.disturbed, o.after = crashed, o.before
		expectNothing(t, o)
	})
	t.Run("records that a consumer renewed", func(t *testing.T) {
		o := faultless()
		o.renewed[oldOne], o.told.rows, o.told.report.RowsDeleted = true, 1, 1
		o.after[oldOne] = moment{at: noon}
		o.told.report.Message = ""
		expectNothing(t, o)
	})
}

func expectNothing(t *testing.T, o observation) {
	t.Helper()
	if wrong := judge(o); len(wrong) > 0 {
		t.Error(wrong)
	}
}
