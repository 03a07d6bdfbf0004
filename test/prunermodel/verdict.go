package prunermodel

import (
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/pruner"
)

// observation is all that was seen of one run.
type observation struct {
	job  job
	law  law // its cutoff is filled in by judge
	told told
	// began and ended are the database's clock before and after the run.
	began, ended  time.Time
	before, after records
	// ordered says that an index tells the order of time.
	ordered bool
	// snapshots says that the statements of one transaction see the same.
	snapshots bool
	// atLateLease are the records when a lease was published during the run.
	atLateLease records
	// disturbed is the kind of what happened to the run; nothing when nothing did.
	disturbed string
	obstacle  obstacle
	// life beside the run: records that consumers inserted or renewed, and those of which
	// they do not know, since their own connection was lost.
	inserted, renewed, unsure map[key]bool
}

// judge returns what is wrong about the run.
func judge(o observation) []string {
	v := &verdict{observation: o}
	v.cutoff()
	v.due, v.uncovered = v.law.split(o.before.withoutLeases())
	v.expiredLeases = v.law.expiredLeases(o.before, o.began)
	v.went = o.before.without(o.after)
	v.table()
	v.checkLeases()
	v.counts()
	if o.told.unwritten != "" {
		v.complain("the report cannot be written: %s", o.told.unwritten)
	}
	if o.told.report == nil {
		if o.told.unwritten == "" && o.disturbed != killed {
			v.complain("there is no report")
		}
		return v.wrong
	}
	v.result()
	v.claims()
	if o.disturbed == nothing && len(o.inserted)+len(o.renewed)+len(o.unsure) == 0 {
		v.undisturbed()
	}
	return v.wrong
}

type verdict struct {
	observation
	due, uncovered records // of those before
	expiredLeases  records // lease rows that a run may delete
	forbidden      bool    // a lease forbids deletion
	went           records
	wrong          []string
}

func (v *verdict) complain(format string, arguments ...any) {
	v.wrong = append(v.wrong, fmt.Sprintf(format, arguments...))
}

// cutoff takes the one that the run reports, if the clock and the retention can have given it.
func (v *verdict) cutoff() {
	kept := keptFor(v.job.Retention, v.job.ZoneMargin)
	first, last := cutoffAt(v.began, kept), cutoffAt(v.ended, kept)
	v.law.cutoff = last
	if v.told.report == nil || v.told.report.Cutoff == nil {
		return
	}
	v.law.cutoff = *v.told.report.Cutoff
	if v.law.cutoff.Before(first) || v.law.cutoff.After(last) {
		v.complain("the cutoff is %s, and the clock showed from %s to %s less the time that records are kept", v.law.cutoff, first, last)
	}
}

// table checks what became of each record, whatever the report says.
func (v *verdict) table() {
	for k, m := range v.went {
		_, due := v.due[k]
		_, expiredLease := v.expiredLeases[k]
		switch {
		case v.job.DryRun:
			v.complain("%v went in a dry run", k)
		case v.renewed[k]:
			v.complain("%v was renewed, and went", k)
		case !due && !expiredLease:
			v.complain("%v of %s went, which is not due: %s", k, m, v.why(k))
		}
	}
	for k, m := range v.after {
		was, found := v.before[k]
		switch {
		case v.unsure[k] || v.inserted[k] || v.renewed[k]:
		case !found && k.isLease() && v.disturbed == lateLease:
		case !found:
			v.complain("%v appeared", k)
		case m != was:
			v.complain("the time of %v changed from %s to %s", k, was, m)
		}
	}
	for k := range v.inserted {
		if _, found := v.after[k]; !found {
			v.complain("%v was inserted during the run, and went", k)
		}
	}
}

func (v *verdict) why(k key) string {
	if _, found := v.uncovered[k]; found {
		return "its transport is not declared"
	}
	return "it is not expired at " + v.law.cutoff.Format(time.RFC3339)
}

