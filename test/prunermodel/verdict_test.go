package prunermodel

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/pruner"
)

var (
	noon    = time.Date(2026, 7, 8, 12, 0, 0, 0, time.UTC)
	cut     = noon.Add(-time.Hour)
	oldOne  = key{transport: "orders", id: "old"}
	oldTwo  = key{transport: "orders", id: "older"}
	foreign = key{transport: "mails", id: "old"}
	young   = key{transport: "orders", id: "young"}
	ownRow  = key{transport: reserved.Lease, id: leaseRow{queues: ownQueues, marks: noTime}.id()}
)

// validObservation returns a correct run that deletes two records and keeps two.
func validObservation() observation {
	expired := int64(2)
	o := observation{
		job: job{Retention: time.Hour, BatchSize: 1, MaxDuration: time.Minute,
			Transports: []string{"orders"}},
		policy:    policy{covered: []string{"orders"}},
		began:     noon,
		ended:     noon.Add(time.Second),
		faultKind: noFault,
		before: records{
			oldOne: {at: cut.Add(-time.Second)}, oldTwo: {at: cut.Add(-2 * time.Second)},
			foreign: {at: cut.Add(-time.Hour)}, young: {at: cut},
		},
		inserted: map[key]bool{}, renewed: map[key]bool{}, uncertain: map[key]bool{},
	}
	o.after = records{foreign: o.before[foreign], young: o.before[young], ownRow: {at: noon}}
	o.result = result{rows: expired, report: &pruner.Report{
		Result: pruner.ResultDone, Reason: pruner.ReasonCompleted, RowsDeleted: expired, Cutoff: &cut,
		Message: `deleted 2 records from "public"."messenger_inbox"`,
	}}
	return o
}

func TestEvaluate_AcceptsCorrectRun(t *testing.T) {
	if violations := evaluate(validObservation()); len(violations) > 0 {
		t.Error(violations)
	}
}

func TestEvaluate_DetectsEachViolation(t *testing.T) {
	cases := []struct {
		name   string
		mutate func(*observation)
		says   string
	}{
		{"a record at the cutoff was deleted", func(o *observation) { delete(o.after, young) }, "not expired"},
		{"a record of an undeclared transport was deleted", func(o *observation) { delete(o.after, foreign) },
			"its transport is not declared"},
		{"a renewed record was deleted", func(o *observation) { o.renewed[oldOne] = true }, "was renewed"},
		{"a new record was deleted", func(o *observation) { o.inserted[key{id: "new"}] = true }, "inserted during the run"},
		{"a record appeared", func(o *observation) { o.after[key{id: "new"}] = timestamp{} }, "appeared"},
		{"a time changed", func(o *observation) { o.after[young] = timestamp{at: noon} }, "changed"},
		{"a dry run deleted", func(o *observation) { o.job.DryRun = true }, "in a dry run"},
		{"a due record is left", func(o *observation) { o.after[oldOne] = o.before[oldOne] }, "1 of 2 due records are left"},
		{"a dry run counts too few", func(o *observation) {
			o.job.DryRun, o.after, o.result.rows, o.result.report.RowsDeleted = true, o.before, 1, 1
		}, "the dry run counts 1"},
		{"a cutoff after the clock", func(o *observation) { o.result.report.Cutoff = new(cut.Add(2 * time.Second)) }, "the cutoff is"},
		{"a cutoff before the clock", func(o *observation) { o.result.report.Cutoff = new(cut.Add(-time.Second)) }, "the cutoff is"},
		{"a count too high", func(o *observation) { o.result.rows, o.result.report.RowsDeleted = 3, 3 }, "reported 3"},
		{"a count too low", func(o *observation) { o.result.rows, o.result.report.RowsDeleted = 1, 1 }, "reported 1"},
		{"a count too low by more than a batch", func(o *observation) {
			*o.result.report = pruner.Report{Result: pruner.ResultFailed, OutcomeUnknown: true}
			o.result.rows, o.result.err, o.faultKind = 0, "connection lost", terminated
		}, "a batch is 1"},
		{"a killed run by time that reported two batches too few", func(o *observation) {
			o.faultKind, o.result = killed,
				result{}
		}, "reported 0"},
		{"a killed run that reported too much", func(o *observation) {
			o.faultKind, o.result.report, o.result.rows = killed,
				nil, 3
		}, "reported 3"},
		{"wrong count in the message", func(o *observation) {
			o.result.report.Message = strings.Replace(o.result.report.Message, "2 records", "3 records", 1)
		}, "the message says 3"},
		{"deleted without an index", func(o *observation) { o.unindexed = true }, "without an index"},
		{"wrong leftover count", func(o *observation) { o.result.report.Left = 7 }, "7 due records are left"},
		{"refused for no reason", func(o *observation) {
			o.after, o.result.rows = o.before, 0
			*o.result.report = pruner.Report{Result: pruner.ResultRefused, Reason: "X"}
		}, "not Done"},
		{"done over an obstacle", func(o *observation) {
			o.obstacle = obstacle{name: "hidden", make: []string{"x"},
				refused: true}
		}, "not Refused"},
		{"unknown result", func(o *observation) { o.result.report.Result = "Well" }, `the result is "Well"`},
		{"an error of a run that is done", func(o *observation) { o.result.err = "x" }, "the error"},
		{"longer keep", func(o *observation) { addLease(o, 2*time.Hour, time.Minute) }, "the cutoff is"},
		{"recent row deleted", func(o *observation) { delete(o.after, addLease(o, time.Hour, 7*day-time.Minute)) }, "was deleted"},
		{"stale row kept", func(o *observation) { addLease(o, time.Hour, 8*day) }, "the stale lease row"},
		{"row of another manifest written", func(o *observation) { delete(o.before, addLease(o, time.Hour, 0)) }, "appeared"},
		{"own row not written", func(o *observation) { delete(o.after, ownRow) }, "0 lease rows of the job"},
		{"late lease ignored", func(o *observation) { o.faultKind, o.atLateLease = lateLease, o.before }, "after a lease row was written"},
		{"no report", func(o *observation) { o.result.report = nil }, "there is no report"},
		{"a report that cannot be written", func(o *observation) { o.result.report, o.result.encodeError = nil, "year" },
			"cannot be written"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			o := validObservation()
			c.mutate(&o)
			if violations := evaluate(o); !strings.Contains(strings.Join(violations, "\n"), c.says) {
				t.Errorf("violations %q, want one that says %q", violations, c.says)
			}
		})
	}
}

