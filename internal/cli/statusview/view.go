// Package statusview renders the status of MessagingInbox resources as text.
package statusview

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/policy"
)

// Options control the output.
type Options struct {
	// Now is the reference time for ages.
	Now time.Time
	// Wide also shows the messages of conditions that need no attention.
	Wide bool
	Palette
}

// view collects rows and aligns their columns. An empty row starts a new table.
type view struct {
	Options
	text strings.Builder
}

func (v *view) row(cells ...string) {
	for i := range cells {
		cells[i] = display.OneLine(cells[i]) // text from a server must not control the terminal
	}
	v.coloredRow(cells...)
}

// coloredRow is row for cells that have passed the palette or display.OneLine.
func (v *view) coloredRow(cells ...string) {
	v.text.WriteString(strings.TrimRight(strings.Join(cells, "\t"), "\t") + "\n")
}

func (v *view) aligned() string {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprint(table, v.text.String()) // A write to a builder cannot fail.
	_ = table.Flush()
	return out.String()
}

// List returns one line for each resource.
func List(inboxes []v1alpha1.MessagingInbox, options Options) string {
	v := &view{Options: options}
	v.row("NAMESPACE", "NAME", "STATUS")
	for i := range inboxes {
		inbox := &inboxes[i]
		v.coloredRow(inbox.Namespace, inbox.Name, v.readiness(inbox, listedConcerns(inbox)))
	}
	return v.aligned()
}

// listedConcerns omits the gaps in coverage that the spec declares, as kubectl get does. They are permanent,
// and would hide the resource's other states.
func listedConcerns(inbox *v1alpha1.MessagingInbox) []metav1.Condition {
	concerns := policy.Concerns(inbox.Status.Conditions)
	if policy.HasUndeclaredRecords(inbox) {
		return concerns
	}
	return slices.DeleteFunc(concerns, func(c metav1.Condition) bool { return c.Type == v1alpha1.ConditionCoverageComplete })
}

// Show returns the status of one resource.
func Show(inbox *v1alpha1.MessagingInbox, options Options) string {
	v := &view{Options: options}
	status := &inbox.Status
	v.row("Name:", inbox.Namespace+"/"+inbox.Name)
	v.coloredRow("Status:", v.readiness(inbox, policy.Concerns(status.Conditions)))
	v.retention(status.Retention)
	v.longPeriod(&inbox.Spec)
	if t := status.Table; t != nil {
		v.row("Table:", "about "+display.GroupedCount(t.Rows, "row")+", "+size(t.Bytes)+v.clause("oldest record", t.OldestRecord))
	}
	v.renewal(status)
	if p := status.Pruning; p != nil {
		last := "no run yet"
		if p.LastRun != nil {
			last = fmt.Sprintf("%s (%s)", runOutcome(p.LastRun), v.when(&p.LastRun.CompletedAt))
		}
		v.row("Pruning:", last+v.clause("next run", p.NextRun))
		v.runMessage(p.LastRun)
	}
	if len(status.Conditions) > 0 {
		v.transports(status.Transports)
		v.conditions(status.Conditions, status.Warnings)
	}
	return v.aligned()
}

// runMessage writes the message of the last run if it left expired records, because only the run knows the cause.
func (v *view) runMessage(run *v1alpha1.PruningRun) {
	if run == nil || run.Message == "" {
		return
	}
	if v.Wide || run.LastingHold || run.HoldUntil != nil {
		v.row("Last run:", run.Message)
	}
}

