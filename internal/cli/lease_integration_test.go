//go:build integration

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const testLease = "3f2a91bc07"

// publicTable returns Symfony's table with its schema resolved, as the manager passes it to a Job.
func publicTable() dbschema.Contract {
	table := symfonyTable
	table.Schema = "public"
	return table
}

// newLeasedInbox creates an inbox with ten records that are 240h old and a lease that requires 300h.
func newLeasedInbox(t *testing.T) string {
	t.Helper()
	url := newExpiredInbox(t, 10)
	conn := pgtest.Connect(t, url)
	table := leasetable.New(publicTable(), must.Get(dbschema.Inspect(t.Context(), conn, publicTable())).Or(t))
	claim := lease.Claim{ID: testLease, Transports: []string{"orders"}, Retention: 300 * time.Hour}
	must.Succeed(t, table.Publish(t.Context(), conn, claim))
	return url
}

func TestLease_PostponesOthersUntilReleased(t *testing.T) {
	t.Parallel()
	url, file := newLeasedInbox(t), writeManifest(t, "retention: {period: 168h}")
	run := func(arguments ...string) outcome {
		return finish(t, command(url, append(arguments, "-f", file)...), nil)
	}
	run("check").must(t, exitDone, testLease, "300h", "--lease")
	run("release-lease", "orders").must(t, exitFailure, "not a lease id")
	run("release-lease", "0123456789").must(t, exitFailure, "has no lease 0123456789")
	run("release-lease", testLease).must(t, exitFailure, "still being refreshed")
	backdate.Inbox(t, url, 26*time.Hour)
	run("prune").must(t, exitDone, "Deleted 0 records")
	run("release-lease", testLease).must(t, exitDone, "Released")
	run("prune").must(t, exitDone, "Deleted 10 records")
}

func TestLease_PostponesDefaultPeriod(t *testing.T) {
	t.Parallel()
	url := newLeasedInbox(t)
	pgtest.ExecuteAt(t, url, `INSERT INTO messenger_inbox VALUES ('orders', 'old', now() - interval '400 hours')`)
	o := finish(t, command(url, pruneArgs(t, "")...), nil).must(t, exitDone)
	must.Equal(t, o.report(t).RowsDeleted, 1)
}

func TestLease_OwnLeaseExtendsRetention(t *testing.T) {
	t.Parallel()
	url := newLeasedInbox(t)
	finish(t, command(url, "check", "-f", writeManifest(t, ""), "--lease", testLease), nil).must(t, exitDone)
	pgtest.ExecuteAt(t, url, `INSERT INTO messenger_inbox VALUES ('orders', 'old', now() - interval '400 hours')`)
	o := finish(t, command(url, pruneArgs(t, "", "--lease", testLease)...), nil).must(t, exitDone)
	must.Equal(t, o.report(t).RowsDeleted, 1)
}

func TestPrune_PublishesClaimAndKeepsPreviousRetention(t *testing.T) {
	t.Parallel()
	const long = "discardsFailedMessages: true, retention: {applicationPeriod: 400h}, " +
		"transports: [{name: orders, type: amqp, redelivery: {window: 300h}}], "
	const short = "discardsFailedMessages: true, transports: [{name: orders, type: amqp}], "
	url := newExpiredInbox(t, 10)
	claims := func() string {
		return pgtest.ValueAt[string](t, url, "SELECT coalesce(string_agg(message_id, ','), '') FROM messenger_inbox WHERE message_id ~ 'claim'")
	}
	finish(t, command(url, pruneArgs(t, long, "--dry-run")...), nil).must(t, exitDone)
	must.Equal(t, claims(), "", "after a dry run")
	pruneWith(t, url, long).must(t, exitDone)
	must.Contain(t, claims(), "claim transport=orders retention=330h0m0s")
	for _, step := range []struct {
		wait    time.Duration
		deleted int64
	}{{0, 0}, {329 * time.Hour, 0}, {2 * time.Hour, 0}, {0, 10}} { // A run is planned before it lowers the claim.
		backdate.Leases(t, url, step.wait)
		must.Equal(t, pruneWith(t, url, short).must(t, exitDone).report(t).RowsDeleted, step.deleted, step.wait)
	}
}

