package screen

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	human "k8s.io/apimachinery/pkg/util/duration"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/figures"
)

// activity shows the database, the table, the last and the next run, and the last drill, a line each.
func (s *screen) activity() {
	s.text.WriteByte('\n')
	s.labelled("Database  ", s.databaseLine())
	s.labelled("Table     ", s.tableLine())
	s.labelled("Pruning   ", s.pruningLine())
	s.labelled("Drill     ", s.drillLine())
}

func (s *screen) labelled(label, text string) {
	wrapped := wrap(text, label, strings.Repeat(" ", len(label)), s.options.Width)
	s.text.WriteString(s.paint(bold, strings.TrimRight(label, " ")) + strings.TrimPrefix(wrapped, strings.TrimRight(label, " ")))
}

// databaseLine says how fresh it is what the status says of the database.
func (s *screen) databaseLine() string {
	reachable := meta.FindStatusCondition(s.inbox.Status.Conditions, v1alpha1.ConditionDatabaseReachable)
	switch {
	case reachable == nil || reachable.Status == metav1.ConditionUnknown:
		return "not looked at"
	case reachable.Status == metav1.ConditionTrue:
		return fmt.Sprintf("answers; a failure is usually reported within %s", duration(assessment.DatabaseNoticed))
	}
	line := "out of reach for " + age(s.options.Now.Sub(reachable.LastTransitionTime.Time))
	if known := s.inbox.Status.Database; known != nil && known.LastAnswer != nil {
		line += ", last answered " + s.ago(known.LastAnswer)
	}
	return line
}

func (s *screen) tableLine() string {
	name := printable(fmt.Sprintf("%s.%s", s.inbox.Spec.Database.Schema, s.inbox.Spec.Table.Name))
	table := assessment.TableFigures(s.inbox.Status.Table)
	if table == nil {
		return name + ", not measured yet"
	}
	line := name
	for _, figure := range figures.OfTable {
		if figure.Say == nil {
			continue
		}
		if said := figure.Say(table, words{s.options.Now}); said != "" {
			line += ", " + said
		}
	}
	return line
}

// words write the values of figures.
type words struct{ now time.Time }

func (words) Count(rows int64) string   { return grouped(rows) }
func (words) Size(bytes int64) string   { return size(bytes) }
func (w words) Ago(at time.Time) string { return age(w.now.Sub(at)) + " ago" }

func (s *screen) pruningLine() string {
	status := s.inbox.Status.Pruning
	if status == nil {
		return "no run yet"
	}
	line := "no run yet"
	if last := status.LastRun; last != nil {
		line = fmt.Sprintf("last %s: %s", s.ago(&last.CompletedAt), RunOutcome(last))
	}
	if dry := status.LastDryRun; dry != nil && (status.LastRun == nil || dry.CompletedAt.After(status.LastRun.CompletedAt.Time)) {
		line += fmt.Sprintf("; tried %s: %s", s.ago(&dry.CompletedAt), RunOutcome(dry))
	}
	return line + s.next(status.NextRun, s.whyNoPruning())
}

// whyNoPruning is said when no next run is known.
func (s *screen) whyNoPruning() string {
	if s.inbox.Spec.Suspend || s.inbox.Spec.Pruning.Suspend {
		return "paused"
	}
	return "none is planned"
}

