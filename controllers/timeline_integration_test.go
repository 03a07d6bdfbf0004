//go:build integration

// The timeline_* files are one simulator. Its core is the type timeline, which plays an application and
// the real reconciler on a simulated clock. Two suites build on it:
//
//   - timeline_year_* (TestYear_*) plays events that happen to one resource, such as a restore or an
//     outage. To add an event, write a yearEvent.
//   - timeline_history_* (TestHistory_*) plays what people do, such as a rename or a move to cron, and
//     compares the result with a fresh installation. To add a step, write an action.
//
// docs/development/testing.md lists what each suite checks and omits.

package controllers

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const day = 24 * time.Hour

// timelineStart is a Monday. It lies in the past, because a run refuses a database whose clock is
// ahead of its own.
var timelineStart = time.Date(2024, time.January, 8, 11, 50, 0, 0, time.UTC)

// rarely is the time between two messages of the transport "mail". It exceeds Symfony's default retention.
const rarely = 12 * day

// trafficStart is the full hour, about four days before timelineStart, from which all traffic is timed.
var trafficStart = timelineStart.Add(-4 * day).Truncate(time.Hour)

// defaultWindow is the redelivery window of a transport with default settings.
const defaultWindow = 47 * time.Hour

// renewalThreshold is the age at which a run with default settings renews a record.
const renewalThreshold = 12 * time.Hour

// timeline plays a Symfony application and the operator on a simulated clock. After every reconcile
// and every garbage collection, it checks Ready and that no required record is missing.
type timeline struct {
	*harness
	t    *testing.T
	conn *pgx.Conn
	// stride is the longest time between two pruning runs.
	stride time.Duration
	// symfonyRetention is the inbox.retention of the running workers, which may differ from the spec.
	symfonyRetention time.Duration
	// traffic maps each transport of the application to the time between its messages, in whole hours.
	traffic map[string]time.Duration
	// inboxOff is true while the workers handle messages without recording them.
	inboxOff bool
	// ready is the expected reason of Ready.
	ready string
	// required maps a message id to the last time at which the message can be redelivered.
	required map[string]time.Time
	// deleted is the number of records that the operator deleted in the last step.
	deleted int64
	// collected is the number of records that Symfony has deleted.
	collected int64
}

// newTimeline creates a resource for an application that has run for three days, and plays one more
// day.
func newTimeline(t *testing.T, spec string) *timeline {
	t.Helper()
	l := newUnmanagedTimeline(t, spec)
	l.operate()
	l.pass(day)
	return l
}

// newUnmanagedTimeline is like newTimeline, but stops before the first reconcile.
func newUnmanagedTimeline(t *testing.T, spec string) *timeline {
	t.Helper()
	l := &timeline{
		harness: newHarnessAt(t, spec, timelineStart), t: t, stride: day, ready: v1alpha1.ReasonSucceeded,
		required: map[string]time.Time{}, traffic: map[string]time.Duration{"orders": time.Hour, "mail": rarely},
	}
	l.conn, l.symfonyRetention = pgtest.Connect(t, l.target(t)), l.inbox.Spec.Retention.GetApplicationPeriod()
	l.Live, l.wallClock = backdatedReader{kube}, l.Clock
	l.events.Events = nil // discards events
	l.sql("SET allow_system_table_mods = on", symfony.InboxTable, symfony.InboxIndex)
	if policy.Renews(&l.inbox.Spec, 0) { // Runs would scan even an undeclared table.
		l.sql(symfony.MessagesTable)
	}
	l.setClock(timelineStart.Add(-3 * day))
	for _, builtIn := range []string{"now", "statement_timestamp", "clock_timestamp"} {
		l.defineClock(builtIn, "simulated_time()")
	}
	l.handle("mail", "welcome", trafficStart, defaultWindow) // the table's oldest record
	l.work(3 * day)
	return l
}

// backdatedReader dates the creation of each resource to the start of the timeline, because the API
// server's clock is real.
type backdatedReader struct{ client.Reader }

func (r backdatedReader) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	err := r.Reader.Get(ctx, key, object, options...)
	if inbox, ok := object.(*v1alpha1.MessagingInbox); ok {
		inbox.CreationTimestamp = metav1.NewTime(timelineStart)
	}
	return err
}

func (l *timeline) sql(statements ...string) {
	l.t.Helper()
	pgtest.Execute(l.t, l.conn, statements...)
}

// setClock stops the clocks of the manager and the database at the given time.
func (l *timeline) setClock(now time.Time) {
	l.t.Helper()
	l.now = now
	l.defineClock("simulated_time", "timestamptz '"+now.Format(time.RFC3339)+"'")
}

