//go:build integration

package controllers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// sampleWrites reconciles count times, one minute apart on the manager's clock. Before each
// reconcile, it inserts records timestamped by the SQL expression written. All batches are inserted
// within seconds, so they are kept small enough to fit in one sample.
func (s *harness) sampleWrites(t *testing.T, count int, written string) {
	t.Helper()
	for range count {
		s.written++
		pgtest.ExecuteAt(t, s.target(t),
			fmt.Sprintf(`INSERT INTO messenger_inbox SELECT 'orders', '%d-' || n, %s FROM generate_series(1, 3) AS n`,
				s.written, written))
		s.advance(t, time.Minute)
	}
}

func (s *harness) writerClock() *writerclock.State { return s.state().WriterClock }

// zoneMarginOf returns how much longer than the retention a Job keeps records.
func zoneMarginOf(t *testing.T, job *batchv1.Job) string {
	t.Helper()
	config := configOf(t, job).Prune
	if config.ZoneMargin == nil {
		t.Fatalf("the Job has no zone margin: %+v", config)
	}
	return config.ZoneMargin.Duration.String()
}

const (
	inUTC  = `now() AT TIME ZONE 'UTC'`
	hourly = "retention: {period: 168h}\n  pruning: {schedule: '0 * * * *'}"
)

// pruneAtNextTick returns the Job of the next tick, after finishing it and any earlier Job.
func (s *harness) pruneAtNextTick(t *testing.T) *batchv1.Job {
	t.Helper()
	s.finishJobs(t)
	s.now = s.now.Truncate(time.Hour).Add(time.Hour)
	s.step(t)
	if s.finishJobs(t) != 1 {
		t.Fatalf("no Job was created:\n%s", describe(s.inbox))
	}
	list := s.jobs(t)
	return &list[len(list)-1]
}

// finishJobs finishes the active Jobs and returns their number.
func (s *harness) finishJobs(t *testing.T) (count int) {
	t.Helper()
	for _, job := range s.jobs(t) {
		if !jobs.Finished(&job) {
			s.finishJob(t, &job, 0, &pruner.Report{Result: pruner.ResultDone})
			count++
		}
	}
	return count
}

func TestWriterClock_ExtendsRetentionUntilVerified(t *testing.T) {
	t.Parallel()
	s := newHarness(t, hourly)
	s.step(t)
	mustMention(t, s.inbox, v1alpha1.ConditionRetentionSafe, "26h longer until the time zone is verified")
	if kept := s.inbox.Status.Retention.PruneAfter; kept == nil || kept.Duration != 194*time.Hour {
		t.Errorf("pruneAfter = %v, want 194h", kept)
	}
	if got := zoneMarginOf(t, s.pruneAtNextTick(t)); got != "26h0m0s" {
		t.Errorf("the Job keeps records %s longer, want 26h", got)
	}

	s.sampleWrites(t, 2, inUTC)
	if writerClock := s.writerClock(); writerClock.Verdict != writerclock.Unverified || writerClock.Matching != 2 {
		t.Fatalf("writer clock after two samples = %+v", writerClock)
	}
	s.restart(t) // the first sample after a restart is only a baseline
	s.step(t)
	s.sampleWrites(t, 1, inUTC)
	if writerClock := s.writerClock(); writerClock.Verdict != writerclock.Verified || writerClock.Zone != "UTC" ||
		writerClock.Table != s.inbox.Status.Schema.TableID {
		t.Fatalf("writer clock after three samples = %+v", writerClock)
	}
	if text := message(t, s.inbox, v1alpha1.ConditionRetentionSafe); strings.Contains(text, "longer") ||
		s.inbox.Status.Retention.PruneAfter.Duration != 168*time.Hour {
		t.Errorf("pruneAfter = %v, want 168h without a zone margin: %s", s.inbox.Status.Retention.PruneAfter, text)
	}
	if got := zoneMarginOf(t, s.pruneAtNextTick(t)); got != "0s" {
		t.Errorf("the Job keeps records %s longer, want 0s", got)
	}

	// Changing the time zone invalidates the verification and reinterprets the existing timestamps.
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Table.TimeZone = "Europe/Rome" })
	s.step(t)
	if writerClock := s.writerClock(); writerClock.Verdict != writerclock.Unverified || writerClock.Matching != 0 ||
		writerClock.Zone != "Europe/Rome" || writerClock.HoldUntil.IsZero() {
		t.Errorf("writer clock after a time zone change = %+v", writerClock)
	}
	if got := zoneMarginOf(t, s.pruneAtNextTick(t)); got != "26h0m0s" {
		t.Errorf("the Job keeps records %s longer, want 26h", got)
	}

	// Replace the table. The new one may contain copied records.
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Table.TimeZone = "UTC" })
	pgtest.ExecuteAt(t, s.target(t),
		"ALTER TABLE messenger_inbox RENAME TO former; CREATE TABLE messenger_inbox (LIKE former INCLUDING ALL)")
	s.step(t)
	if writerClock := s.writerClock(); writerClock.Verdict != writerclock.Unverified || writerClock.Matching != 0 ||
		writerClock.HoldUntil.IsZero() {
		t.Errorf("writer clock after replacing the table = %+v", writerClock)
	}
}

