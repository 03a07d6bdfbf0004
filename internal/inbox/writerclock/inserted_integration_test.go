//go:build integration

package writerclock

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func (b *table) inserted(previous Sample) Sample {
	b.t.Helper()
	return must.Get(TakeInserted(b.t.Context(), b.conn, b.contract, b.observed(), transports.Declared, previous)).Or(b.t)
}

// newSymfonyTable returns Symfony's table with three-day-old records that have random ids.
func newSymfonyTable(t *testing.T, zone string, records int) *table {
	t.Helper()
	b := &table{t, connect.Open(t, pgtest.Shared(t).NewDatabase(t)), inboxContract}
	b.contract.TimeZone = zone
	b.exec(symfony.InboxTable + " WITH (autovacuum_enabled = off); " + symfony.InboxIndex)
	b.exec(fmt.Sprintf(`INSERT INTO messenger_inbox
		SELECT 'orders', md5(n::text), now() - interval '3 days' FROM generate_series(1, %d) n`, records))
	return b
}

func TestTakeInserted_RenewalsAreNoEvidence(t *testing.T) {
	for name, test := range map[string]struct {
		zone, scanTime string
		inserts        int // per sample, dated in UTC
		want           Verdict
	}{
		"no writers":            {"Asia/Tokyo", "0", 0, Unverified},
		"no writers, slow scan": {"UTC", "30 minutes", 0, Unverified},
		"wrong zone":            {"Asia/Tokyo", "0", 100, Contradicted},
		"right zone, slow scan": {"UTC", "30 minutes", 100, Verified},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSymfonyTable(t, test.zone, 2000)
			state, last := Begin(nil, Subject{Zone: test.zone}, time.Now(), kept), b.inserted(Sample{})
			for run := range 4 {
				start := fmt.Sprintf(`date_trunc('second', now() - interval '%s') AT TIME ZONE '%s'`, test.scanTime, test.zone)
				b.exec(fmt.Sprintf(`UPDATE messenger_inbox SET handled_at = %[1]s
					WHERE hashtext(message_id) & 3 = %[2]d AND handled_at < %[1]s - interval '1 day'`, start, run))
				b.exec(fmt.Sprintf(`INSERT INTO messenger_inbox
					SELECT 'orders', md5('%d-' || n), now() AT TIME ZONE 'UTC' FROM generate_series(1, %d) n`, run, test.inserts))
				sample := b.inserted(last)
				state, last = state.Advance(last, sample, handler, kept), sample
			}
			must.Equal(t, state.Verdict, test.want, "verdict")
			must.Equal(t, state.Fitting > 0, test.want == Verified, "evidence for the zone")
			must.Equal(t, state.Deviating > 0, test.want == Contradicted, "evidence against the zone")
		})
	}
}

func TestTakeInserted_ReportsOnlyNewRecordsWithBoundedReads(t *testing.T) {
	const rowsRead = `SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables`
	for name, change := range map[string]string{
		"Symfony's table": "ALTER handled_at SET NOT NULL",
		"uuid ids":        "ALTER message_id TYPE uuid USING message_id::uuid",
		"padded columns":  "ALTER message_id TYPE char(40), ALTER consumer TYPE char(40)",
		"id first":        "DROP CONSTRAINT messenger_inbox_pkey, ADD PRIMARY KEY (message_id, consumer)",
	} {
		t.Run(name, func(t *testing.T) {
			b := newSymfonyTable(t, "UTC", 10_000)
			b.exec("ALTER TABLE messenger_inbox " + change)
			pgtest.FlushStatistics(t, b.conn)
			before := pgtest.Value[int64](t, b.conn, rowsRead)
			first := b.inserted(Sample{})
			pgtest.FlushStatistics(t, b.conn)
			must.Equal(t, pgtest.Value[int64](t, b.conn, rowsRead)-before, sampledKeys, "rows read")
			must.Equal(t, len(first.Times), 0, "times in the first sample")

			// The deletion moves old records into the sample.
			b.exec(`DELETE FROM messenger_inbox WHERE message_id::text > 'f';
				INSERT INTO messenger_inbox VALUES
					('orders', 'ffffffffffffffffffffffffffffffff', now()),
					('orders', 'fffffffffffffffffffffffffffffffe', 'infinity'),
					('messaginginbox.lease', 'ffffffffffffffffffffffffffffffff', now())`)
			must.Equal(t, len(b.inserted(first).Times), 1, "inserted records")
		})
	}
}
