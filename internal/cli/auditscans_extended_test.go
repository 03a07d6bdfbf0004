//go:build integration && extended

package cli

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestAuditList_DistrustsScansAfterBreak(t *testing.T) {
	t.Parallel()
	const keptRecord = `INSERT INTO messenger_inbox VALUES ('orders', '1', now() - interval '3 days')`
	for name, test := range map[string]struct {
		cause func(*auditedApp)
		// recent is the verdict for a message of yesterday, which an older record of its transport decides.
		recent audit.Verdict
	}{
		"TRUNCATE": {func(a *auditedApp) { pgtest.ExecuteAt(a.t, a.url, "TRUNCATE messenger_inbox") }, audit.Unknown},
		"merged restore": {func(a *auditedApp) {
			pgtest.ExecuteAt(a.t, a.url, "CREATE TABLE dump AS TABLE messenger_inbox")
			a.prune()
			pgtest.ExecuteAt(a.t, a.url, "INSERT INTO messenger_inbox TABLE dump ON CONFLICT DO NOTHING")
		}, audit.NoRecord},
		"refused run": {func(a *auditedApp) {
			a.wait(1)
			refused := writeManifest(a.t, "retention: {period: 1h, applicationPeriod: 365d}, transports: ["+auditedTransports+"]")
			must.Contain(a.t, a.run("prune", "-f", refused, "-o", "json").stdout, "Refused")
		}, audit.NoRecord},
		"pause": {func(a *auditedApp) { a.wait(5) }, audit.NoRecord},
		"new queue table": {func(a *auditedApp) {
			pgtest.ExecuteAt(a.t, a.url, "CREATE TABLE parked (LIKE messenger_messages INCLUDING ALL)")
		}, audit.NoRecord},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app := newAuditedApp(t, auditedTransports)
			app.pruneForTwelveDays()
			pgtest.ExecuteAt(t, app.url, keptRecord)
			app.enqueue(10, "orders")
			app.enqueue(1, "quiet")
			app.enqueue(1, "orders")
			mustHaveVerdicts(t, app.list(), audit.NoRecord, audit.NoRecord, audit.NoRecord)

			test.cause(app)
			mustHaveVerdicts(t, app.list(), audit.Unknown, audit.Unknown, test.recent)
			backdate.Leases(t, app.url, time.Minute) // Rows of the same second have no order.
			app.prune()
			mustHaveVerdicts(t, app.list("-f", app.file), audit.Unknown, audit.Unknown, test.recent)

			app.wait(2) // The ids of yesterday now date from after the break.
			mustHaveVerdicts(t, app.list(), audit.Unknown, audit.NoRecord, audit.NoRecord)
		})
	}
}
