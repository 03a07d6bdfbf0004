//go:build integration

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestPrune_StartsWithOldestTransport(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox VALUES ('a', '1', '2020-02-01'), ('b', '1', '2020-01-01'),
		('c', '1', '2020-03-01')`)
	o := i.options()
	o.BatchSize, o.Transports = 1, []string{"a", "b", "c"}
	report := i.during(o, func() {
		must.Equal(t, i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'b'"), 0, "records of b")
	})
	i.expect(report, ResultDone, ReasonCompleted, 3)
}

// Deleting one transport after the other would visit every heap page once per transport.
func TestPrune_DeletesInterleavedTransportsTogether(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox SELECT 'transport ' || n % 4, n::text, timestamp '2020-01-01' + n * interval '1 second'
		FROM generate_series(1, 1000) n`)
	o := i.options()
	o.BatchSize, o.Transports = 100, []string{"transport 0", "transport 1", "transport 2", "transport 3"}
	report := must.Get(Prune(t.Context(), i.connect(i.url), o, func(p Progress) {
		must.Equal(t, i.number(`SELECT count(*) FROM messenger_inbox
			WHERE CASE WHEN message_id ~ '^[0-9]+$' THEN message_id::int <= $1 END`, p.RowsDeleted), 0)
	})).Or(t)
	i.expect(report, ResultDone, ReasonCompleted, 1000)
	must.Equal(t, report.Batches, 10)
}

func TestPrune_SplitsTiesIntoBatches(t *testing.T) {
	// Not parallel: a run uses full batches only while no other session writes to the server.
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, 60000) n`)
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'mails', n::text, timestamp '2026-01-01' + (n - 50) * interval '1 second'
		FROM generate_series(1, 100) n`)
	o := i.options()
	o.BatchSize = 1000
	r := i.prune(o)
	i.expect(r, ResultDone, ReasonCompleted, 60100)
	if r.Batches < 60 {
		t.Errorf("%d batches for 60100 records in batches of 1000", r.Batches)
	}
}

func TestPrune_SupportsBatchSizeOne(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.fill(50, week+time.Hour)
	i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, '2026-01-01' FROM generate_series(1, 20) n`)
	o := i.options()
	o.BatchSize = 1
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 70)
}
