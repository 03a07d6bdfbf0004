//go:build integration

package controllers

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// keepsNeededRecords is the first invariant: a run deletes no record whose message can be redelivered.
func (s *installation) keepsNeededRecords(w *writer) {
	s.t.Helper()
	s.mustHaveRequiredRecords(fmt.Sprintf("the run of %s (%s)", w.name, w.kind))
}

// recognizesHandledMessages is the second invariant: the audit says handled of every handled message, unless
// the inbox was off or a person deleted the record.
func (s *installation) recognizesHandledMessages() {
	s.t.Helper()
	verdicts := s.verdicts()
	for _, m := range s.waiting {
		verdict, isListed := verdicts[m.id]
		must.Equal(s.t, isListed, m.server == s.server, "the audit lists the message", m.id)
		if _, hasRecord := s.required[m.id]; isListed && hasRecord && verdict != audit.Handled {
			s.fatalf("the audit says %s of the handled message %s", verdict, m.id)
		}
	}
}

// recordsToRenew returns the ids of the existing records whose messages wait in a queue of the writer.
func (s *installation) recordsToRenew(w *writer) []string {
	s.t.Helper()
	var ids []string
	for _, m := range s.waiting {
		if m.server == w.server {
			ids = append(ids, m.id)
		}
	}
	return pgtest.Values[string](s.t, s.conn, "SELECT message_id FROM messenger_inbox WHERE message_id = ANY ($1)", ids)
}

// renewedRecords is the third invariant: after a run that exits with 0, none of the records that
// recordsToRenew returned before the run is older than the renewal threshold.
func (s *installation) renewedRecords(w *writer, ids []string) {
	s.t.Helper()
	const selectStale = "SELECT unnest($1::text[]) EXCEPT SELECT message_id FROM messenger_inbox WHERE handled_at >= $2"
	if stale := pgtest.Values[string](s.t, s.conn, selectStale, ids, s.now.Add(-renewalThreshold)); len(stale) > 0 {
		s.fatalf("the run of %s (%s) exited with 0, but did not renew %q", w.name, w.kind, stale)
	}
}

// reportsLastingHold is the fourth invariant: a run that leaves a record for over a week after its expiry says so.
func (s *installation) reportsLastingHold(w *writer) {
	s.t.Helper()
	const selectOverdue = "SELECT EXISTS (SELECT FROM messenger_inbox WHERE consumer = ANY ($1) AND handled_at < $2)"
	weekAgo := s.now.Add(-s.start.retention().pruneAfter - 7*day)
	if !pgtest.Value[bool](s.t, s.conn, selectOverdue, policy.CoveredTransports(&w.spec), weekAgo) {
		s.silentRuns = 0
		return
	}
	reported := w.lastRun.stdout != ""
	if w.kind == byOperator {
		reported = w.resource.Status.Pruning.LastRun.LastingHold
	}
	if reported {
		s.silentRuns = 0
		return
	}
	const runsBetweenThreeMarks = 3 // These runs merely await a mark. With one queue table, every run is a mark.
	s.silentRuns++
	if s.server == nil || s.silentRuns > runsBetweenThreeMarks {
		s.fatalf("the run of %s (%s) is silent about records that expired over a week ago", w.name, w.kind)
	}
}

// settlingDays is how long a history may show.
const settlingDays = 10

// leavesNoTrace is the fifth invariant: after settlingDays, the table has one lease row, and the active writer
// behaves like a fresh installation. Only a real loss may have to be acknowledged first. The writer must also
// react to later like a fresh one, unless that is zero.
func (s *installation) leavesNoTrace(later action) {
	s.t.Helper()
	s.passDays(settlingDays)
	if rows := pgtest.Values[string](s.t, s.conn, selectLeaseIDs); len(rows) != 1 {
		s.t.Errorf("after the history, the lease rows are %q, want one", rows)
	}
	fresh := freshBehaviorOf(s.t, setup{first: s.active.kind, redis: s.server != nil, noPeriod: s.start.noPeriod}, later)
	s.acknowledgeLoss()
	if !s.behavesLike(fresh.settled, "after the history") || later.play == nil {
		return
	}
	later.play(s)
	s.behavesLike(fresh.later, fmt.Sprintf("after %q", later.name))
}

// behavior is what a user sees of the active writer after its run.
type behavior struct {
	// OldestRecord is the age of the oldest record that was never renewed.
	OldestRecord string
	RunExitCode  int
	// RunPrints is true if cron would send a mail.
	RunPrints     bool
	CheckExitCode int
	// CheckWarnings and ResourceWarnings are lists of reasons.
	CheckWarnings, ResourceWarnings string
	// NoRecord is the number of waiting messages with that verdict.
	NoRecord int
}

