//go:build integration

package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/standalone"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// outcome holds the exit code and output of a command.
type outcome struct {
	code           int
	stdout, stderr string
}

// command returns an inbox command with the database URL in its environment.
func command(url string, arguments ...string) *exec.Cmd {
	c := exec.Command(os.Args[0], arguments...) // #nosec G204 -- this test binary
	c.Env = append(os.Environ(), runAsCommand+"=1", databaseURLVariable+"="+url)
	return c
}

// finish runs a command to its end. If whileRunning is nil, an inbox command runs in the test's process,
// because a new process spends most of its time compiling the CRD's rules.
func finish(t testing.TB, c *exec.Cmd, whileRunning func(*os.Process)) outcome {
	t.Helper()
	isInboxCommand := c.Args[0] == os.Args[0] && !isJob(c.Args)
	if isInboxCommand && whileRunning == nil {
		return invoke(t, c.Args, c.Env)
	}
	var stdout, stderr bytes.Buffer
	c.Stdout, c.Stderr = &stdout, &stderr
	must.Succeed(t, c.Start())
	t.Cleanup(func() { _ = c.Process.Kill() }) // Needed only if the test ends early.
	if whileRunning != nil {
		whileRunning(c.Process)
	}
	err := c.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return outcome{code: c.ProcessState.ExitCode(), stdout: stdout.String(), stderr: stderr.String()}
}

// invoke runs an inbox command in this process. environ has entries of the form NAME=VALUE.
func invoke(t testing.TB, arguments, environ []string) outcome {
	t.Helper()
	env := runconfig.Env{}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	var stdout, stderr bytes.Buffer
	code := Invocation{Arguments: arguments, Env: env, Stdout: &stdout, Stderr: &stderr}.Run(t.Context())
	return outcome{code: code, stdout: stdout.String(), stderr: stderr.String()}
}

// report decodes the pruning report from standard output.
func (o outcome) report(t testing.TB) pruner.Report {
	t.Helper()
	if strings.Count(o.stdout, "\n") != 1 {
		t.Fatalf("standard output is not one line: %s%s", o.stdout, o.stderr)
	}
	return decode[pruner.Report](t, o.stdout)
}

// decode parses JSON and rejects unknown fields.
func decode[T any](t testing.TB, text string) (report T) {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&report); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return report
}

// newExpiredInbox creates a database, populates it with seedExpiredInbox and returns its URL.
func newExpiredInbox(t *testing.T, records int) string {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	seedExpiredInbox(t, url, records)
	return url
}

// seedExpiredInbox creates an inbox with ten fresh records and the given number of expired records, one
// second apart.
func seedExpiredInbox(t *testing.T, url string, records int) {
	t.Helper()
	pgtest.ExecuteAt(t, url,
		`CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190), handled_at timestamp(0) NOT NULL, `+
			`PRIMARY KEY (consumer, message_id))`,
		`CREATE INDEX ON messenger_inbox (consumer, handled_at)`,
		fmt.Sprintf(`INSERT INTO messenger_inbox SELECT 'orders', n::text, now() - interval '10 days' - n * interval '1 second' `+
			`FROM generate_series(1, %d) n`, records),
		`INSERT INTO messenger_inbox SELECT 'mails', n::text, now() FROM generate_series(1, 10) n`)
}

func recordsLeft(t *testing.T, url string) int64 {
	t.Helper()
	return pgtest.ValueAt[int64](t, url, "SELECT count(*) FROM messenger_inbox WHERE consumer <> 'messaginginbox.lease'")
}

// writeManifest writes a manifest with the given spec fields and returns its path. By default it
// declares the transports of seedExpiredInbox.
func writeManifest(t *testing.T, spec string) string {
	t.Helper()
	if !strings.Contains(spec, "transports:") {
		spec = "discardsFailedMessages: true, transports: [{name: orders, type: amqp}, {name: mails, type: amqp}], " + spec
	}
	path := filepath.Join(t.TempDir(), "inbox.yaml")
	document := manifests.WithDefaultRetention(`{apiVersion: messaginginbox.dev/v1alpha1, kind: MessagingInbox,
		metadata: {name: orders}, spec: {database: {secretRef: {name: database}}, ` + spec + "}}")
	must.Succeed(t, os.WriteFile(path, []byte(document), 0o600))
	return path
}

