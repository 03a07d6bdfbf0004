//go:build integration

package cli

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// outboxSpec names the outbox's queue, but not the other queues of its table.
const outboxSpec = `redelivery: {maxHandlerTime: 1s}, transports: [
	{name: orders, type: doctrine, failureTransport: failed, outbox: outbox},
	{name: failed, type: doctrine, inbox: false},
	{name: outbox, type: doctrine, inbox: false, failureTransport: failed, queue: {name: events}}], `

func TestPrune_ReportsOverdueOutbox(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, `INSERT INTO messenger_messages (headers, body, queue_name, available_at)
		VALUES ('{"message_id":"7"}', '{}', 'events', timezone('utc', now()) - interval '150 minutes')`)

	scan := runner.ScanResult(pruneWith(t, url, outboxSpec).must(t, exitDone).report(t).Scan)

	must.Equal(t, len(scan.Outboxes), 1)
	must.Equal(t, scan.Outboxes[0].Transport, "outbox")
	must.Equal(t, scan.Outboxes[0].Waiting, 1)
	must.Equal(t, scan.Outboxes[0].Overdue.Truncate(time.Hour), 2*time.Hour)
}

func TestPrune_RenewsOutboxWithoutAvailableAt(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, `UPDATE messenger_messages SET queue_name = 'events'`, `ALTER TABLE messenger_messages DROP available_at`)

	report := pruneWith(t, url, outboxSpec).must(t, exitDone).report(t)

	must.Contain(t, report.Message, `Outbox "outbox" is not measured: available_at`)
	scan := report.Scan
	must.Equal(t, scan.Problem, "")
	must.Equal(t, scan.RecordsRenewed, 1)
	must.Equal(t, len(scan.Outboxes), 0)
}
