package prunermodel

import (
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/messaginginbox/operator/internal/pruner"
)

// observation holds the inputs and effects of one run.
type observation struct {
	job    job
	policy policy // its cutoff is set by evaluate
	result result
	// began and ended are the database's clock before and after the run.
	began, ended  time.Time
	before, after records
	// unindexed is true if the table lacks Symfony's index, so that nothing may be deleted.
	unindexed bool
	// snapshots is true if the pruner's isolation level is above READ COMMITTED.
	snapshots bool
	// atLateLease are the records when a lease row was written during the run.
	atLateLease records
	// faultKind is the fault that fired, or noFault.
	faultKind string
	obstacle  obstacle
	// These fields are copied from the workerLog.
	inserted, renewed, uncertain map[key]bool
}

// evaluate returns the invariants that the run violated.
func evaluate(o observation) []string {
	v := &verdict{observation: o}
	v.checkCutoff()
	v.due, v.uncovered = v.policy.split(o.before.withoutLeases())
	v.deleted = o.before.withoutLeases().without(o.after)
	v.checkTable()
	v.checkLeaseRows()
	v.checkLateLease()
	v.checkCount()
	if o.result.encodeError != "" {
		v.failf("the report cannot be written: %s", o.result.encodeError)
	}
	if o.result.report == nil {
		if o.result.encodeError == "" && o.faultKind != killed {
			v.failf("there is no report")
		}
		return v.violations
	}
	v.checkResult()
	v.checkMessage()
	if o.faultKind == noFault && len(o.inserted)+len(o.renewed)+len(o.uncertain) == 0 {
		v.checkProgress()
	}
	return v.violations
}

type verdict struct {
	observation
	due, uncovered records // subsets of before
	deleted        records
	violations     []string
}

func (v *verdict) failf(format string, arguments ...any) {
	v.violations = append(v.violations, fmt.Sprintf(format, arguments...))
}

// checkCutoff adopts the reported cutoff and checks it against the clock and the retention.
func (v *verdict) checkCutoff() {
	kept := v.before.kept(v.job, v.began)
	first, last := cutoffAt(v.began, kept), cutoffAt(v.ended, kept)
	v.policy.cutoff = last
	if v.result.report == nil || v.result.report.Cutoff == nil {
		return
	}
	v.policy.cutoff = *v.result.report.Cutoff
	if v.faultKind == lateLease && v.policy.cutoff.Before(first) { // The run has read the row before it set its cutoff.
		first, last = cutoffAt(v.began, lateKeep), cutoffAt(v.ended, lateKeep)
	}
	if v.policy.cutoff.Before(first) || v.policy.cutoff.After(last) {
		v.failf("the cutoff is %s, and the clock showed from %s to %s less the time that records are kept", v.policy.cutoff, first, last)
	}
}

// checkTable checks the change to each record, regardless of the report.
func (v *verdict) checkTable() {
	for k, m := range v.deleted {
		_, due := v.due[k]
		switch {
		case v.job.DryRun:
			v.failf("%v was deleted in a dry run", k)
		case v.unindexed:
			v.failf("%v was deleted from a table without an index", k)
		case v.renewed[k]:
			v.failf("%v was renewed, and was deleted", k)
		case !due:
			v.failf("%v of %s was deleted, which is not due: %s", k, m, v.why(k))
		}
	}
	for k, m := range v.after.withoutLeases() {
		was, found := v.before[k]
		switch {
		case v.uncertain[k] || v.inserted[k] || v.renewed[k]:
		case !found:
			v.failf("%v appeared", k)
		case m != was:
			v.failf("the time of %v changed from %s to %s", k, was, m)
		}
	}
	for k := range v.inserted {
		if _, found := v.after[k]; !found {
			v.failf("%v was inserted during the run, and was deleted", k)
		}
	}
}

func (v *verdict) why(k key) string {
	if _, found := v.uncovered[k]; found {
		return "its transport is not declared"
	}
	return "it is not expired at " + v.policy.cutoff.Format(time.RFC3339)
}

// checkCount compares the reported number of deleted records with the table.
func (v *verdict) checkCount() {
	if v.job.DryRun {
		return
	}
	least, most := v.result.rows, v.result.rows
	if v.result.report == nil || v.result.report.OutcomeUnknown {
		// A client that lost its connection cannot know whether the last batch was committed.
		most += int64(v.job.BatchSize)
	}
	if v.faultKind == crashed {
		least = 0 // commits do not wait for the disk
	}
	if r := v.result.report; r != nil && r.OutcomeUnknown && r.Result != pruner.ResultFailed {
		v.failf("the outcome is not known, and the result is %s", r.Result)
	}
	if deleted := int64(len(v.deleted)); deleted < least || deleted > most {
		v.failf("%d records were deleted, and the run reported %d (a batch is %d)", deleted, v.result.rows, v.job.BatchSize)
	}
}