// pruneArgs returns the arguments that prune with a manifest and print JSON.
func pruneArgs(t *testing.T, spec string, flags ...string) []string {
	t.Helper()
	return append([]string{"prune", "-f", writeManifest(t, spec), "-o", "json"}, flags...)
}

// pruneConfig returns the configuration of a manifest's pruning Job.
func pruneConfig(t *testing.T, spec string) runconfig.Config {
	t.Helper()
	inboxes := must.Get(manifest.Read(writeManifest(t, spec))).Or(t)
	inboxes[0].Spec.Database.Schema = "public"
	config := runconfig.ForPrune(standalone.Manifests(t.Context(), inboxes, nil)[0].Decision)
	config.Prune.RenewOnly = false // The tests check what the Job itself refuses.
	return config
}

func TestPrune_ExitCodesAndReports(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		spec          string
		flags         []string
		code          int
		reason        string
		deleted, left int64
	}{
		"expired records":   {"", nil, exitDone, "Completed", 3000, 10},
		"dry run":           {"", []string{"--dry-run"}, exitDone, "Completed", 3000, 3010},
		"suspended dry run": {"pruning: {suspend: true}", []string{"--dry-run"}, exitDone, "Completed", 3000, 3010},
		"short retention":   {"retention: {period: 1h}", nil, exitRefused, "TooShort", 0, 3010},
		"unbounded window":  {"transports: [{name: orders, type: amqp}]", nil, exitRefused, "Unbounded", 0, 3010},
		"suspended":         {"suspend: true", nil, exitRefused, "Suspended", 0, 3010},
		"pruning suspended": {"pruning: {suspend: true}", nil, exitRefused, "Suspended", 0, 3010},
		"missing table":     {"table: {name: other}", nil, exitRefused, "Pending", 0, 3010},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := newExpiredInbox(t, 3000)
			o := finish(t, command(url, pruneArgs(t, test.spec, test.flags...)...), nil).must(t, test.code)
			report := o.report(t)
			must.Equal(t, report.Reason, test.reason)
			must.Equal(t, report.RowsDeleted, test.deleted)
			must.Equal(t, recordsLeft(t, url), test.left, "remaining records")
			if test.code != exitDone {
				must.Contain(t, o.stderr, report.Message)
			}
		})
	}
}

func TestPrune_PrintsTextByDefault(t *testing.T) {
	t.Parallel()
	o := finish(t, command(newExpiredInbox(t, 30), "prune", "-f", writeManifest(t, "")), nil)
	o.must(t, exitDone, "Done: Deleted 30 records")
	must.Equal(t, o.stderr, "")
}

func TestJob_DeletesNothingWithUnsafeConfiguration(t *testing.T) {
	t.Parallel()
	url := newExpiredInbox(t, 30)
	for wantText, test := range map[string]struct {
		edit func(*runconfig.Config)
		code int
	}{
		"has version 2":         {func(c *runconfig.Config) { c.Version = 2 }, exitRefused},
		"no transport":          {func(c *runconfig.Config) { c.Prune.Transports = nil }, exitRefused},
		"no required retention": {func(c *runconfig.Config) { c.Prune.Required = nil }, exitRefused},
		"TooShort":              {func(c *runconfig.Config) { c.Prune.Retention.Duration = time.Hour }, exitRefused},
		"--denied-cidrs":        {func(c *runconfig.Config) { c.Network.DeniedCIDRs = []string{"127.0.0.0/8"} }, exitFailure},
	} {
		config := pruneConfig(t, "")
		test.edit(&config)
		finish(t, command(url, config.Args()...), nil).must(t, test.code, wantText)
	}
	must.Equal(t, recordsLeft(t, url), 40, "remaining records")
}

func TestJob_RejectsLocalFiles(t *testing.T) {
	t.Parallel()
	const url = "postgresql://app@db/app?sslmode=verify-full&sslrootcert=/etc/passwd"
	finish(t, command(url, pruneConfig(t, "").Args()...), nil).must(t, exitFailure, "sslrootcert", "caSecretRef")
}

