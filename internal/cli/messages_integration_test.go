//go:build integration

package cli

import (
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestAuditAndPrune_SayThatTableHasNoRecords(t *testing.T) {
	t.Parallel()
	const note = "The table has no records."
	url := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)
	file := writeManifest(t, withFailureQueue(inInboxDatabase))
	run := func(arguments ...string) string {
		o := finish(t, command(url, append(arguments, "-f", file)...), nil).must(t, exitDone)
		return o.stdout + o.stderr
	}
	must.Equal(t, run("prune", "--quiet"), "") // It writes a lease row, which is no record.
	must.Contain(t, run("prune"), "Done:", note)
	must.Contain(t, run("audit"), note)

	for _, transport := range []string{"orders", "failed", "undeclared"} {
		pgtest.ExecuteAt(t, url, "DELETE FROM messenger_inbox WHERE message_id = 'only'",
			"INSERT INTO messenger_inbox VALUES ('"+transport+"', 'only', now() - interval '1 hour')")
		must.Equal(t, strings.Contains(run("prune")+run("audit"), note), false, transport)
	}
}

func TestCheckAndPrune_PrintCauseOfFailedScanOnce(t *testing.T) {
	t.Parallel()
	const cause = "the connection was refused"
	url := newApplication(t)
	run := func(name string) outcome {
		c := command(url, name, "-f", writeManifest(t, withFailureQueue(inRedis)))
		c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL=redis://127.0.0.1:1")
		return finish(t, c, nil).must(t, exitFailure)
	}
	pruned := run("prune")
	must.Equal(t, strings.Count(pruned.stdout+pruned.stderr, cause), 1, pruned)
	checked := run("check")
	must.Equal(t, strings.Count(checked.stdout, cause), 1, checked)
}

const removalAdvice = "then retry or remove the message"

func TestPrune_AdvisesRemovalOnlyInKnownFailureQueue(t *testing.T) {
	t.Parallel()
	// The unreadable message is in the queue "failed".
	for name, test := range map[string]struct{ work, outbox, failure, advice string }{
		"failure queue":           {"name: work", "name: outbox", "name: failed", removalAdvice},
		"unnamed failure queue":   {"name: work", "name: outbox", "", "set queue.name"},
		"unnamed outbox":          {"name: work", "", "name: failed", "set queue.name"},
		"outbox":                  {"name: work", "name: failed", "name: dead", "let the relay publish"},
		"work queue":              {"name: failed", "name: outbox", "name: dead", "check the workers"},
		"shared with the outbox":  {"name: work", "name: failed", "name: failed", "inbox audit --list"},
		"shared with the workers": {"name: failed", "name: outbox", "name: failed", "inbox audit --list"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := newApplication(t)
			pgtest.ExecuteAt(t, url, "UPDATE messenger_messages SET headers = '[]', body = 'x'")
			spec := `transports: [
				{name: orders, type: doctrine, outbox: outbox, failureTransport: failures, queue: {` + test.work + `}},
				{name: outbox, type: doctrine, inbox: false, queue: {` + test.outbox + `}},
				{name: failures, type: doctrine, inbox: false, queue: {` + test.failure + `}}], `
			problem := pruneWith(t, url, spec).must(t, exitFailure).report(t).Scan.Problem
			must.Contain(t, problem, test.advice)
			must.Equal(t, strings.Contains(problem, "remove"), test.advice == removalAdvice, problem)
		})
	}
}

func TestPrune_AdvisesRemovalInFailureStream(t *testing.T) {
	t.Parallel()
	broker := brokers.RunRedis(t)
	client := redis.NewClient(must.Get(redis.ParseURL(broker.URL())).Or(t))
	must.Cleanup(t, client.Close)
	must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: []any{"message", "x"}}).Err())
	pruneWith(t, newApplication(t), withFailureQueue(inRedis), "INBOX_QUEUE_FAILED_URL="+broker.URL()).
		must(t, exitFailure, removalAdvice, "redelivery.maxAge", "its record can be deleted")
}