// left returns the remaining due records that no worker touched.
func (v *verdict) left() records {
	left := records{}
	for k, m := range v.due.without(v.deleted) {
		if !v.renewed[k] && !v.uncertain[k] {
			left[k] = m
		}
	}
	return left
}

// checkResult checks that the result agrees with the table.
func (v *verdict) checkResult() {
	r := v.result.report
	if r.RowsDeleted != v.result.rows {
		v.failf("the report says %d records, the last progress callback %d", r.RowsDeleted, v.result.rows)
	}
	switch r.Result {
	case pruner.ResultDone:
		stoppedByRow := v.faultKind == lateLease && r.Reason == pruner.ReasonHeld
		mayLeave := v.job.DryRun || v.faultKind == crashed || stoppedByRow
		if left := len(v.left()); left > 0 && !mayLeave {
			v.failf("the run is done, and %d of %d due records are left, such as %v", left, len(v.due), anyOf(v.left()))
		}
		touched := int64(len(v.renewed) + len(v.uncertain))
		if due := int64(len(v.due)); v.job.DryRun && (r.RowsDeleted > due || r.RowsDeleted < due-touched) {
			v.failf("the dry run counts %d records, and %d are due", r.RowsDeleted, due)
		}
	case pruner.ResultRefused:
		if r.RowsDeleted != 0 && !v.obstacle.keepsSome() {
			v.failf("the run was refused after it deleted %d records", r.RowsDeleted)
		}
	case pruner.ResultIncomplete, pruner.ResultFailed:
	default:
		v.failf("the result is %q", r.Result)
	}
	if left := int64(len(v.left())); r.Left != 0 && r.Left != left && v.faultKind != crashed && len(v.uncertain) == 0 && !v.job.DryRun {
		v.failf("the report says that %d due records are left, and it is %d", r.Left, left)
	}
	if (r.Result == pruner.ResultFailed) != (v.result.err != "") {
		v.failf("the result is %s, and the error %q", r.Result, v.result.err)
	}
}

// checkProgress checks that a fault-free run did all the work that it could.
func (v *verdict) checkProgress() {
	r := v.result.report
	want := pruner.ResultDone
	switch {
	case v.obstacle.refused, v.unindexed:
		want = pruner.ResultRefused
	case v.obstacle.keepsSome() && r.Result == pruner.ResultRefused:
		return // before or after it deleted what it could
	case v.obstacle.keepsSome() && !v.job.DryRun && len(v.left()) > 0:
		if r.Result == pruner.ResultDone || r.Message == "" {
			v.failf("%d due records stay because %s, and the run is %s: %s", len(v.left()), v.obstacle.name, r.Result, r.Message)
		}
		return
	case v.job.MaxDuration < time.Minute && r.Reason == pruner.ReasonTimeLimit:
		want = pruner.ResultIncomplete
	}
	if r.Result != want {
		v.failf("the run had no fault (obstacle: %s), and it is %s (%s), not %s: %s", v.obstacle.name, r.Result, r.Reason,
			want, r.Message)
	}
}

func (o obstacle) keepsSome() bool { return len(o.make) > 0 && !o.refused }

func anyOf(r records) key {
	for k := range r {
		return k
	}
	return key{}
}

func (m timestamp) String() string {
	switch {
	case m.null:
		return "NULL"
	case m.before:
		return "-infinity"
	case m.after:
		return "infinity"
	}
	return m.at.Format("2006-01-02 15:04:05.000000")
}

var deletedPattern = regexp.MustCompile(`(?i)(?:deleted|would delete) (\d+) records? `)

// numberIn extracts a number from a message.
func numberIn(message string, pattern *regexp.Regexp) (number int64, found bool) {
	groups := pattern.FindStringSubmatch(message)
	if len(groups) != 2 {
		return 0, false
	}
	number, err := strconv.ParseInt(groups[1], 10, 64)
	return number, err == nil
}

// checkMessage checks the count in the report's message.
func (v *verdict) checkMessage() {
	r := v.result.report
	if said, found := numberIn(r.Message, deletedPattern); found && said != r.RowsDeleted {
		v.failf("the message says %d records, the report %d: %s", said, r.RowsDeleted, r.Message)
	}
}
