//go:build integration

package controllers

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// keepsNeededRecords is the first invariant: a run deletes no record whose message can be redelivered.
func (s *installation) keepsNeededRecords(w *writer) {
	s.t.Helper()
	s.mustHaveRequiredRecords(fmt.Sprintf("the run of %s (%s)", w.name, w.kind))
}

// invitesNoSecondHandling is the second invariant: the audit never says not-handled of a handled message.
func (s *installation) invitesNoSecondHandling() {
	s.t.Helper()
	verdicts := s.verdicts()
	for _, m := range s.waiting {
		verdict, isListed := verdicts[m.id]
		must.Equal(s.t, isListed, m.server == s.server, "the audit lists the message", m.id)
		if m.handled && verdict == audit.NotHandled {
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
	threshold := redelivery.NewScans(day, false).Threshold
	if stale := pgtest.Values[string](s.t, s.conn, selectStale, ids, s.now.Add(-threshold)); len(stale) > 0 {
		s.fatalf("the run of %s (%s) exited with 0, but did not renew %q", w.name, w.kind, stale)
	}
}

// settlingDays is how long a history, or a command that repairs it, may show.
const settlingDays = 10

// leavesNoTrace is the fourth invariant: after settlingDays, the active writer behaves like a fresh
// installation, or a message names a command after which it does. The same must then hold for later,
// unless that is zero.
func (s *installation) leavesNoTrace(later action) {
	s.t.Helper()
	if slices.ContainsFunc(s.paused, s.delaysDeletion) {
		deletePaused.play(s)
	}
	s.passDays(settlingDays)
	fresh := freshBehaviorOf(s.t, setup{first: s.active.kind, redis: s.server != nil, noPeriod: s.start.noPeriod}, later)
	if s.behavior() != fresh.settled && s.followAdvice() {
		for days := 0; days < settlingDays && s.behavior() != fresh.settled; days++ {
			s.passDays(1)
		}
	}
	if !s.behavesLike(fresh.settled, "after the history") || later.play == nil {
		return
	}
	if len(s.paused) > 0 { // While a lease is being written, it rightly explains deletions.
		deletePaused.play(s)
		s.passDays(2)
	}
	later.play(s)
	if s.behavior() != fresh.later {
		// A lease that never scanned is ignored only while we declare the same transports and queues.
		s.followAdvice()
	}
	s.behavesLike(fresh.later, fmt.Sprintf("after %q", later.name))
}

// delaysDeletion reports whether a paused writer delays deletion until it is deleted, as documented. Nothing
// supersedes a lease with a Redis queue, or a lease that has never scanned and has other transports than ours.
func (s *installation) delaysDeletion(paused *writer) bool {
	sameTransports := slices.Equal(policy.CoveredTransports(&paused.spec), policy.CoveredTransports(&s.active.spec))
	return paused.server != nil || paused.suspendedUnused && !sameTransports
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
	// NotHandled is the number of waiting messages with that verdict.
	NotHandled int
}

func (s *installation) behavior() behavior {
	s.t.Helper()
	w := s.active
	oldest := pgtest.Value[time.Time](s.t, s.conn,
		"SELECT min(handled_at) FROM messenger_inbox WHERE consumer = 'orders' AND message_id <> ALL ($1)", s.failedIDs)
	exitCode, warnings := s.check(w)
	seen := behavior{
		OldestRecord:  s.now.Sub(oldest).String(),
		RunExitCode:   w.lastRun.exitCode,
		RunPrints:     w.lastRun.stdout+w.lastRun.stderr != "",
		CheckExitCode: exitCode,
		CheckWarnings: warningReasons(warnings),
	}
	for _, verdict := range s.verdicts() {
		if verdict == audit.NotHandled {
			seen.NotHandled++
		}
	}
	if w.resource != nil {
		seen.ResourceWarnings = warningReasons(w.resource.Status.Warnings)
	}
	return seen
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

// The complete commands that a message can name.
var (
	releaseAdvice     = regexp.MustCompile(`inbox (release-lease [0-9a-f]{10} -f \S+\.yaml)`)
	acknowledgeAdvice = regexp.MustCompile(`kubectl inbox acknowledge -n \S+ (\S+) ([\w-]+)`)
)

// followAdvice runs the commands that the messages name, and reports whether there were any. A message
// names only one lease, so it reads the messages again after each command.
func (s *installation) followAdvice() (followed bool) {
	s.t.Helper()
	const maxCommands = 10
	for range maxCommands {
		messages := s.messages()
		if advice := acknowledgeAdvice.FindStringSubmatch(messages); advice != nil {
			s.t.Log("Following the advice:", advice[0])
			s.acknowledgeFor(advice[1], advice[2])
		} else if advice = releaseAdvice.FindStringSubmatch(messages); advice != nil {
			s.t.Log("Following the advice:", advice[0])
			result := s.command(s.server, strings.Fields(advice[1])...)
			must.Equal(s.t, result.exitCode, runner.ExitDone, "the exit code of the advice: "+result.stderr)
		} else {
			return followed
		}
		followed = true
		for _, w := range s.writers() {
			s.run(w)
		}
	}
	s.t.Fatalf("after %d commands, the messages still name one:\n%s", maxCommands, s.messages())
	return followed
}

// acknowledgeFor acknowledges an id on the resource with the given name.
func (s *installation) acknowledgeFor(name, id string) {
	s.t.Helper()
	writers := s.writers()
	s.inbox = writers[slices.IndexFunc(writers, func(w *writer) bool { return w.name == name })].resource
	s.acknowledge(s.t, id)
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
	// NotHandled is the control of the second invariant: each day's ordinary failure may be retried.
	healthy := behavior{OldestRecord: (start.retention().pruneAfter - 10*time.Minute).String(), NotHandled: int(retryAfter / day)}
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