// counts compares the number that the run told last with what went.
func (v *verdict) counts() {
	if v.job.DryRun {
		return
	}
	least, most := v.told.rows, v.told.rows
	if v.told.report == nil || v.told.report.OutcomeUnknown {
		// Whether the last slice was committed is not known to a client that lost its connection.
		most += v.slice()
	}
	if v.disturbed == crashed {
		least = 0 // commits do not wait for the disk
	}
	if r := v.told.report; r != nil && r.OutcomeUnknown && r.Result != pruner.ResultFailed {
		v.complain("the outcome is not known, and the result is %s", r.Result)
	}
	if went := int64(len(v.went)); went < least || went > most {
		v.complain("%d records went, and the run told of %d (a slice is %d)", went, v.told.rows, v.slice())
	}
}

// slice is how many records one transaction can delete: whole pages, unless an index orders them.
func (v *verdict) slice() int64 {
	if v.ordered {
		return int64(v.job.BatchSize)
	}
	return int64(len(v.due))
}

// left are due records that are still there, and that nobody touched.
func (v *verdict) left() records {
	left := records{}
	for k, m := range v.due.without(v.went) {
		if !v.renewed[k] && !v.unsure[k] {
			left[k] = m
		}
	}
	return left
}

// result checks Done and Refused.
func (v *verdict) result() {
	r := v.told.report
	if r.RowsDeleted != v.told.rows {
		v.complain("the report says %d records, the last sign of progress %d", r.RowsDeleted, v.told.rows)
	}
	switch r.Result {
	case pruner.ResultDone:
		if left := len(v.left()); left > 0 && !v.job.DryRun && v.disturbed != crashed {
			v.complain("the run is done, and %d of %d due records are left, such as %v", left, len(v.due), anyOf(v.left()))
		}
		if left := v.expiredLeases.without(v.went); len(left) > 0 && !v.job.DryRun && v.disturbed == nothing {
			v.complain("the run is done, and %d expired leases are left, such as %v", len(left), anyOf(left))
		}
		touched := int64(len(v.renewed) + len(v.unsure))
		if due := int64(len(v.due)); v.job.DryRun && (r.RowsDeleted > due || r.RowsDeleted < due-touched) {
			v.complain("the dry run counts %d records, and %d are due", r.RowsDeleted, due)
		}
	case pruner.ResultRefused:
		if r.RowsDeleted != 0 && !v.obstacle.keepsSome() && v.disturbed != lateLease {
			v.complain("the run was refused after it deleted %d records", r.RowsDeleted)
		}
	case pruner.ResultTimeLimit, pruner.ResultFailed:
	default:
		v.complain("the result is %q", r.Result)
	}
	if left := int64(len(v.left())); r.Left != 0 && r.Left != left && v.disturbed != crashed && len(v.unsure) == 0 && !v.job.DryRun {
		v.complain("the report says that %d due records are left, and it is %d", r.Left, left)
	}
	if (r.Result == pruner.ResultFailed) != (v.told.err != "") {
		v.complain("the result is %s, and the error %q", r.Result, v.told.err)
	}
}

// undisturbed checks that the run did all that it could.
func (v *verdict) undisturbed() {
	r := v.told.report
	want := pruner.ResultDone
	switch {
	case v.obstacle.refused, v.forbidden:
		want = pruner.ResultRefused
	case v.obstacle.keepsSome() && r.Result == pruner.ResultRefused:
		return // before or after it deleted what it could
	case v.obstacle.keepsSome() && !v.job.DryRun && len(v.left()) > 0:
		if r.Result == pruner.ResultDone || r.Message == "" {
			v.complain("%d due records stay because %s, and the run is %s: %s", len(v.left()), v.obstacle.name, r.Result, r.Message)
		}
		return
	case v.job.MaxDuration < time.Minute && r.Reason == pruner.ReasonTimeLimit:
		want = pruner.ResultTimeLimit
	}
	if r.Result != want {
		v.complain("nothing disturbed the run (obstacle: %s), and it is %s (%s), not %s: %s", v.obstacle.name, r.Result, r.Reason, want, r.Message)
	}
}

func (o obstacle) keepsSome() bool { return len(o.make) > 0 && !o.refused }

func anyOf(r records) key {
	for k := range r {
		return k
	}
	return key{}
}

func (m moment) String() string {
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
