//go:build integration

package queuescan

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// tableOf creates a failure queue with copies of each row, and returns the database's URL.
func tableOf(t testing.TB, copies int, rows ...symfony.Row) (string, *pgx.Conn) {
	t.Helper()
	database := pgtest.Shared(t).NewDatabase(t)
	conn := pgtest.Connect(t, database)
	pgtest.Execute(t, conn, symfony.MessagesTable)
	for _, row := range rows {
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name)
			SELECT $1, $2, 'failed' FROM generate_series(1, $3::int)`, row.Headers, row.Body, copies)).Or(t)
	}
	return database, conn
}

func TestScan_ReadsReferenceRows(t *testing.T) {
	rows := append(symfony.Rows(), symfony.LargeMail())
	database, _ := tableOf(t, 1, rows...)
	targets := []Target{doctrineTarget(t, database)}
	for _, details := range []bool{false, true} {
		var got, want []string
		must.Succeed(t, retryTimeouts(func() error {
			got = nil
			_, err := scanAll(t.Context(), targets, mode{details: details}, func(m Message) error {
				m.Source, m.Queue, m.Created, m.Available = queuesource.Source{}, "", time.Time{}, time.Time{}
				got = append(got, fmt.Sprintf("%+v", m))
				return nil
			})
			return err
		}))
		for i, row := range rows {
			m := wantMessage(row)
			m.Transport = "failed"
			if m.Row = fmt.Sprint(i + 1); !details {
				m.ID, m.Class, m.FailedIn, m.FailedElsewhere = "", "", "", false
			}
			want = append(want, fmt.Sprintf("%+v", m))
		}
		slices.Sort(got)
		slices.Sort(want)
		must.EqualList(t, got, want)
	}
}

func TestScan_ReadsTheRestInTheSameSnapshot(t *testing.T) {
	plain, wrapped := symfony.RowNamed("php-plain"), symfony.RowNamed("undecodable-php")
	database, conn := tableOf(t, 1, plain, wrapped)
	var ids []string
	must.Get(Scan(t.Context(), []Target{doctrineTarget(t, database)}, func(m Message) error {
		ids = append(ids, m.IDs...)
		_, err := conn.Exec(t.Context(), "DELETE FROM messenger_messages")
		return err
	})).Or(t)
	must.EqualList(t, ids, []string{plain.ID, wrapped.ID})
}

// A snapshot from before a rewrite of the table would show no rows.
func TestScan_SeesTableThatWasRewrittenWhileItWaited(t *testing.T) {
	plain := symfony.RowNamed("php-plain")
	database, conn := tableOf(t, 1, plain)
	target, observer := doctrineTarget(t, database), pgtest.Connect(t, database)
	pgtest.Execute(t, conn, "BEGIN", "ALTER TABLE messenger_messages ADD extra float DEFAULT random()")
	var ids []string
	done := make(chan error, 1)
	go func() {
		_, err := Scan(t.Context(), []Target{target}, func(m Message) error { ids = m.IDs; return nil })
		done <- err
	}()
	wait.Until(t, "the scan waits for the table", func() bool {
		return pgtest.Value[bool](t, observer,
			"SELECT EXISTS (SELECT FROM pg_locks WHERE relation = 'messenger_messages'::regclass AND NOT granted)")
	})
	pgtest.Execute(t, conn, "COMMIT")
	must.Succeed(t, <-done)
	must.EqualList(t, ids, []string{plain.ID})
}

func TestTableReader_VisitsEachRowOnceIfTooManyAreInconclusive(t *testing.T) {
	_, conn := tableOf(t, 3, symfony.RowNamed("php-plain"), symfony.RowNamed("undecodable-php"))
	tx := must.Get(conn.Begin(t.Context())).Or(t)
	reader := newTableReader(tx, "messenger_messages", queuesource.Source{}, false)
	reader.maxListed = 1
	var rows []string
	must.Succeed(t, reader.readPrefixesFirst(t.Context(), func(m Message) error { rows = append(rows, m.Row); return nil }))
	must.Equal(t, strings.Join(rows, " "), "1 2 3 4 5 6")
}

func TestQueueOwners_RequiresEveryNameInTheTable(t *testing.T) {
	failed, _ := newTable(t)
	outbox, elsewhere := failed, failed
	outbox.Place.Queue, elsewhere.Place = "outbox", Place{Table: "other", Queue: "other"}
	owners := queueOwners([]Target{outbox, elsewhere, failed}, failed)
	must.EqualList(t, slices.Sorted(maps.Keys(owners)), []string{"failed", "outbox"})

	stream := must.Get(dialableRedisTarget("failed", "redis://localhost/failed", Place{Queue: "failed"})).Or(t)
	must.Equal(t, queueOwners([]Target{stream}, stream) == nil, true)
}

// countingWriter adds the size of each write to a total.
type countingWriter struct {
	io.Writer
	total *atomic.Int64
}

func (w countingWriter) Write(p []byte) (int, error) {
	w.total.Add(int64(len(p)))
	return w.Writer.Write(p)
}

// metered returns the URL of a proxy for the database, and the number of bytes that crossed it.
func metered(t testing.TB, database string) (string, *atomic.Int64) {
	t.Helper()
	parsed, total := must.Get(url.Parse(database)).Or(t), &atomic.Int64{}
	server := parsed.Host
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0")).Or(t)
	t.Cleanup(func() { _ = listener.Close() })
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(countingWriter{to, total}, from)
		_ = to.Close()
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			if upstream, dialErr := net.Dial("tcp", server); dialErr == nil {
				go forward(client, upstream)
				go forward(upstream, client)
			}
		}
	}()
	parsed.Host = listener.Addr().String()
	return parsed.String(), total
}

func countIDs(t testing.TB, target Target) (ids int) {
	t.Helper()
	must.Get(Scan(t.Context(), []Target{target}, func(m Message) error { ids += len(m.IDs); return nil })).Or(t)
	return ids
}

func TestScan_TransfersAtMost3000BytesPerMessage(t *testing.T) {
	const copies = 1000
	database, _ := tableOf(t, copies, symfony.RowNamed("php-plain"))
	proxy, total := metered(t, database)
	must.Equal(t, countIDs(t, doctrineTarget(t, proxy)), copies)
	if perMessage := total.Load() / copies; perMessage < prefixLength || perMessage > 3000 {
		t.Errorf("%d bytes per message, want %d to 3000", perMessage, prefixLength)
	}
}

// BenchmarkScan compares a scan of 50,000 messages with a COPY of their first 2048 characters. It
// alternates between the two and reports the medians.
func BenchmarkScan(b *testing.B) {
	copies := 50_000
	if testing.Short() {
		copies = 2000
	}
	database, conn := tableOf(b, copies, symfony.RowNamed("php-plain"))
	pgtest.Execute(b, conn, "VACUUM ANALYZE messenger_messages")
	proxy, total := metered(b, database)
	countIDs(b, doctrineTarget(b, proxy))
	target := doctrineTarget(b, database)
	countIDs(b, target) // opens the connection
	var scans, baselines []float64
	for b.Loop() {
		start := time.Now()
		must.Equal(b, countIDs(b, target), copies)
		scanned := time.Now()
		must.Get(conn.PgConn().CopyTo(b.Context(), io.Discard,
			"COPY (SELECT id, substr(body, 1, 2048) FROM messenger_messages) TO STDOUT")).Or(b)
		scans, baselines = append(scans, scanned.Sub(start).Seconds()), append(baselines, time.Since(scanned).Seconds())
	}
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(scans), "scan-s")
	b.ReportMetric(median(baselines), "copy-s")
	b.ReportMetric(median(scans)/median(baselines), "scan/copy")
	b.ReportMetric(float64(total.Load())/float64(copies), "bytes/message")
}
