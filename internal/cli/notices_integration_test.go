//go:build integration

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/lease"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// A person at the command line is told what a resource of a cluster needs, of which the person
// may know nothing.
func TestTheCommandLineHeedsNotices(t *testing.T) {
	const uid = "3f2a91bc-07d1-4c2e-9f3a-000000000001"
	target := postgres.Shared(t).NewDatabase(t)
	conn := postgres.Connect(t, target)
	postgres.Execute(t, conn, `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamptz NOT NULL, PRIMARY KEY (consumer, message_id))`,
		`CREATE INDEX ON messenger_inbox (handled_at)`, `INSERT INTO messenger_inbox SELECT 'orders', n::text, now() - interval '400 hours' FROM generate_series(1, 10) n`)
	contract := dbschema.Contract{Schema: "public", Table: "messenger_inbox", Transport: "consumer", MessageID: "message_id", ProcessedAt: "handled_at"}
	observed := must.Get(dbschema.Inspect(t.Context(), conn, contract)).Or(t)
	need := notices.Need{UID: uid, Transports: []string{"orders"}, For: 300 * time.Hour}
	must.Succeed(t, notices.Write(t.Context(), conn, notices.Of(contract, observed), notices.DueNow(nil, need, time.Now())))

	ended := finish(t, command(target, "prune", "--retention=168h", "--required-window=100h", "--transport=orders"), nil)
	var report pruner.Report
	if err := json.Unmarshal([]byte(ended.stdout), &report); err != nil || ended.code != exitRefused || report.Reason != pruner.ReasonTooShortForOthers || !strings.Contains(ended.stderr, `"orders" for 300h`) {
		t.Errorf("prune ends with %d: %s%s %v", ended.code, ended.stdout, ended.stderr, err)
	}
	manifest := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(manifest, []byte(checkedManifest), 0o600))
	ended = finish(t, command(target, "check", "-f", manifest), nil)
	must.Say(t, ended.stdout, "TooShortForOthers", "The MessagingInbox whose UID begins with 3f2a91bc-07 needs proofs of this table for 300h (said at ", "name it with --resource-uid")
	ended = finish(t, command(target, "check", "-f", manifest, "--resource-uid="+uid), nil)
	if strings.Contains(ended.stdout, "TooShortForOthers") || strings.Contains(ended.stdout, "3f2a91bc") {
		t.Errorf("its own notice counts against the manifest: %s", ended.stdout)
	}
	must.Succeed(t, os.WriteFile(manifest, []byte(strings.Replace(checkedManifest, "metadata: {", "metadata: {uid: "+uid+", ", 1)), 0o600))
	ended = finish(t, command(target, "check", "-f", manifest), nil)
	if !strings.Contains(ended.stdout, "PruningHealthy") || strings.Contains(ended.stdout, "TooShortForOthers") {
		t.Errorf("the UID of a manifest that kubectl printed is not heeded: %s", ended.stdout)
	}
	ended = finish(t, command(target, "prune", "--retention=168h", "--required-window=100h", "--transport=orders", "--resource-uid="+uid), nil)
	if err := json.Unmarshal([]byte(ended.stdout), &report); err != nil || ended.code != exitRefused || report.Reason != pruner.ReasonTooShort {
		t.Errorf("for the resource itself, which needs more by now, prune ends with %d: %s%s %v", ended.code, ended.stdout, ended.stderr, err)
	}
	later := "--own-notices-after=" + time.Now().Add(time.Minute).Format(time.RFC3339)
	ended = finish(t, command(target, "prune", "--retention=168h", "--required-window=100h", "--transport=orders", "--resource-uid="+uid, later, "--dry-run"), nil)
	if err := json.Unmarshal([]byte(ended.stdout), &report); err != nil || ended.code != exitDone || report.RowsDeleted != 10 {
		t.Errorf("for the resource itself, which needs less by now and cannot say so, prune ends with %d: %s%s %v", ended.code, ended.stdout, ended.stderr, err)
	}
	ended = finish(t, command(target, "prune", "--retention=300h", "--required-window=100h", "--transport=orders", "--resource-uid="+uid), nil)
	if err := json.Unmarshal([]byte(ended.stdout), &report); err != nil || ended.code != exitDone || report.RowsDeleted != 10 {
		t.Errorf("for the resource itself, prune ends with %d: %s%s %v", ended.code, ended.stdout, ended.stderr, err)
	}
}
