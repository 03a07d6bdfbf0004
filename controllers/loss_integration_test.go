//go:build integration

package controllers

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// steadySpec has a retention slightly longer than required.
const steadySpec = "retention: {period: 30h}\n  pruning: {schedule: '@yearly'}\n" +
	"  transports: [{name: orders, type: amqp}, {name: mail, type: amqp}]"

// tableOwners maps each creator of the table to extra spec fields. Doctrine creates only Symfony's
// own index.
var tableOwners = map[string]string{"the operator's table": "", "Doctrine's table": "\n  migration: {policy: Verify}"}

// newOwned creates a resource whose table is created by the operator or Doctrine, depending on spec.
func newOwned(t *testing.T, spec string) *harness {
	t.Helper()
	s := newHarness(t, spec)
	if strings.HasSuffix(spec, tableOwners["Doctrine's table"]) {
		pgtest.ExecuteAt(t, s.target(t), symfony.InboxTable, symfony.InboxIndex)
	}
	s.step(t)
	return s
}

// steadyRecords inserts one record per ten minutes of the retention, alternating between transports.
const steadyRecords = `INSERT INTO messenger_inbox SELECT CASE n % 2 WHEN 0 THEN 'orders' ELSE 'mail' END, n::text, ` +
	`now() AT TIME ZONE 'utc' - n * interval '10 minutes' FROM generate_series(0, 180) n`

// newSteadyState creates a resource whose oldest record is as old as its retention.
func newSteadyState(t *testing.T, spec string) *harness {
	t.Helper()
	s := newOwned(t, spec)
	pgtest.ExecuteAt(t, s.target(t), steadyRecords)
	s.stepUntil(t, func() bool { return s.inbox.Status.Table.Rows == 181 })
	s.mustBeSafe(t)
	return s
}

// mustBeSafe asserts that the retention is safe and that there is no warning.
func (s *harness) mustBeSafe(t *testing.T) {
	t.Helper()
	if status := s.inbox.Status; !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionRetentionSafe) || len(status.Warnings) > 0 {
		t.Fatalf("RetentionSafe is not True, or there is a warning:\n%s", describe(s.inbox))
	}
}

// mustHaveLost asserts that a critical loss is reported, and returns it.
func (s *harness) mustHaveLost(t *testing.T) v1alpha1.Warning {
	t.Helper()
	warning := s.mustWarn(t, v1alpha1.ReasonRecordsLost)
	must.Equal(t, warning.Critical, true, "critical")
	return warning
}

func TestLoss_EndsOnAcknowledgementOrExpiry(t *testing.T) {
	t.Parallel()
	s := newSteadyState(t, steadySpec)
	pgtest.ExecuteAt(t, s.target(t),
		"DELETE FROM messenger_inbox WHERE handled_at > now() AT TIME ZONE 'utc' - interval '5 hours'")
	s.step(t)
	first := s.mustWarn(t, v1alpha1.ReasonRecordsLost)
	s.flushStatistics(t) // late row counts would change the status
	s.step(t)
	version := s.inbox.ResourceVersion
	s.now = s.now.Add(time.Minute)
	s.restart(t)
	s.step(t)
	must.Equal(t, s.inbox.ResourceVersion, version, "a restart changed the finding:", first, "then", s.inbox.Status.Warnings)

	s.acknowledge(t, first.ID)
	s.mustBeSafe(t)
	drain(s.events)
	pgtest.ExecuteAt(t, s.target(t), "DELETE FROM messenger_inbox WHERE consumer = 'mail'")
	s.step(t)
	second := s.mustWarn(t, v1alpha1.ReasonRecordsLost)
	if second.ID == first.ID {
		t.Error("the second loss reuses the acknowledged ID")
	}
	if reported := drain(s.events); !containsText(reported, "Warning RecordsLost") {
		t.Errorf("events = %q", reported)
	}
	pgtest.ExecuteAt(t, s.target(t), "TRUNCATE messenger_inbox")
	s.advance(t, time.Second) // Loss IDs have a resolution of one second.
	third := s.mustWarn(t, v1alpha1.ReasonRecordsLost)
	if third.ID == second.ID || !second.Until.Before(third.Until) {
		t.Errorf("the unacknowledged loss %+v became %+v, want a new ID and a later end", second, third)
	}
	if reported := drain(s.events); !containsText(reported, "Warning RecordsLost") {
		t.Errorf("no event for the third loss: %q", reported)
	}

	s.now = third.Until.Time // no affected message can be redelivered any more
	s.step(t)
	s.mustBeSafe(t)
}

func TestLoss_ReportedAfterSingleDeleteByAge(t *testing.T) {
	t.Parallel()
	s := newSteadyState(t, steadySpec)
	pgtest.ExecuteAt(t, s.target(t), "DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '1 hour'")
	s.restart(t)
	s.step(t)
	s.mustHaveLost(t)
}

func TestLoss_InWrongDatabaseAsksAboutConnection(t *testing.T) {
	t.Parallel()
	const advice = "First check that the connection in spec.database still names the application's database."
	s := newSteadyState(t, steadySpec)
	right, wrong := s.target(t), pgtest.Shared(t).NewDatabase(t)
	connectTo := func(url string) {
		putSecret(t, s.inbox.Namespace, "url", url)
		s.step(t)
	}
	connectTo(wrong)
	s.mustWarn(t, v1alpha1.ReasonRecordsLost, advice)
	s.mustBe(t, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost, advice)
	connectTo(right)
	s.mustBeSafe(t)

	// With a table in the wrong database, the status forgets the followed records, so the warning stays.
	pgtest.ExecuteAt(t, wrong, symfony.InboxTable, symfony.InboxIndex)
	connectTo(wrong)
	connectTo(right)
	s.acknowledge(t, s.mustWarn(t, v1alpha1.ReasonRecordsLost, advice).ID)
	s.mustBeSafe(t)
}