func TestWriterClock_NeedsOnlyTheUniqueKey(t *testing.T) {
	t.Parallel()
	s := newHarness(t, hourly+"\n  schema: {policy: Observe}")
	pgtest.ExecuteAt(t, s.target(t), symfony.InboxTable)
	s.step(t)
	s.sampleWrites(t, 3, inUTC)
	must.Equal(t, s.inbox.Status.Table.WriterClock, "Verified", "state")
}

// A Job is pending while a migration changes the column to timestamp without time zone.
func TestWriterClock_StopsJobWithShortRetention(t *testing.T) {
	t.Parallel()
	s := newHarness(t, hourly+"\n  schema: {policy: Observe}")
	pgtest.ExecuteAt(t, s.target(t), strings.Replace(observedTable, "timestamp(0)", "timestamptz", 1))
	s.step(t)
	s.sampleWrites(t, 4, "now()")
	s.finishJobs(t)
	s.now = s.now.Truncate(time.Hour).Add(time.Hour)
	s.step(t)
	waiting := s.mustHaveJobs(t, 2)[1]
	must.Equal(t, zoneMarginOf(t, &waiting), "0s", "the margin of a column with time zone")
	pgtest.ExecuteAt(t, s.target(t),
		"ALTER TABLE messenger_inbox ALTER handled_at TYPE timestamp USING handled_at AT TIME ZONE 'America/New_York'")
	s.advance(t, time.Minute)
	s.advance(t, time.Minute)
	next := s.mustHaveJobs(t, 2)[1]
	if next.UID == waiting.UID || zoneMarginOf(t, &next) != "26h0m0s" {
		t.Errorf("%s is active with a margin of %s, want another Job with 26h", next.Name, zoneMarginOf(t, &next))
	}
}

// wrongZone is a test case whose declared time zone differs from the writers'.
type wrongZone struct {
	declared, written string
	offset            time.Duration
	actual            string
	wantText          []string
}