func TestPrune_FailsIfManifestsShareName(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	first := withFailureQueue(inInboxDatabase)
	second := strings.Replace(first, "transports: [", "transports: [{name: mails, type: doctrine, failureTransport: failed}, ", 1)
	pruneWith(t, url, first).must(t, exitDone)
	pruneWith(t, url, second).must(t, exitDone) // an edit, for all that is known
	pgtest.ExecuteAt(t, url, "UPDATE messenger_inbox SET handled_at = now() - interval '40 days' WHERE message_id = '42'")
	pruneWith(t, url, first).must(t, exitFailure, "LeaseContested",
		"were changed and then restored, so this run deletes nothing. If you have corrected", "its own metadata.name")
	mustHaveRecords(t, url, 1000, 1)
	pruneWith(t, url, first).must(t, exitDone) // The edit was reverted.
}

func TestPrune_ReportsMissedDeadlineDespiteNewTransport(t *testing.T) {
	t.Parallel()
	url, spec := newApplication(t), withFailureQueue(inInboxDatabase)
	pruneWith(t, url, spec).must(t, exitDone)
	backdate.Leases(t, url, 8*24*time.Hour)
	spec = strings.Replace(spec, "transports: [", "transports: [{name: mails, type: doctrine, failureTransport: failed}, ", 1)
	pruneWith(t, url, spec).must(t, exitFailure, "renewal was due at")
	mustHaveRecords(t, url, 1000, 1)
}

// leaseCommand returns the arguments of the release-lease command that a warning names.
func leaseCommand(t *testing.T, output string) []string {
	t.Helper()
	found := regexp.MustCompile(`inbox (release-lease [0-9a-f]{10} -f \S+)`).FindStringSubmatch(strings.Join(strings.Fields(output), " "))
	if found == nil {
		t.Fatalf("no release-lease command in:\n%s", output)
	}
	return strings.Fields(found[1])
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

func TestPrune_NamesCommandThatReleasesLeaseOfTrial(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		trial               string
		trialExit, heldExit int
	}{
		"no failure transport": {"discardsFailedMessages: false, transports: [{name: orders, type: doctrine}], ", exitRefused, exitRefused},
		"no Redis URL":         {withFailureQueue(inRedis), exitFailure, exitDone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := newApplication(t)
			file := writeManifest(t, withFailureQueue(inInboxDatabase))
			run := func(arguments ...string) outcome { return finish(t, command(url, arguments...), nil) }
			run("prune", "-f", renamed(t, writeManifest(t, test.trial))).must(t, test.trialExit)
			must.Equal(t, strings.Contains(run("prune", "--quiet", "-f", file).stderr, "release-lease"), false, "at once")

			backdate.Leases(t, url, 13*time.Hour)
			run("prune", "-f", file).must(t, test.heldExit)
			backdate.Leases(t, url, 13*time.Hour)
			mail := run("prune", "--quiet", "-f", file).must(t, test.heldExit, "AbandonedLease", "is gone and none of its messages")
			mustHaveRecords(t, url, 1000, 1)
			release := leaseCommand(t, mail.stderr)
			must.EqualList(t, leaseCommand(t, run("check", "-f", file).stdout), release)

			run(release...).must(t, exitDone, "Released")
			must.Equal(t, run("prune", "--quiet", "-f", file).must(t, exitDone).stderr, "")
			mustHaveRecords(t, url, 1, 1)
		})
	}
}

func leaseRows(t *testing.T, url string) []string {
	t.Helper()
	return pgtest.Values[string](t, pgtest.Connect(t, url),
		"SELECT message_id FROM messenger_inbox WHERE consumer = $1 ORDER BY 1", lease.TransportName)
}