func TestLoss_BlocksTableRecreation(t *testing.T) {
	t.Parallel()
	for name, spec := range map[string]string{
		"policy Apply":                  steadySpec,
		"policy Plan, approved earlier": steadySpec + "\n  migration: {policy: Plan}",
	} {
		t.Run(name, func(t *testing.T) {
			var s *harness
			if strings.Contains(spec, "Plan") {
				s = newHarness(t, spec)
				s.step(t)
				digest := s.inbox.Status.Schema.Plan.Digest
				change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Migration.ApprovedPlan = digest })
				s.step(t)
				pgtest.ExecuteAt(t, s.target(t), steadyRecords)
				s.stepUntil(t, func() bool { return s.inbox.Status.Table.Rows == 181 })
			} else {
				s = newSteadyState(t, spec)
			}
			pgtest.ExecuteAt(t, s.target(t), "DROP TABLE messenger_inbox")
			s.restart(t)
			s.step(t)
			s.step(t)
			lost := s.mustHaveLost(t)
			s.mustBe(t, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost,
				"restore the table", lost.ID)
			if pgtest.ValueAt[int64](t, s.target(t), "SELECT count(*) FROM pg_class WHERE relname = 'messenger_inbox'") != 0 {
				t.Fatal("the table was recreated")
			}

			s.acknowledge(t, lost.ID)
			s.step(t)
			s.mustBeSafe(t)
			if !meta.IsStatusConditionTrue(s.inbox.Status.Conditions, v1alpha1.ConditionSchemaReady) {
				t.Errorf("the table was not created after the acknowledgement:\n%s", describe(s.inbox))
			}
		})
	}
}

func TestLoss_ClearedOnlyByCompleteRestore(t *testing.T) {
	t.Parallel()
	for name, restore := range map[string]struct {
		lacks    string
		complete bool
	}{
		"complete":                      {"false", true},
		"without the last half an hour": {"handled_at > now() AT TIME ZONE 'utc' - interval '30 minutes'", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSteadyState(t, steadySpec)
			pgtest.ExecuteAt(t, s.target(t), "CREATE TABLE backup AS TABLE messenger_inbox", "DROP TABLE messenger_inbox")
			s.step(t)
			dropped := s.mustHaveLost(t)

			pgtest.ExecuteAt(t, s.target(t), "DELETE FROM backup WHERE "+restore.lacks,
				symfony.InboxTable, symfony.InboxIndex, "INSERT INTO messenger_inbox TABLE backup")
			s.restart(t)
			s.advance(t, time.Minute)
			s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
			if restore.complete {
				s.mustBeSafe(t)
			} else {
				must.Equal(t, s.mustHaveLost(t).ID, dropped.ID, "the ID of the loss")
			}
		})
	}
}

func TestLoss_RecreatesTableWithoutRequiredRecords(t *testing.T) {
	t.Parallel()
	for name, records := range map[string]string{
		"empty table": "",
		"only expired records": "INSERT INTO messenger_inbox " +
			"SELECT 'orders', n::text, now() AT TIME ZONE 'utc' - interval '31 hours' - n * interval '1 second' " +
			"FROM generate_series(1, 100) n",
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, steadySpec)
			s.now = time.Now() // record ages are based on real time
			s.step(t)
			if records != "" {
				pgtest.ExecuteAt(t, s.target(t), records)
				s.stepUntil(t, func() bool { return s.inbox.Status.Table.Rows == 100 })
			}
			pgtest.ExecuteAt(t, s.target(t), "DROP TABLE messenger_inbox")
			s.step(t)
			s.step(t)
			s.mustBeSafe(t)
			if !meta.IsStatusConditionTrue(s.inbox.Status.Conditions, v1alpha1.ConditionSchemaReady) {
				t.Errorf("the table was not recreated:\n%s", describe(s.inbox))
			}
		})
	}
}

// Records hidden by row-level security must not be reported as lost.
func TestLoss_IgnoresHiddenRecords(t *testing.T) {
	t.Parallel()
	s := newSteadyState(t, steadySpec)
	owner := s.target(t)
	role := pgtest.NewRole(t, owner,
		"GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}; ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY; "+
			"CREATE POLICY recent ON messenger_inbox USING (handled_at > now() AT TIME ZONE 'utc' - interval '1 hour')")
	putSecret(t, s.inbox.Namespace, "url", role.URL)
	s.step(t)
	must.Equal(t, len(s.inbox.Status.Warnings), 0, "warnings")
	s.mustBe(t, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRowLevelSecurity)
}

func TestLoss_ReportsNoDetectionWithoutIndex(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "migration: {policy: Verify}\n  retention: {period: 30h}\n  pruning: {schedule: '@yearly'}")
	pgtest.ExecuteAt(t, s.target(t),
		"CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190), "+
			"handled_at timestamp NOT NULL, PRIMARY KEY (consumer, message_id))")
	s.step(t)
	mustMention(t, s.inbox, v1alpha1.ConditionRetentionSafe, "Lost records cannot be detected", "(consumer, handled_at)")
}

func TestLoss_ReportedAfterPauseLongerThanWindow(t *testing.T) {
	t.Parallel()
	for statement, ready := range map[string]string{
		"TRUNCATE messenger_inbox": v1alpha1.ReasonSucceeded, "DROP TABLE messenger_inbox": v1alpha1.ReasonRecordsLost,
	} {
		l := newTimeline(t, rabbitMQWithDoctrine)
		l.work(62 * time.Hour)
		l.destroy(statement)
		l.ready = ready
		l.reconcile()
		l.mustWarn(critical(v1alpha1.ReasonRecordsLost))
	}
}