func TestPrune_KeepsAndNamesUndeclaredTransports(t *testing.T) {
	t.Parallel()
	url := newExpiredInbox(t, 30)
	o := finish(t, command(url, pruneArgs(t, "discardsFailedMessages: true, transports: [{name: ordrs, type: amqp}]")...), nil)
	must.Contain(t, o.stderr, "Warning:", "ordrs", "mails")
	must.Equal(t, recordsLeft(t, url), 40, "remaining records")
}

func TestPrune_KeepsOldUncoveredRecordsSilently(t *testing.T) {
	t.Parallel()
	for name, mail := range map[string]string{"removed": "", "inbox is false": ", {name: mail, type: amqp, inbox: false}"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, `INSERT INTO messenger_inbox VALUES
				('orders', '1', now()), ('mail', '1', now() - interval '400 days'), ('mail', '2', now() - interval '8 days')`)
			file := writeManifest(t, "retention: {applicationPeriod: 365d}, discardsFailedMessages: true, "+
				"transports: [{name: orders, type: amqp}"+mail+"]")
			o := finish(t, command(url, "prune", "-f", file), nil).must(t, exitDone, "Deleted 0 records")
			if output := o.stdout + o.stderr; strings.Contains(output, "mail") || strings.Contains(output, "inbox: true") {
				t.Errorf("the run reports the transport: %s", output)
			}
			must.Equal(t, recordsLeft(t, url), 3, "remaining records")
		})
	}
}