// defineClock defines a function in this database's catalog. A replaced built-in function takes effect
// because the planner inlines it. It must not change again, because cached plans ignore changes to
// built-in functions.
func (l *timeline) defineClock(name, expression string) {
	l.t.Helper()
	l.sql(fmt.Sprintf("CREATE OR REPLACE FUNCTION pg_catalog.%s() RETURNS timestamptz LANGUAGE sql STABLE AS $$ SELECT %s $$",
		name, expression))
}

// work lets time pass for the application alone. It handles the messages of l.traffic. Like Symfony, it
// collects the garbage only of transports that had a message.
func (l *timeline) work(d time.Duration) {
	l.t.Helper()
	end := l.now.Add(d)
	var used []string
	for at := l.now.Truncate(time.Hour).Add(time.Hour); !at.After(end); at = at.Add(time.Hour) {
		for transport, interval := range l.traffic {
			if at.Sub(trafficStart)%interval == 0 {
				l.handle(transport, transport+" "+at.Format(time.RFC3339), at, defaultWindow)
				used = append(used, transport)
			}
		}
	}
	l.setClock(end)
	const gc = "DELETE FROM messenger_inbox WHERE handled_at < $1 AND consumer = ANY ($2)"
	cutoff := end.Add(-l.symfonyRetention)
	l.collected += must.Get(l.conn.Exec(l.t.Context(), gc, cutoff, used)).Or(l.t).RowsAffected()
	l.mustHaveRequiredRecords("Symfony's garbage collection")
}

// handle inserts the record of a message that can be redelivered within window.
func (l *timeline) handle(transport, id string, at time.Time, window time.Duration) {
	l.t.Helper()
	if l.inboxOff {
		return
	}
	must.Get(l.conn.Exec(l.t.Context(), "INSERT INTO messenger_inbox VALUES ($1, $2, $3)", transport, id, at)).Or(l.t)
	l.required[id] = at.Add(window)
}

// enqueue puts a duplicate of a handled message into a Doctrine queue. Its record is required until
// drainQueues is called.
func (l *timeline) enqueue(queue, transport, id string) {
	l.t.Helper()
	l.handle(transport, id, l.now, 1000*day)
	headers, body := symfony.PHP(id)
	must.Get(l.conn.Exec(l.t.Context(), "INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, $3)",
		headers, body, queue)).Or(l.t)
}

// tripsEnd is when a message that makes two trips in a row is redelivered, counted from the last daily scan that saw
// it. Each trip takes 25 hours and spans two scans. Between the trips, the message waits for less than a day.
const tripsEnd = 4*day + 30*time.Minute

// startTwoTrips inserts the record of a message that the scan of this moment has seen, and that then makes two
// trips. The record was just too young to be renewed.
func (l *timeline) startTwoTrips() {
	l.t.Helper()
	const age = renewalThreshold - time.Minute
	l.handle("orders", "traveler "+l.now.Format(time.RFC3339), l.now.Add(-age), age+tripsEnd)
}

// drainQueues removes the waiting messages, which have the given ids.
func (l *timeline) drainQueues(ids ...string) {
	l.t.Helper()
	l.sql("DELETE FROM messenger_messages")
	for _, id := range ids {
		delete(l.required, id)
	}
}

// destroy runs statements that remove required records, and stops expecting those records.
func (l *timeline) destroy(statements ...string) {
	l.t.Helper()
	l.sql(statements...)
	var left []string
	if pgtest.Value[bool](l.t, l.conn, "SELECT to_regclass('messenger_inbox') IS NOT NULL") {
		left = pgtest.Values[string](l.t, l.conn, "SELECT message_id FROM messenger_inbox")
	}
	maps.DeleteFunc(l.required, func(id string, _ time.Time) bool { return !slices.Contains(left, id) })
}

func (l *timeline) mustHaveRequiredRecords(after string) {
	l.t.Helper()
	maps.DeleteFunc(l.required, func(_ string, until time.Time) bool { return until.Before(l.now) })
	if len(l.required) == 0 {
		return
	}
	missing := pgtest.Values[string](l.t, l.conn,
		"SELECT unnest($1::text[]) EXCEPT SELECT message_id FROM messenger_inbox ORDER BY 1", slices.Collect(maps.Keys(l.required)))
	if len(missing) > 0 {
		l.fatalf("%s deleted the required records %q", after, missing)
	}
}

