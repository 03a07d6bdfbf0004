//go:build integration

package cli

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// afterMove returns the spec of an application whose failure queue has moved from failed to dead.
func afterMove(failed string) string {
	return `transports: [{name: orders, type: doctrine, failureTransport: dead},
		{name: dead, type: doctrine, inbox: false, queue: {name: dead}}, {name: failed, inbox: false, ` + failed + `}], `
}

func TestMove_OldFailureQueueIsStillScanned(t *testing.T) {
	t.Parallel()
	broker := brokers.RunRedis(t)
	seedStream(t, broker.Client())
	for name, test := range map[string]struct{ failed, queueURL string }{
		"other database": {inOtherDatabase, seedTable(t, pgtest.Shared(t).NewDatabase(t))},
		"redis":          {inRedis, broker.URL()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := seedInbox(t, pgtest.Shared(t).NewDatabase(t))
			pgtest.ExecuteAt(t, url, symfony.MessagesTable)
			file := writeManifest(t, afterMove(test.failed))
			run := func(arguments ...string) outcome {
				c := command(url, append(arguments, "-f", file)...)
				c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL="+test.queueURL)
				return finish(t, c, nil)
			}
			run("check").must(t, exitDone, "Records to renew: 1")
			run("audit", "--list", "-o", "json").must(t, exitDone, `"42"`)
			for range 3 {
				run("prune").must(t, exitDone)
				backdate.Leases(t, url, 3*day)
			}
			mustHaveRecords(t, url, 1, 1)
		})
	}
}

func TestMove_AdvisesRemovalOnlyOffRoute(t *testing.T) {
	t.Parallel()
	const unreachable = "redis://127.0.0.1:1"
	for name, test := range map[string]struct {
		spec, queueURL string
		wantAdvice     bool
	}{
		"server is gone": {afterMove(inRedis), unreachable, true},
		"stream is gone": {afterMove(inRedis), brokers.RunRedis(t).URL(), true},
		"URL is gone":    {afterMove(inRedis), "", true},
		"work queue":     {afterMove(inRedis + ", failureTransport: dead"), unreachable, false},
		"failure queue":  {withFailureQueue(inRedis), unreachable, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := newApplication(t)
			problem := pruneWith(t, url, test.spec, "INBOX_QUEUE_FAILED_URL="+test.queueURL).must(t, exitFailure).report(t).Scan.Problem
			must.Equal(t, strings.HasSuffix(problem, ". If the queue was drained, remove the transport"), test.wantAdvice, problem)
			mustHaveRecords(t, url, 1000, 1) // The other queue's record is renewed.
		})
	}
}

func TestMove_ToleratesUnreadableMessageOnlyForMaxDowntime(t *testing.T) {
	t.Parallel()
	url, old := newApplication(t), pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, old, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name, created_at) VALUES ('', 'encrypted', 'failed', now())`)
	env := "INBOX_QUEUE_FAILED_URL=" + old
	pruneWith(t, url, afterMove(inOtherDatabase), env).must(t, exitDone)

	pgtest.ExecuteAt(t, old, "UPDATE messenger_messages SET created_at = now() - interval '2 days'")
	pruneWith(t, url, afterMove(inOtherDatabase), env).must(t, exitFailure, "older than maxDowntime")
}

func TestPrune_AcceptsDefaultStreamOfWorkQueue(t *testing.T) {
	t.Parallel()
	url, broker := seedInbox(t, pgtest.Shared(t).NewDatabase(t)), brokers.RunRedis(t)
	client := broker.Client()
	must.Cleanup(t, client.Close)
	must.Succeed(t, client.Do(t.Context(), "XADD", "messages", "*", "message", symfony.Entry(symfony.JSON("42"))).Err())
	const spec = "discardsFailedMessages: true, transports: [{name: orders, type: redis, queue: {secretRef: {name: redis}}}], "
	pruneWith(t, url, spec, "INBOX_QUEUE_ORDERS_URL="+broker.URL()).must(t, exitDone)
	mustHaveRecords(t, url, 1000, 1)
}