func (s *installation) behavior() behavior {
	s.t.Helper()
	w := s.active
	oldest := pgtest.Value[time.Time](s.t, s.conn,
		"SELECT min(handled_at) FROM messenger_inbox WHERE consumer = 'orders' AND message_id <> ALL ($1)", s.failedIDs)
	exitCode, warnings := s.check(w)
	seen := behavior{
		OldestRecord:  s.describeAge(s.now.Sub(oldest)),
		RunExitCode:   w.lastRun.exitCode,
		RunPrints:     w.lastRun.stdout+w.lastRun.stderr != "",
		CheckExitCode: exitCode,
		CheckWarnings: warningReasons(warnings),
	}
	for _, verdict := range s.verdicts() {
		if verdict == audit.NoRecord {
			seen.NoRecord++
		}
	}
	if w.resource != nil {
		seen.ResourceWarnings = warningReasons(w.resource.Status.Warnings)
	}
	return seen
}

// describeAge formats the age of the oldest record. With Redis, every second daily run is a mark, so the age
// alternates.
func (s *installation) describeAge(age time.Duration) string {
	const threeMarks = 5*day + renewalThreshold
	reachedPeriod := age >= s.start.retention().pruneAfter-10*time.Minute
	if s.server != nil && reachedPeriod && age <= threeMarks {
		return "between the period and three marks"
	}
	return age.String()
}

func (s *installation) behavesLike(fresh behavior, when string) bool {
	s.t.Helper()
	got := s.behavior()
	if got != fresh {
		s.t.Errorf("%s, the writer differs from a fresh installation:\n  got %+v\nfresh %+v\n%s", when, got, fresh, s.messages())
	}
	return got == fresh
}

// check runs inbox check with the writer's manifest.
func (s *installation) check(w *writer) (exitCode int, warnings []v1alpha1.Warning) {
	s.t.Helper()
	result := s.command(w.server, "check", "-o", "json", "-f", w.file)
	var report struct {
		Inboxes []v1alpha1.MessagingInboxStatus
	}
	must.Succeed(s.t, json.Unmarshal([]byte(result.stdout), &report))
	return result.exitCode, report.Inboxes[0].Warnings
}

func warningReasons(warnings []v1alpha1.Warning) string {
	var reasons []string
	for _, warning := range warnings {
		if warning.Critical {
			warning.Reason = critical(warning.Reason)
		}
		reasons = append(reasons, warning.Reason)
	}
	return strings.Join(reasons, ", ")
}

// messages returns what the writers tell their user: in a resource's status, or through the CLI.
func (s *installation) messages() string {
	s.t.Helper()
	var text strings.Builder
	for _, w := range s.writers() {
		fmt.Fprintf(&text, "%s (%s):\n", w.name, w.kind)
		if w.kind == byCron {
			text.WriteString(w.lastRun.stderr)
		} else {
			text.WriteString(describe(w.resource))
			for _, warning := range w.resource.Status.Warnings {
				fmt.Fprintf(&text, "  %s: %s\n", warning.Reason, warning.Message)
			}
		}
		text.WriteString(s.command(w.server, "check", "-f", w.file).stdout)
	}
	return text.String()
}

// acknowledgeLoss acknowledges a loss on the active resource. That warning lasts while failed messages wait.
func (s *installation) acknowledgeLoss() {
	s.t.Helper()
	if s.active.kind == byCron {
		return
	}
	s.inbox = s.active.resource
	for _, warning := range s.inbox.Status.Warnings {
		if warning.Reason == v1alpha1.ReasonRecordsLost && s.lostRecords {
			must.Contain(s.t, warning.Message, v1alpha1.AcknowledgeAnnotation+"="+warning.ID)
			s.acknowledge(s.t, warning.ID)
		}
	}
	s.active.resource = s.inbox
}

// freshBehavior is the behavior of an installation without a history: after settlingDays, and after
// one more action.
type freshBehavior struct{ settled, later behavior }

// freshKey identifies an installation without a history, and the name of its later action.
type freshKey struct {
	setup
	later string
}

// freshBehaviors caches the results of freshBehaviorOf.
var freshBehaviors = struct {
	sync.Mutex
	known map[freshKey]freshBehavior
}{known: map[freshKey]freshBehavior{}}

// freshBehaviorOf plays an installation without a history in a database of its own. later may be zero.
func freshBehaviorOf(t *testing.T, start setup, later action) freshBehavior {
	t.Helper()
	freshBehaviors.Lock()
	defer freshBehaviors.Unlock()
	key := freshKey{start, later.name}
	if fresh, known := freshBehaviors.known[key]; known {
		return fresh
	}
	site := newInstallation(t, start)
	site.passDays(settlingDays)
	fresh := freshBehavior{settled: site.behavior()}
	// Records are written at full hours, so the oldest one is ten minutes younger than the period.
	// NoRecord is the control of the second invariant: each day's ordinary failure may be retried.
	healthy := behavior{OldestRecord: site.describeAge(start.retention().pruneAfter - 10*time.Minute), NoRecord: int(retryAfter / day)}
	if fresh.settled != healthy {
		t.Fatalf("a fresh installation shows %+v, want %+v\n%s", fresh.settled, healthy, site.messages())
	}
	if later.play != nil {
		later.play(site)
		fresh.later = site.behavior()
	}
	freshBehaviors.known[key] = fresh
	return fresh
}
