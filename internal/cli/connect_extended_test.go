//go:build integration && extended

package cli

import (
	"context"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// withSlowLogin returns a URL of the database with a connect_timeout of a minute. Each login through it
// takes longer than the default of five seconds.
func withSlowLogin(t *testing.T, database string) string {
	t.Helper()
	parsed := must.Get(url.Parse(database)).Or(t)
	server := parsed.Host
	parsed.Host = hostile.Run(t, map[string]hostile.Behavior{"slow": func(ctx context.Context, client net.Conn) {
		select {
		case <-ctx.Done():
		case <-time.After(5500 * time.Millisecond):
			connect.Forward(ctx, client, server)
		}
	}})["slow"]
	parsed.RawQuery = "sslmode=disable&connect_timeout=60"
	return parsed.String()
}

func TestCommands_HonorLongerConnectTimeout(t *testing.T) {
	t.Parallel()
	// A run connects several times: to inspect the table, to prune and to scan.
	t.Run("prune", func(t *testing.T) {
		t.Parallel()
		inbox := newApplication(t)
		out := pruneWith(t, withSlowLogin(t, inbox), withFailureQueue(inInboxDatabase)).must(t, exitDone)
		must.Equal(t, strings.Contains(out.stderr, "no answer"), false, out.stderr)
		mustHaveRecords(t, inbox, 1000, 1)
	})
	t.Run("check with a queue in another database", func(t *testing.T) {
		t.Parallel()
		inbox := seedInbox(t, pgtest.Shared(t).NewDatabase(t))
		queue := seedTable(t, pgtest.Shared(t).NewDatabase(t))
		c := command(inbox, "check", "-f", writeManifest(t, withFailureQueue(inOtherDatabase)), "-o", "json")
		c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL="+withSlowLogin(t, queue))
		out := finish(t, c, nil).must(t, exitDone)
		must.Equal(t, strings.Contains(out.stdout, "NoAnswer"), false, out.stdout)
	})
}

func TestCheck_ReportsSilentQueueDatabase(t *testing.T) {
	t.Parallel()
	silent := hostile.Run(t, map[string]hostile.Behavior{"silent": hostile.Unresponsive})["silent"]
	inbox := seedInbox(t, pgtest.Shared(t).NewDatabase(t))
	c := command(inbox, "check", "-f", writeManifest(t, withFailureQueue(inOtherDatabase)))
	c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL=postgresql://app@"+silent+"/queue?connect_timeout=1")
	finish(t, c, nil).must(t, exitFailure, "no answer in time")
}