// RunOutcome is what a pruning run came to, in a few words.
func RunOutcome(run *v1alpha1.PruningRun) string {
	outcome := fmt.Sprintf("%s, %s rows deleted", run.Result, grouped(run.RowsDeleted))
	switch {
	case run.Uncounted && run.RowsDeleted == 0:
		outcome = string(run.Result) + ", no deletion was reported"
	case run.Uncounted:
		outcome = fmt.Sprintf("%s, %s or more rows deleted", run.Result, grouped(run.RowsDeleted))
	}
	if run.DryRun {
		outcome = fmt.Sprintf("%s, dry run, %s rows are expired and none was deleted", run.Result, grouped(run.RowsDeleted))
	}
	if run.Duration != nil {
		outcome += " in " + run.Duration.Duration.String()
	}
	outcome += paceOf(run)
	var uncovered int64
	var names []string
	for _, kept := range run.Uncovered {
		uncovered += kept.Records
		names = append(names, printable(kept.Transport))
	}
	if more := len(names) - 3; more > 0 {
		names = append(names[:3], fmt.Sprintf("and %d more", more))
	}
	if uncovered > 0 {
		outcome += fmt.Sprintf(", %s expired rows kept of transports without a window (%s)", grouped(uncovered), strings.Join(names, ", "))
	}
	return outcome
}

// yieldedTo says what a run waited for.
var yieldedTo = map[string]string{
	"OtherSessions": "beside other sessions at work",
	"Pace":          "with its fixed pace",
	"Locks":         "waiting for locks",
	"Replicas":      "waiting for replicas",
}

// paceOf says which share of its time a run worked and why not more, and how far behind it was.
func paceOf(run *v1alpha1.PruningRun) string {
	said := ""
	if why, known := yieldedTo[run.YieldedTo]; known && run.WorkedPercent != nil {
		said = fmt.Sprintf(", at work %d%% of the time %s", *run.WorkedPercent, why)
	}
	if run.Behind != nil {
		said += ", behind by " + run.Behind.Duration.String()
	}
	return said
}

func (s *screen) drillLine() string {
	status := s.inbox.Status.Drill
	line := "none yet"
	if status != nil && status.LastRun != nil {
		line = fmt.Sprintf("last %s: %s", s.ago(status.LastRun), drillOutcome(status))
	}
	if s.inbox.Spec.Drill.Schedule == nil {
		return line + "; no schedule is declared"
	}
	var next *metav1.Time
	if status != nil {
		next = status.NextRun
	}
	return line + s.next(next, "none is planned")
}

// drillOutcome is what a drill came to, in a few words.
func drillOutcome(status *v1alpha1.DrillStatus) string {
	outcome := DrillVerdict(string(status.Result), status.Reason)
	if len(status.Checks) > 0 {
		outcome += fmt.Sprintf(", %d of %d checks passed", passedChecks(status), len(status.Checks))
	}
	return outcome
}

// DrillVerdict is the result, and its reason when that says more.
func DrillVerdict(result, reason string) string {
	if result == string(v1alpha1.DrillProven) || reason == "" {
		return result
	}
	return fmt.Sprintf("%s (%s)", result, printable(reason))
}

func passedChecks(status *v1alpha1.DrillStatus) int {
	passed := 0
	for _, check := range status.Checks {
		if check.Passed {
			passed++
		}
	}
	return passed
}

func (s *screen) next(at *metav1.Time, otherwise string) string {
	if at == nil {
		return "; next: " + otherwise
	}
	if wait := at.Sub(s.options.Now); wait > 0 {
		return "; next in " + age(wait)
	}
	return "; next is due"
}

func (s *screen) ago(at *metav1.Time) string { return ago(s.options.Now, at) }

func ago(now time.Time, at *metav1.Time) string { return age(now.Sub(at.Time)) + " ago" }

// age is as kubectl prints it: 3m5s, 6d, 2y.
func age(d time.Duration) string { return human.HumanDuration(max(d, 0)) }

// grouped prints 1234567 as 1,234,567.
func grouped(n int64) string {
	digits := strconv.FormatInt(n, 10)
	first := 1
	if n < 0 {
		first = 2
	}
	for i := len(digits) - 3; i >= first; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// size prints bytes in the largest binary unit of which there is at least one.
func size(bytes int64) string {
	value, unit := float64(bytes), "B"
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if value < 1024 {
			break
		}
		value, unit = value/1024, larger
	}
	if unit == "B" || value >= 100 {
		return fmt.Sprintf("%.0f %s", value, unit)
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}
