//go:build integration

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const day = 24 * time.Hour

// brokerTransports require 57h, so that their marks are 45h apart.
const brokerTransports = "transports: [{name: orders, type: amqp, failureTransport: failed}, " +
	"{name: failed, type: doctrine, inbox: false}], "

// longWindow has nothing to scan, and requires 13d18h.
const longWindow = "discardsFailedMessages: true, retention: {applicationPeriod: 400h}, " +
	"transports: [{name: orders, type: amqp, redelivery: {window: 300h}}], "

func leaseRows(t *testing.T, url string) []string {
	t.Helper()
	return pgtest.ValueAt[[]string](t, url,
		"SELECT array(SELECT message_id::text FROM messenger_inbox WHERE consumer = '"+reserved.Lease+"')")
}

func pruneFile(t *testing.T, url, file string, flags ...string) outcome {
	t.Helper()
	return finish(t, command(url, append([]string{"prune", "-f", file}, flags...)...), nil)
}

// cronMail returns all output of a quiet run, which must succeed.
func cronMail(t *testing.T, url, file string) string {
	t.Helper()
	o := pruneFile(t, url, file, "--quiet").must(t, exitDone)
	return o.stdout + o.stderr
}

// renamed returns a copy of a manifest file with another metadata.name.
func renamed(t *testing.T, file string) string {
	t.Helper()
	inbox := must.Get(manifest.Read(file)).Or(t)[0]
	inbox.Name = "trial"
	copied := filepath.Join(t.TempDir(), "trial.json")
	must.Succeed(t, os.WriteFile(copied, must.Get(json.Marshal(inbox)).Or(t), 0o600))
	return copied
}

// newApplicationAged is newApplication with records of the given age.
func newApplicationAged(t *testing.T, age string) string {
	t.Helper()
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, "UPDATE messenger_inbox SET handled_at = now() - interval '"+age+"'")
	return url
}

func TestPrune_MentionsHoldOnlyIfItWithholdsRecord(t *testing.T) {
	t.Parallel()
	file := writeManifest(t, brokerTransports)
	fresh := pruneFile(t, newApplicationAged(t, "1 day"), file).must(t, exitDone)
	must.Equal(t, strings.Contains(fresh.stdout+fresh.stderr, "hold"), false, fresh.stdout, fresh.stderr)

	url := newApplicationAged(t, "10 days")
	must.Equal(t, cronMail(t, url, file), "")
	pruneFile(t, url, file).must(t, exitDone, "on hold until a run after 2")
}

func TestPrune_DeletesAtThirdMarkWithBroker(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	first := pruneWith(t, url, brokerTransports).must(t, exitDone).report(t)
	must.Equal(t, first.HoldUntil.Sub(first.Scan.StartedAt).Round(time.Hour), 90*time.Hour, "the hold")
	for i, step := range []struct {
		pause   time.Duration
		deleted int64
	}{{44 * time.Hour, 0}, {2 * time.Hour, 0}, {44 * time.Hour, 0}, {2 * time.Hour, 999}} {
		backdate.Leases(t, url, step.pause)
		must.Equal(t, pruneWith(t, url, brokerTransports).must(t, exitDone).report(t).RowsDeleted, step.deleted, "step", i)
	}
}

func TestPrune_QuietReportsOldRecordsOnlyIfMarksStartAgain(t *testing.T) {
	t.Parallel()
	url, file := newApplication(t), writeManifest(t, brokerTransports)
	must.Contain(t, cronMail(t, url, file), "on hold until", "starts with the first scan")
	must.Equal(t, cronMail(t, url, file), "", "while the run awaits a mark")
	pgtest.ExecuteAt(t, url, "CREATE TABLE monday (LIKE messenger_messages INCLUDING ALL)")
	must.Contain(t, cronMail(t, url, file), "public.monday", "a change of the window or of the queue tables")
	must.Equal(t, cronMail(t, url, file), "", "with the same queues")
}

func TestPrune_QuietReportsOldRecordsIfAnotherRunHasLock(t *testing.T) {
	t.Parallel()
	url, file := newExpiredInbox(t, 10), writeManifest(t, "")
	pgtest.Execute(t, pgtest.Connect(t, url), "SELECT pg_advisory_lock(1886549349, 'messenger_inbox'::regclass::oid::int)")
	must.Equal(t, cronMail(t, url, file), "")
	backdate.Inbox(t, url, 7*day)
	must.Contain(t, cronMail(t, url, file), "expired over 7 days ago", "pg_locks")
}