// mustKeepUndeclaredRecords calls run, which must delete no record of a transport that the spec does not
// declare with an inbox, however old the record is.
func (l *timeline) mustKeepUndeclaredRecords(spec *v1alpha1.MessagingInboxSpec, run func()) {
	l.t.Helper()
	const count = "SELECT count(*) FROM messenger_inbox WHERE consumer <> ALL ($1)"
	declared := append(policy.CoveredTransports(spec), reserved.Lease)
	before := pgtest.Value[int](l.t, l.conn, count, declared)
	run()
	if deleted := before - pgtest.Value[int](l.t, l.conn, count, declared); deleted > 0 {
		l.fatalf("a run deleted %d records of undeclared transports", deleted)
	}
}

// operate reconciles, and executes the pruning Job if one is due.
func (l *timeline) operate() {
	l.t.Helper()
	l.reconcile()
	if l.deleted = 0; !l.hasActiveJob(l.t) {
		return
	}
	job := activeJob(l.t, l.jobs(l.t))
	env := runconfig.Env{runconfig.DatabasePrefix + runconfig.URLSuffix: l.target(l.t)}.ForCLI(v1alpha1.DatabaseSpec{})
	l.mustKeepUndeclaredRecords(&l.inbox.Spec, func() {
		report := must.Get(runner.Prune(l.t.Context(), configOf(l.t, job), env, nil)).Or(l.t)
		l.deleted = report.RowsDeleted
		l.finishJob(l.t, job, 0, &report)
	})
	l.mustHaveRequiredRecords("the pruning run")
	l.reconcile()
}

func (l *timeline) reconcile() {
	l.t.Helper()
	l.step(l.t)
	if ready := meta.FindStatusCondition(l.inbox.Status.Conditions, v1alpha1.ConditionReady); ready.Reason != l.ready ||
		(ready.Status == metav1.ConditionTrue) != (l.ready == v1alpha1.ReasonSucceeded) {
		l.fatalf("Ready is %s (%s), want the reason %s", ready.Status, ready.Reason, l.ready)
	}
}

// critical marks an expected warning as critical.
func critical(reason string) string { return reason + " (critical)" }

func (l *timeline) warnings() (reasons []string) {
	for _, warning := range l.inbox.Status.Warnings {
		if warning.Critical {
			warning.Reason = critical(warning.Reason)
		}
		reasons = append(reasons, warning.Reason)
	}
	return reasons
}

// mustWarn asserts that the status has exactly the given warnings.
func (l *timeline) mustWarn(want ...string) {
	l.t.Helper()
	protected := meta.IsStatusConditionTrue(l.inbox.Status.Conditions, v1alpha1.ConditionRecordsProtected)
	if got := l.warnings(); !slices.Equal(got, want) || protected != (len(want) == 0) {
		l.fatalf("the warnings are %q, want %q", got, want)
	}
}

// pass lets time pass, during which the status must have exactly the given warnings. It returns the
// number of records that the operator deleted.
func (l *timeline) pass(d time.Duration, warnings ...string) (deleted int64) {
	l.t.Helper()
	for ; d > 0; d -= l.stride {
		l.work(min(d, l.stride))
		l.operate()
		l.mustWarn(warnings...)
		deleted += l.deleted
	}
	return deleted
}

// passStatedEnd asserts that the only warning states an end within limit, and lasts exactly until then.
// after are the warnings that replace it.
func (l *timeline) passStatedEnd(warning string, limit time.Duration, after ...string) {
	l.t.Helper()
	l.mustWarn(warning)
	until := l.inbox.Status.Warnings[0].Until
	if until == nil || until.Sub(l.now) > limit {
		l.fatalf("the warning ends at %v, want an end within %s", until, limit)
	}
	l.pass(until.Sub(l.now)-time.Second, warning)
	l.pass(time.Second, after...)
}

// mustPruneWithin lets at most limit pass, until a run deletes expired records. Until then, the status
// must have exactly the given warnings.
func (l *timeline) mustPruneWithin(limit time.Duration, warnings ...string) {
	l.t.Helper()
	for end := l.now.Add(limit); l.now.Before(end); {
		if l.pass(l.stride, warnings...) > 0 {
			return
		}
	}
	l.fatalf("no record was pruned within %s", limit)
}

func (l *timeline) fatalf(format string, args ...any) {
	l.t.Helper()
	l.t.Fatalf("at %s, hour %.0f: %s\n%s", l.now.Format(time.RFC3339), l.now.Sub(timelineStart).Hours(),
		fmt.Sprintf(format, args...), strings.TrimSuffix(describe(l.inbox), "\n"))
}