func TestWriterClock_WrongTimeZoneBlocksPruning(t *testing.T) {
	t.Parallel()
	for name, zone := range map[string]wrongZone{
		"written in UTC, read as Tokyo": {
			"Asia/Tokyo",
			inUTC,
			-9 * time.Hour,
			"UTC",
			[]string{"9h earlier than they were written", "such as UTC"},
		},
		"written in Tokyo, read as UTC": {
			"UTC",
			`now() AT TIME ZONE 'Asia/Tokyo'`,
			9 * time.Hour,
			"Asia/Tokyo",
			[]string{"9h later than they were written", "such as Asia/Tokyo"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, hourly+"\n  table: {timeZone: "+zone.declared+"}")
			s.step(t)
			s.now = s.now.Truncate(time.Hour).Add(time.Hour)
			s.step(t)
			s.mustHaveJobs(t, 1)
			s.sampleWrites(t, 3, zone.written)
			s.mustReportMismatch(t, zone)
			s.mustNotPrune(t, zone)

			version := s.inbox.ResourceVersion
			s.restart(t)
			s.now = s.now.Add(time.Minute)
			if s.step(t); s.inbox.ResourceVersion != version {
				t.Errorf("a restart changed the status:\n%s", describe(s.inbox))
			}
			s.mustRecoverAfterCorrection(t, zone)
		})
	}
}

func (s *harness) mustReportMismatch(t *testing.T, zone wrongZone) {
	t.Helper()
	s.mustWarn(t, v1alpha1.ReasonClockMismatch, zone.wantText...)
	offset, _ := s.writerClock().Deviation.Offset()
	must.Equal(t, offset, zone.offset)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func (s *harness) mustNotPrune(t *testing.T, zone wrongZone) {
	t.Helper()
	must.Equal(t, len(s.jobs(t)), 0, "Jobs after the mismatch was detected")
	s.advance(t, 2*time.Hour)
	must.Equal(t, len(s.jobs(t)), 0, "Jobs after later ticks")
	s.mustRefuse(t, v1alpha1.RequestPrune, zone.wantText[0])
}

func (s *harness) mustRecoverAfterCorrection(t *testing.T, zone wrongZone) {
	t.Helper()
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Table.TimeZone = zone.actual })
	s.step(t)
	if !meta.IsStatusConditionTrue(s.inbox.Status.Conditions, v1alpha1.ConditionRetentionSafe) {
		t.Errorf("after the correction:\n%s", describe(s.inbox))
	}
	s.advance(t, time.Minute)
	s.sampleWrites(t, 3, zone.written)
	if writerClock := s.writerClock(); writerClock.Verdict != writerclock.Verified || writerClock.Deviating != 0 {
		t.Errorf("the corrected zone is not verified: %+v", writerClock)
	}
}

func TestWriterClock_IgnoresSingleManualRecord(t *testing.T) {
	t.Parallel()
	s := newHarness(t, hourly)
	s.step(t)
	s.sampleWrites(t, 3, inUTC)
	pgtest.ExecuteAt(t, s.target(t),
		`INSERT INTO messenger_inbox VALUES ('orders', 'manual', now() AT TIME ZONE 'Asia/Tokyo')`)
	s.sampleWrites(t, 3, inUTC)
	if writerClock := s.writerClock(); writerClock.Verdict != writerclock.Verified || writerClock.Deviating != 1 {
		t.Errorf("writer clock after one outlier = %+v", writerClock)
	}
	s.sampleWrites(t, 10, inUTC) // twelve samples without another outlier
	if writerClock := s.writerClock(); writerClock.Verdict != writerclock.Verified || writerClock.Deviating != 0 {
		t.Errorf("writer clock after the outlier expired = %+v", writerClock)
	}
}

func TestWriterClock_IdleTableStaysUnverified(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "retention: {period: 168h}\n  pruning: {suspend: true}")
	s.step(t)
	pgtest.ExecuteAt(t, s.target(t), `INSERT INTO messenger_inbox VALUES ('orders', '1', now() AT TIME ZONE 'UTC')`)
	s.stepUntil(t, func() bool { return s.inbox.Status.Table.Rows == 1 })
	s.flushStatistics(t) // the sessions above may not have flushed their statistics
	s.advance(t, time.Minute)
	version := s.inbox.ResourceVersion
	for range 10 {
		s.advance(t, time.Minute)
	}
	if s.writerClock().Verdict != writerclock.Unverified || s.inbox.ResourceVersion != version {
		t.Errorf("the status of an idle table changed; writer clock = %+v", s.writerClock())
	}
}