func TestReleaseLease_KeepsOwnLeaseAfterPause(t *testing.T) {
	t.Parallel()
	url, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase))
	finish(t, command(url, "prune", "-f", file), nil).must(t, exitDone)
	backdate.Leases(t, url, 30*time.Hour)
	rows := leaseRows(t, url)
	finish(t, command(url, "release-lease", rows[0][:10], "-f", file), nil).must(t, exitFailure, "is unchanged", "this manifest's own")
	must.EqualList(t, leaseRows(t, url), rows)
}

func TestReleaseLease_RemovesUnparsableRowsAfterRollback(t *testing.T) {
	t.Parallel()
	url, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase))
	run := func(arguments ...string) outcome { return finish(t, command(url, arguments...), nil) }
	run("prune", "-f", file).must(t, exitDone)
	id := leaseRows(t, url)[0][:10]
	pgtest.ExecuteAt(t, url, "INSERT INTO messenger_inbox VALUES ('messaginginbox.lease', '"+id+" claim future=1 #a', now())")
	release := leaseCommand(t, run("prune", "--quiet", "-f", file).must(t, exitRefused).stderr)
	must.EqualList(t, release, []string{"release-lease", id, "-f", file})
	run(release...).must(t, exitFailure, "keeps 1 unparsable row")

	backdate.Leases(t, url, 26*time.Hour)
	readable := slices.DeleteFunc(leaseRows(t, url), func(row string) bool { return strings.Contains(row, "future") })
	pgtest.ExecuteAt(t, url, "CREATE RULE keep AS ON DELETE TO messenger_inbox DO INSTEAD NOTHING")
	run(release...).must(t, exitFailure, "discards the DELETE")
	pgtest.ExecuteAt(t, url, "DROP RULE keep ON messenger_inbox")
	run(release...).must(t, exitDone, "Removed 1 unparsable row", "Its readable rows stay")
	must.EqualList(t, leaseRows(t, url), readable)
	run("prune", "-f", file).must(t, exitDone)
	mustHaveRecords(t, url, 1, 1)
}

func TestReleaseLease_CorrectsTypoInFirstRun(t *testing.T) {
	t.Parallel()
	const rabbitMQ = "transports: [{name: orders, type: amqp, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}], "
	url := newApplication(t)
	file := writeManifest(t, rabbitMQ)
	run := func(arguments ...string) outcome { return finish(t, command(url, arguments...), nil) }
	run("prune", "-f", writeManifest(t, rabbitMQ+"redelivery: {maxDowntime: 24000h}")).must(t, exitRefused)

	release := leaseCommand(t, run("prune", "--quiet", "-f", file).must(t, exitDone, "Only if that value was a mistake").stderr)
	run("prune", "--quiet", "-f", file).must(t, exitDone, "PreviousRetention")
	must.EqualList(t, leaseCommand(t, run("check", "-f", file).must(t, exitDone, "PreviousRetention").stdout), release)

	run(release...).must(t, exitDone, "Lowered lease")
	run(release...).must(t, exitFailure, "is unchanged", "this manifest's own")
	run("prune", "-f", file).must(t, exitDone, "Deletion is on hold")
	mustHaveRecords(t, url, 1000, 1)
	for range 3 { // The hold lasts almost 40 hours, plus the longest pause between two runs.
		backdate.Leases(t, url, 22*time.Hour)
		run("prune", "-f", file).must(t, exitDone)
	}
	mustHaveRecords(t, url, 1, 1)
}

func TestPrune_ReportsIntendedLowerRetentionOnce(t *testing.T) {
	t.Parallel()
	const year = "retention: {applicationPeriod: 365d, period: 168h}, "
	url := newExpiredInbox(t, 10)
	quietly := func(spec string) string {
		return finish(t, command(url, "prune", "--quiet", "-f", writeManifest(t, spec)), nil).must(t, exitDone).stderr
	}
	must.Equal(t, quietly("retention: {applicationPeriod: 365d}, redelivery: {maxDowntime: 300h}"), "")
	must.Contain(t, quietly(year), "PreviousRetention")
	must.Equal(t, quietly(year), "")
}