func (v *view) readiness(inbox *v1alpha1.MessagingInbox, concerns []metav1.Condition) string {
	ready := meta.FindStatusCondition(inbox.Status.Conditions, v1alpha1.ConditionReady)
	due, missed := missedReconcile(inbox, v.Now)
	stuck := stuckOutbox(inbox.Status.Renewal)
	switch {
	case ready == nil:
		return v.Caution("Not reconciled. Check that an operator watches this namespace.")
	case inbox.Status.ObservedGeneration != inbox.Generation:
		return v.Caution("Out of date: the spec has changed. If this persists, check that the operator is running.")
	case missed:
		return v.Caution("Out of date: an update was due " + v.when(due) + ". Check that the operator is running.")
	case ready.Status != metav1.ConditionTrue:
		return v.Bad("Not ready (" + ready.Reason + ")")
	case len(inbox.Status.Warnings) > 0 && inbox.Status.Warnings[0].Critical:
		return v.Bad("Ready, with a critical warning (" + inbox.Status.Warnings[0].Reason + ")")
	case inbox.Spec.Suspend:
		return v.Caution("Ready, suspended")
	case len(concerns) > 0 && concerns[0].Status == metav1.ConditionFalse:
		return v.Caution("Ready, with a warning (" + concerns[0].Reason + ")")
	case stuck != nil:
		return v.Caution(fmt.Sprintf("Ready, but outbox %q was %s overdue at the last scan. Check that its relay is running.",
			stuck.Transport, duration.HumanDuration(stuck.Overdue.Duration)))
	case inbox.Spec.Pruning.Suspend:
		return v.Caution("Ready, pruning suspended")
	case policy.NothingRecorded(&inbox.Status):
		return v.Caution("Ready, but Symfony has recorded nothing yet")
	default:
		return v.Good("Ready")
	}
}

// outboxStuckAfter is the threshold of the alert InboxOutboxStuck.
const outboxStuckAfter = 30 * time.Minute

// stuckOutbox returns the most overdue outbox if it is stuck, or nil. renewal may be nil.
func stuckOutbox(renewal *v1alpha1.RenewalStatus) *v1alpha1.ScannedOutbox {
	if renewal == nil || len(renewal.Outboxes) == 0 {
		return nil
	}
	if mostOverdue := &renewal.Outboxes[0]; mostOverdue.Overdue.Duration >= outboxStuckAfter {
		return mostOverdue
	}
	return nil
}

// Ages formats the required retention, the application period and the age at which runs prune.
func Ages(status *v1alpha1.RetentionStatus) string {
	text := "required " + length(status.Required) + ", application period " + length(status.ApplicationPeriod)
	if status.PruneAfter != nil {
		text += ", prune after " + length(status.PruneAfter)
	}
	return text
}

func (v *view) retention(status *v1alpha1.RetentionStatus) {
	if status == nil {
		return
	}
	v.row("Retention:", Ages(status))
}

// longPeriod says that some records never reach the period. RetentionSafe says so too, but it is True, so
// only the wide view has its message.
func (v *view) longPeriod(spec *v1alpha1.MessagingInboxSpec) {
	application := spec.Retention.GetApplicationPeriod()
	if policy.Period(spec) > application {
		v.row("", "Symfony deletes records after "+display.Duration(application)+" on at least one transport.")
	}
}

func (v *view) renewal(status *v1alpha1.MessagingInboxStatus) {
	r := status.Renewal
	if r == nil {
		return
	}
	text := "no complete scan yet"
	if r.LastScan != nil {
		text = "last scan " + v.when(r.LastScan)
	}
	v.row("Renewal:", text+v.clause("deadline", r.Deadline))
	if p := status.Pruning; p != nil && p.LastRun != nil && p.LastRun.Scan != nil {
		for _, q := range p.LastRun.Scan.Queues {
			v.row("Queue:", strings.TrimSpace(q.Source+" "+q.Queue)+", "+display.Grouped(q.Messages)+" waiting"+
				v.clause("oldest", q.OldestMessage))
		}
	}
	for _, outbox := range r.Outboxes {
		backlog := display.Grouped(outbox.Waiting) + " due at the last scan"
		if outbox.Waiting > 0 {
			backlog += ", oldest " + duration.HumanDuration(outbox.Overdue.Duration) + " overdue"
		}
		v.row("Outbox:", outbox.Transport+", "+backlog)
	}
}

func (v *view) transports(transports []v1alpha1.TransportStatus) {
	v.row()
	v.row("TRANSPORT", "INBOX", "WINDOW", "LAST RECORD")
	for _, t := range transports {
		inbox := "-"
		if t.Covered {
			inbox = "yes"
		}
		v.row(t.Name, inbox, length(t.Window), v.lastRecord(t.LastRecord))
	}
}

// lastRecord gives no exact age for a recent record, because a busy transport has written newer ones since
// the last reconcile.
func (v *view) lastRecord(t *metav1.Time) string {
	if t != nil && v.Now.Sub(t.Time) < time.Hour {
		return "within 1h"
	}
	return v.when(t)
}