// addLease adds a lease row of another manifest.
func addLease(o *observation, keep, age time.Duration) key {
	k := key{transport: reserved.Lease, id: leaseRow{queues: "other", keep: keep, marks: noTime}.id()}
	o.before[k] = timestamp{at: noon.Add(-age)}
	o.after[k] = o.before[k]
	return k
}

func TestEvaluate_AcceptsRunsThatHonorLeases(t *testing.T) {
	for name, change := range map[string]func(*observation){
		"keep as long as the retention": func(o *observation) { addLease(o, time.Hour, time.Minute) },
		"expired keep":                  func(o *observation) { addLease(o, day, 2*day) },
		"stale row deleted":             func(o *observation) { delete(o.after, addLease(o, time.Hour, 8*day)) },
		"late lease honored":            func(o *observation) { o.faultKind, o.atLateLease = lateLease, o.after },
	} {
		t.Run(name, func(t *testing.T) {
			o := validObservation()
			change(&o)
			expectValid(t, o)
		})
	}
}

func TestEvaluate_ToleratesEffectsOfFaults(t *testing.T) {
	t.Run("a batch more after a lost connection", func(t *testing.T) {
		o := validObservation()
		o.faultKind, o.result.err, o.result.rows = terminated, "connection lost", 1
		*o.result.report = pruner.Report{Result: pruner.ResultFailed, OutcomeUnknown: true, RowsDeleted: 1}
		expectValid(t, o)
	})
	t.Run("deletes that a crash of the server lost", func(t *testing.T) {
		o := validObservation()
		o.faultKind, o.after = crashed, o.before
		expectValid(t, o)
	})
	t.Run("records that a consumer renewed", func(t *testing.T) {
		o := validObservation()
		o.renewed[oldOne], o.result.rows, o.result.report.RowsDeleted = true, 1, 1
		o.after[oldOne] = timestamp{at: noon}
		o.result.report.Message = ""
		expectValid(t, o)
	})
}

func expectValid(t *testing.T, o observation) {
	t.Helper()
	if violations := evaluate(o); len(violations) > 0 {
		t.Error(violations)
	}
}