func TestPrune_ReportsRemovedTransportWhileItsMessageWaits(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('orders', '1', now()), ('mail', 'waiting', now())`,
		`INSERT INTO messenger_messages (queue_name, headers, body) VALUES ('failed', '{"message_id":"waiting"}', '{}')`)
	file := writeManifest(t, withFailureQueue("type: doctrine")+"retention: {applicationPeriod: 365d}")
	pruneDaily := func(days int) (lastOutput string) {
		for range days {
			backdate.Inbox(t, url, 24*time.Hour)
			lastOutput = finish(t, command(url, "prune", "--quiet", "-f", file), nil).must(t, exitDone).stderr
		}
		return lastOutput
	}
	must.Contain(t, pruneDaily(9), `Records of "mail" are never pruned`)

	pgtest.ExecuteAt(t, url, "DELETE FROM messenger_messages")
	must.Equal(t, pruneDaily(8), "")
}

func TestPrune_QuietPrintsOnlyWarnings(t *testing.T) {
	t.Parallel()
	run := func(transports string, flags ...string) string {
		arguments := append(pruneArgs(t, "discardsFailedMessages: true, transports: "+transports, flags...), "--quiet")
		o := finish(t, command(newExpiredInbox(t, 30), arguments...), nil).must(t, exitDone)
		return o.stdout + o.stderr
	}
	must.Equal(t, run("[{name: orders, type: amqp}, {name: mails, type: amqp, batchHandlers: true}]"), "", "a declared gap")
	must.Equal(t, run("[{name: orders, type: amqp}, {name: mails, type: amqp, inbox: false}]"), "", "records despite inbox: false")
	must.Contain(t, run("[{name: ordrs, type: amqp}]"), "Warning:", "ordrs")
	must.Contain(t, run("[{name: orders, type: amqp}]", "--dry-run"), "Would delete 30 records")
}

// newSlowInbox returns an inbox with 3000 expired records, in which every DELETE takes two seconds.
func newSlowInbox(t *testing.T) string {
	t.Helper()
	url := newExpiredInbox(t, 3000)
	pgtest.ExecuteAt(t, url,
		"CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(2); RETURN NULL; END'",
		"CREATE TRIGGER slow BEFORE DELETE ON messenger_inbox EXECUTE FUNCTION slow()")
	return url
}

func TestPrune_StopsAtTimeLimit(t *testing.T) {
	t.Parallel()
	url := newSlowInbox(t)
	const spec = "pruning: {maxDuration: 3s}"
	// The limit includes the preflight, so a run on a busy machine may stop before its first batch.
	wait.Until(t, "a run deletes records before its time limit", func() bool {
		o := finish(t, command(url, pruneArgs(t, spec)...), nil).must(t, 3)
		r := o.report(t)
		must.Equal(t, r.Result, "Incomplete")
		must.Equal(t, recordsLeft(t, url), 3010-r.RowsDeleted, "remaining records")
		return r.RowsDeleted > 0
	})
	if recordsLeft(t, url) == 10 {
		t.Error("the run deleted all expired records despite its time limit")
	}
	o := finish(t, command(url, pruneConfig(t, spec).Args()...), nil)
	if r := o.report(t); o.code != 0 || r.Result != "Incomplete" {
		t.Errorf("as a Job: exit code %d, %s%s", o.code, o.stdout, o.stderr)
	}
}

func TestPrune_WritesTerminationLog(t *testing.T) {
	t.Parallel()
	url := newExpiredInbox(t, 5)
	log := filepath.Join(t.TempDir(), "termination-log")
	config := pruneConfig(t, "")
	config.ReportFile = log
	o := finish(t, command(url, config.Args()...), nil)
	written, err := os.ReadFile(log) // #nosec G304 -- our own file
	if err != nil || string(written)+"\n" != o.stdout {
		t.Errorf("%v: %s, standard output %s", err, written, o.stdout)
	}
}

func TestPrune_RedactsPassword(t *testing.T) {
	t.Parallel()
	const password = "S3cret/P4ss"
	server := pgtest.Shared(t)
	for name, url := range map[string]string{
		"wrong password":   server.URLFor(pgtest.Superuser, password, "postgres"),
		"closed port":      "postgresql://user:" + strings.ReplaceAll(password, "/", "%2F") + "@127.0.0.1:1/app",
		"not a URL":        "postgresql://user:" + password + "@host:port:port/app",
		"MySQL URL":        "mysql://user:" + password + "@host/app",
		"missing database": server.URLFor(pgtest.Superuser, server.Password(), "gone"),
	} {
		t.Run(name, func(t *testing.T) {
			o := finish(t, command(url, pruneArgs(t, "")...), nil)
			r := o.report(t)
			if o.code != 1 || r.Result != "Failed" || r.Reason == "" || r.Message == "" || o.stderr == "" {
				t.Errorf("exit code %d: %s%s", o.code, o.stdout, o.stderr)
			}
			for _, secret := range []string{password, strings.ReplaceAll(password, "/", "%2F"), server.Password()} {
				if strings.Contains(o.stdout+o.stderr, secret) {
					t.Errorf("the output contains a password: %s%s", o.stdout, o.stderr)
				}
			}
		})
	}
}

func TestPrune_RejectsInvalidUsage(t *testing.T) {
	t.Parallel()
	file := writeManifest(t, "")
	for wantText, arguments := range map[string][]string{
		"name one with -f":                     {"prune"},
		"name the manifest with -f":            {"prune", file},
		"found 2 MessagingInbox":               {"prune", "-f", file, "-f", file},
		"INBOX_DATABASE_URL is unset or empty": {"prune", "-f", file},
	} {
		finish(t, command("", arguments...), nil).must(t, exitFailure, wantText)
	}
}

func TestPrune_VerifiesServerWithCA(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{TLS: true})
	pgtest.ExecuteAt(t, server.URL("postgres"),
		`CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190), handled_at timestamp NOT NULL, `+
			`PRIMARY KEY (consumer, message_id))`, `CREATE INDEX ON messenger_inbox (consumer, handled_at)`)
	// Remove sslrootcert, so that the CA comes only from the environment.
	url := strings.Split(server.URL("postgres"), "?")[0] + "?sslmode=verify-full"
	arguments := pruneArgs(t, "")
	if o := finish(t, command(url, arguments...), nil); o.code != 1 || o.report(t).Reason != "TLSFailed" {
		t.Errorf("without the CA: exit code %d, %s%s", o.code, o.stdout, o.stderr)
	}
	withCA := command(url, arguments...)
	withCA.Env = append(withCA.Env, "INBOX_DATABASE_CA="+string(server.CAPEM()))
	if o := finish(t, withCA, nil); o.code != 0 {
		t.Errorf("with the CA: exit code %d, %s%s", o.code, o.stdout, o.stderr)
	}
}