// conditions writes a table of the checks, followed by the messages that need attention and the warnings.
func (v *view) conditions(all []metav1.Condition, warnings []v1alpha1.Warning) {
	v.row()
	v.coloredRow("CONDITION", v.Neutral("STATUS"), "REASON")
	for _, c := range all {
		v.coloredRow(display.OneLine(c.Type), v.State(&c), display.OneLine(c.Reason))
	}
	if !v.Wide {
		all = append(connectionToCheck(all, warnings), policy.Concerns(all)...)
	}
	for _, c := range all {
		if c.Type != v1alpha1.ConditionRecordsProtected || len(warnings) == 0 { // It repeats the first warning.
			v.row()
			v.row(c.Type + ": " + c.Message)
		}
	}
	for i := range warnings {
		v.row()
		v.coloredRow(Warning(&warnings[i], v.Now, v.Palette))
	}
}

// connectionToCheck returns DatabaseReachable if the Secret may name the wrong database, because its message
// has the host and the database. A wrong database looks like a loss or a missing table. If the condition is
// not True, it returns nil, because policy.Concerns then includes it.
func connectionToCheck(all []metav1.Condition, warnings []v1alpha1.Warning) []metav1.Condition {
	lost := slices.ContainsFunc(warnings, func(w v1alpha1.Warning) bool { return w.Reason == v1alpha1.ReasonRecordsLost })
	mayBeWrong := lost || meta.IsStatusConditionFalse(all, v1alpha1.ConditionSchemaReady)
	if !mayBeWrong || !meta.IsStatusConditionTrue(all, v1alpha1.ConditionDatabaseReachable) {
		return nil
	}
	return []metav1.Condition{*meta.FindStatusCondition(all, v1alpha1.ConditionDatabaseReachable)}
}

// Warning formats a warning as one line.
func Warning(w *v1alpha1.Warning, now time.Time, palette Palette) string {
	traits := "not critical"
	paint := palette.Caution
	if w.Critical {
		traits = "critical"
		paint = palette.Bad
	}
	if w.Until != nil {
		traits += fmt.Sprintf(", ends %s at %s", (&view{Options: Options{Now: now}}).when(w.Until), w.Until.UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("%s (%s): %s", paint("Warning "+w.Reason), traits, display.OneLine(w.Message))
}

// runOutcome summarizes a pruning run.
func runOutcome(run *v1alpha1.PruningRun) string {
	outcome := display.GroupedCount(run.RowsDeleted, "record") + " deleted"
	switch {
	case run.RenewOnly:
		outcome = "deletion skipped"
	case run.Uncounted:
		outcome = "at least " + outcome
	}
	if run.Scan != nil {
		outcome = display.GroupedCount(run.Scan.RecordsRenewed, "record") + " renewed, " + outcome
	}
	if run.Duration != nil {
		outcome += " in " + run.Duration.Duration.String()
	}
	return string(run.Result) + ", " + outcome
}

// clause formats an optional time, such as ", deadline in 5d".
func (v *view) clause(label string, t *metav1.Time) string {
	if t == nil {
		return ""
	}
	return ", " + label + " " + v.when(t)
}

func (v *view) when(t *metav1.Time) string {
	switch {
	case t == nil:
		return "-"
	case t.After(v.Now):
		return "in " + duration.HumanDuration(t.Sub(v.Now))
	default:
		return duration.HumanDuration(v.Now.Sub(t.Time)) + " ago"
	}
}

func length(d *v1alpha1.CompactDuration) string {
	if d == nil {
		return "unbounded"
	}
	return display.Duration(d.Round(time.Second))
}

// reconcileSlack is how long a scheduled run may be overdue before the status is shown as out of
// date. It allows for load, a leader change and clock skew.
const reconcileSlack = 5 * time.Minute

// missedReconcile reports whether the next scheduled run is overdue. An unchanged status is
// never rewritten, so this is the only sign that the operator has stopped.
func missedReconcile(inbox *v1alpha1.MessagingInbox, now time.Time) (due *metav1.Time, missed bool) {
	if pruning := inbox.Status.Pruning; pruning != nil {
		due = pruning.NextRun
	}
	return due, due != nil && now.Sub(due.Time) > reconcileSlack
}

// size formats bytes in binary units, such as 1.5 KiB.
func size(bytes int64) string {
	value := float64(bytes)
	unit := "B"
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if value < 1024 {
			break
		}
		value /= 1024
		unit = larger
	}
	if unit == "B" || value >= 100 {
		return fmt.Sprintf("%.0f %s", value, unit)
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}
