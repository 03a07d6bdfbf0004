//go:build integration

package clocksample

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/writerclock"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

var inboxContract = dbschema.Contract{Schema: "public", Table: "messenger_inbox", Transport: "consumer",
	MessageID: "message_id", HandledAt: "handled_at"}

const (
	handler = time.Minute // maxHandlerTime
	kept    = 7 * 24 * time.Hour
)

var transports = []string{"mails", "orders"}

// table is an inbox on a real server.
type table struct {
	t        *testing.T
	conn     *pgx.Conn
	contract dbschema.Contract
}

func newTable(t *testing.T, columnType, zone, more string) *table {
	t.Helper()
	created := &table{t, connect.Open(t, pgtest.Shared(t).NewDatabase(t)), inboxContract}
	created.contract.TimeZone = zone
	created.exec(fmt.Sprintf(`CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190), handled_at %s,
		PRIMARY KEY (consumer, message_id)) %s`, columnType, more))
	created.exec(`CREATE INDEX ON messenger_inbox (handled_at)`)
	return created
}

func (b *table) exec(sql string) {
	b.t.Helper()
	pgtest.Execute(b.t, b.conn, sql)
}

func (b *table) observed() dbschema.Observed {
	b.t.Helper()
	return must.Get(dbschema.Inspect(b.t.Context(), b.conn, b.contract)).Or(b.t)
}

// verdict returns the state after five samples with inserts between them.
func (b *table) verdict(written string) *writerclock.State {
	b.t.Helper()
	state, last := writerclock.Begin(nil, writerclock.Subject{Table: "t", Zone: b.contract.TimeZone}, time.Now(), kept), b.inserted(Sample{})
	for i := range 4 {
		b.exec(fmt.Sprintf(`INSERT INTO messenger_inbox SELECT 'orders', 'a%d-' || n, %s FROM generate_series(1, 30) AS n`, i, written))
		sample := b.inserted(last)
		state, last = state.Advance(last.Sample, sample.Sample, handler, kept), sample
	}
	return state
}

func TestTakeInserted_DetectsWriterZone(t *testing.T) {
	_, romeOffset := time.Now().In(must.Get(time.LoadLocation("Europe/Rome")).Or(t)).Zone()
	rome := time.Duration(romeOffset) * time.Second
	for name, test := range map[string]struct {
		column, mapped, written string
		more                    string
		want                    writerclock.Verdict
		offset                  time.Duration
	}{
		"UTC in whole seconds": {"timestamp(0)", "UTC", "now() AT TIME ZONE 'UTC'", "", writerclock.Verified, 0},
		"Tokyo":                {"timestamp", "Asia/Tokyo", "now() AT TIME ZONE 'Asia/Tokyo'", "", writerclock.Verified, 0},
		"UTC, read as Tokyo": {
			"timestamp(0)", "Asia/Tokyo", "now() AT TIME ZONE 'UTC'", "", writerclock.Contradicted, -9 * time.Hour,
		},
		"UTC, read as Rome": {"timestamp(0)", "Europe/Rome", "now() AT TIME ZONE 'UTC'", "", writerclock.Contradicted, -rome},
		"Rome, read as UTC": {"timestamp", "UTC", "now() AT TIME ZONE 'Europe/Rome'", "", writerclock.Contradicted, rome},
		"Kathmandu, read as Kolkata": {
			"timestamp", "Asia/Kolkata", "now() AT TIME ZONE 'Asia/Kathmandu'", "", writerclock.Contradicted, 15 * time.Minute,
		},
		"with time zone": {"timestamptz(0)", "", "now()", "", writerclock.Verified, 0},
		"with time zone, by a clock that is behind": {"timestamptz", "", "now() - interval '3 hours'", "", writerclock.Contradicted, -3 * time.Hour},
		"partitions": {"timestamp", "UTC", "now() AT TIME ZONE 'Asia/Tokyo'",
			"PARTITION BY HASH (consumer, message_id); CREATE TABLE one PARTITION OF messenger_inbox FOR VALUES " +
				"WITH (MODULUS 2, REMAINDER 0); CREATE TABLE two PARTITION OF messenger_inbox FOR VALUES WITH " +
				"(MODULUS 2, REMAINDER 1)", writerclock.Contradicted, 9 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			state := newTable(t, test.column, test.mapped, test.more).verdict(test.written)
			offset, _ := state.Deviation.Offset()
			if state.Verdict != test.want || test.want == writerclock.Contradicted && offset != test.offset {
				t.Errorf("%+v with an offset of %s, want %s and %s", *state, offset, test.want, test.offset)
			}
		})
	}
}

// The zones use POSIX notation to place a daylight saving transition on a given day.
func TestTakeInserted_DetectsOffsetTransition(t *testing.T) {
	turnsIn := func(days int) string {
		on := time.Now().UTC().AddDate(0, 0, days).YearDay() - 1
		return fmt.Sprintf("AAA0BBB-1,%d/0,%d/0", on, (on+120)%364)
	}
	for zone, want := range map[string]bool{"UTC": false, "Asia/Tokyo": false, turnsIn(1): true, turnsIn(0): true, turnsIn(30): false} {
		b := newTable(t, "timestamp", "UTC", "")
		observed := b.observed()
		b.contract.TimeZone = zone
		sample, err := TakeInserted(t.Context(), b.conn, b.contract, observed, transports, Sample{})
		if err != nil || sample.NearTransition != want {
			t.Errorf("%s: NearTransition is %t (%v), want %t", zone, sample.NearTransition, err, want)
		}
	}
}

func (b *table) inserted(previous Sample) Sample {
	b.t.Helper()
	return must.Get(TakeInserted(b.t.Context(), b.conn, b.contract, b.observed(), transports, previous)).Or(b.t)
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
		want           writerclock.Verdict
	}{
		"no writers":            {"Asia/Tokyo", "0", 0, writerclock.Unverified},
		"no writers, slow scan": {"UTC", "30 minutes", 0, writerclock.Unverified},
		"wrong zone":            {"Asia/Tokyo", "0", 100, writerclock.Contradicted},
		"right zone, slow scan": {"UTC", "30 minutes", 100, writerclock.Verified},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSymfonyTable(t, test.zone, 2000)
			state, last := writerclock.Begin(nil, writerclock.Subject{Zone: test.zone}, time.Now(), kept), b.inserted(Sample{})
			for run := range 4 {
				start := fmt.Sprintf(`date_trunc('second', now() - interval '%s') AT TIME ZONE '%s'`, test.scanTime, test.zone)
				b.exec(fmt.Sprintf(`UPDATE messenger_inbox SET handled_at = %[1]s
					WHERE hashtext(message_id) & 3 = %[2]d AND handled_at < %[1]s - interval '1 day'`, start, run))
				b.exec(fmt.Sprintf(`INSERT INTO messenger_inbox
					SELECT 'orders', md5('%d-' || n), now() AT TIME ZONE 'UTC' FROM generate_series(1, %d) n`, run, test.inserts))
				sample := b.inserted(last)
				state, last = state.Advance(last.Sample, sample.Sample, handler, kept), sample
			}
			must.Equal(t, state.Verdict, test.want, "verdict")
			must.Equal(t, state.Matching > 0, test.want == writerclock.Verified, "evidence for the zone")
			must.Equal(t, state.Deviating > 0, test.want == writerclock.Contradicted, "evidence against the zone")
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