func TestPrune_HonorsKeepOfEarlierManifestUntilItEnds(t *testing.T) {
	t.Parallel()
	url := newExpiredInbox(t, 10)
	finish(t, command(url, pruneArgs(t, longWindow, "--dry-run")...), nil).must(t, exitDone)
	must.EqualList(t, leaseRows(t, url), nil, "after a dry run")
	pruneWith(t, url, longWindow).must(t, exitDone)
	pgtest.ExecuteAt(t, url, "INSERT INTO messenger_inbox VALUES ('orders', 'old', now() - interval '400 hours')")
	for _, step := range []struct {
		pause   time.Duration
		deleted int64
	}{{0, 1}, {329 * time.Hour, 0}, {2 * time.Hour, 10}} {
		backdate.Leases(t, url, step.pause)
		must.Equal(t, pruneWith(t, url, "").must(t, exitDone).report(t).RowsDeleted, step.deleted, step.pause)
	}
	must.Equal(t, len(leaseRows(t, url)), 1, "lease rows")
}

func TestPrune_PrintsStatementThatEndsKeepOfTypo(t *testing.T) {
	t.Parallel()
	const retention = "retention: {applicationPeriod: 365d, period: 168h}, "
	url, file := newExpiredInbox(t, 10), writeManifest(t, retention)
	pruneWith(t, url, "retention: {applicationPeriod: 365d}, redelivery: {maxDowntime: 2400h}").must(t, exitDone)
	must.Equal(t, cronMail(t, url, file), "", "three days after the expiry")
	pruneFile(t, url, file).must(t, exitDone, "Until 2", "If that manifest no longer runs", "DELETE FROM")

	backdate.Inbox(t, url, 5*day)
	statement := regexp.MustCompile(`DELETE FROM .*;`).FindString(cronMail(t, url, file))
	must.Contain(t, statement, reserved.Lease)
	pgtest.ExecuteAt(t, url, statement)
	must.Equal(t, len(leaseRows(t, url)), 1, "lease rows")
	pruneFile(t, url, file).must(t, exitDone, "Deleted 10 records")
}

func TestPrune_WarnsOfLongPauseWhateverApplicationPeriodSays(t *testing.T) {
	t.Parallel()
	url, file := newApplication(t), writeManifest(t, brokerTransports+"retention: {applicationPeriod: 365d}")
	must.Equal(t, cronMail(t, url, file), "")
	backdate.Leases(t, url, 111*time.Hour)
	must.Equal(t, cronMail(t, url, file), "", "after 111 hours")
	backdate.Leases(t, url, 113*time.Hour)
	must.Contain(t, cronMail(t, url, file), "Warning: No run has scanned the queues since 2", "inbox audit --list")
	must.Equal(t, cronMail(t, url, file), "", "in the next run")
}

func TestPrune_ReportsMissedDeadlineDespiteNewTransport(t *testing.T) {
	t.Parallel()
	url, spec := newApplication(t), withFailureQueue(inInboxDatabase)
	pruneWith(t, url, spec).must(t, exitDone)
	backdate.Leases(t, url, 8*day)
	spec = strings.Replace(spec, "transports: [", "transports: [{name: mails, type: doctrine, failureTransport: failed}, ", 1)
	pruneFile(t, url, writeManifest(t, spec), "--quiet").must(t, exitFailure, "renewal was due at", "Overdue:")
}

func TestPrune_HonorsKeepOfOtherManifest(t *testing.T) {
	t.Parallel()
	url := newExpiredInbox(t, 10)
	pgtest.ExecuteAt(t, url, "INSERT INTO messenger_inbox VALUES ('mails', 'expired', now() - interval '10 days')")
	orders := writeManifest(t, longWindow)
	mails := renamed(t, writeManifest(t, "discardsFailedMessages: true, transports: [{name: mails, type: amqp}]"))
	must.Contain(t, pruneFile(t, url, orders).must(t, exitDone).stderr, "Warning:", `"mails"`)
	pruneFile(t, url, mails).must(t, exitDone, "13d18h", "another manifest of this table", "Deleted 0 records")
	must.Equal(t, len(leaseRows(t, url)), 2, "lease rows")

	backdate.Inbox(t, url, 4*day)
	pruneFile(t, url, mails).must(t, exitDone, "Deleted 1 record")
}

func TestPrune_DeletesLeaseRowsOfOtherFormatSilently(t *testing.T) {
	t.Parallel()
	url, file := newExpiredInbox(t, 10), writeManifest(t, "")
	pgtest.ExecuteAt(t, url, "INSERT INTO messenger_inbox VALUES ('"+reserved.Lease+"', 'retention=9000h', now())")
	pruneFile(t, url, file).must(t, exitDone, "Deleted 10 records")
	backdate.Leases(t, url, 8*day)
	must.Equal(t, cronMail(t, url, file), "")
	must.Equal(t, len(leaseRows(t, url)), 1, "lease rows")
}

func TestCheck_RefusesScheduleThatIsTooRareForSevenDays(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	check := func(schedule string) outcome {
		file := writeManifest(t, brokerTransports+"retention: {applicationPeriod: 7d}, pruning: {schedule: '"+schedule+"'}")
		return finish(t, command(url, "check", "-f", file), nil)
	}
	check("0 3 * * 1,4").must(t, exitFailure, "TooShort", "spec.pruning.schedule")
	check("0 3 * * 1-5").must(t, exitDone)
}
