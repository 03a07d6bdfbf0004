//go:build integration

package pruner

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
)

// Half of the records are expired.
const benchmarkRecords = 3_000_000

// newBenchmarkInbox creates a vacuumed table with records in time order. The optional arguments are
// the PARTITION BY clause, followed by the partition bounds.
func newBenchmarkInbox(b *testing.B, partitions ...string) *inbox {
	b.Helper()
	i := newInbox(b, "timestamp(0) without time zone")
	i.exec("DROP TABLE " + i.table)
	partitioned := ""
	if len(partitions) > 0 {
		partitioned = " PARTITION BY " + partitions[0]
	}
	i.exec("CREATE TABLE " + i.table + " (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp(0) NOT NULL)" + partitioned)
	for n := 1; n < len(partitions); n++ {
		i.exec(fmt.Sprintf("CREATE TABLE part%d PARTITION OF %s %s", n, i.table, partitions[n]))
	}
	i.fill(benchmarkRecords, 0)
	// Indexes are built faster than filled.
	i.exec("ALTER TABLE " + i.table + " ADD PRIMARY KEY (consumer, message_id)")
	i.exec("CREATE INDEX ON " + i.table + " (consumer, handled_at)")
	i.exec("VACUUM (ANALYZE) " + i.table)
	i.exec("CHECKPOINT")
	return i
}

// BenchmarkPrunePartitions compares a run on a table with partitions to one on a plain table.
func BenchmarkPrunePartitions(b *testing.B) {
	plain := func(b *testing.B) deletion { return pruneOnce(b, newBenchmarkInbox(b)) }
	for name, partitions := range map[string][]string{
		"list=2":  {"LIST (consumer)", "FOR VALUES IN ('orders')", "FOR VALUES IN ('mails')"},
		"hash=8":  hashPartitions(8),
		"hash=32": hashPartitions(32),
	} {
		b.Run(name, func(b *testing.B) {
			compareRuns(b, plain, func(b *testing.B) deletion { return pruneOnce(b, newBenchmarkInbox(b, partitions...)) })
		})
	}
}

func hashPartitions(count int) []string {
	clauses := []string{"HASH (message_id)"}
	for n := range count {
		clauses = append(clauses, fmt.Sprintf("FOR VALUES WITH (MODULUS %d, REMAINDER %d)", count, n))
	}
	return clauses
}

// deletion holds the measurements of one run, in seconds.
type deletion struct {
	seconds, cpu, longest float64
}

// compareRuns reports the median speed of second relative to first.
func compareRuns(b *testing.B, first, second func(*testing.B) deletion) {
	b.Helper()
	var speed, cpu, seconds, longest []float64
	for n := range b.N {
		var one, other deletion
		steps := []func(){func() { one = first(b) }, func() { other = second(b) }}
		if n%2 == 1 { // alternate the order to even out cache effects
			slices.Reverse(steps)
		}
		for _, step := range steps {
			step()
		}
		speed, cpu = append(speed, one.seconds/other.seconds), append(cpu, one.cpu/other.cpu)
		seconds, longest = append(seconds, other.seconds), append(longest, other.longest)
	}
	b.ReportMetric(median(speed), "speed")
	b.ReportMetric(median(cpu), "cpu")
	b.ReportMetric(median(seconds), "prune-s")
	b.ReportMetric(slices.Max(longest)*1000, "longest-transaction-ms")
	b.ReportMetric(0, "ns/op")
}

// cpuTime returns the CPU seconds used by a session's backend.
func cpuTime(t testing.TB, conn *pgx.Conn) float64 {
	t.Helper()
	content := must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", conn.PgConn().PID()))).Or(t)
	var nanoseconds int64
	must.Get(fmt.Sscan(string(content), &nanoseconds)).Or(t)
	return float64(nanoseconds) / 1e9
}

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

func pruneOnce(b *testing.B, i *inbox) deletion {
	b.Helper()
	o := i.options()
	o.BatchSize, o.MaxDuration = 20_000, 10*time.Minute
	conn := i.connect(i.url)
	report := must.Get(Prune(b.Context(), conn, o, nil)).Or(b)
	if report.Result != ResultDone || report.RowsDeleted < benchmarkRecords/2-1000 {
		b.Fatalf("%+v", report)
	}
	i.exec("DROP TABLE " + i.table)
	return deletion{seconds: report.DurationSeconds, cpu: cpuTime(b, conn), longest: report.LongestTransactionSeconds}
}

// insertWhile returns the latencies of the inserts made while work runs.
func insertWhile(i *inbox, work func()) []time.Duration {
	const clients, perSecond = 4, 500
	ctx, cancel := context.WithCancel(context.Background())
	results := make([][]time.Duration, clients)
	var group sync.WaitGroup
	for client := range clients {
		conn := i.connect(i.url)
		group.Go(func() {
			defer func() { _ = conn.Close(context.Background()) }()
			ticker := time.NewTicker(time.Second * clients / perSecond)
			defer ticker.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-ticker.C:
					results[client] = append(results[client], insertOne(ctx, i, conn))
				}
			}
		})
	}
	func() {
		defer group.Wait()
		defer cancel() // also when the work ends the test
		work()
	}()
	return slices.Concat(results...)
}

func insertOne(ctx context.Context, i *inbox, conn *pgx.Conn) time.Duration {
	started := time.Now()
	id := fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()) // #nosec G404 -- not a secret
	if _, err := conn.Exec(context.WithoutCancel(ctx), "INSERT INTO "+i.table+" VALUES ('orders', $1, now())", id); err != nil {
		i.t.Error(err)
	}
	return time.Since(started)
}
