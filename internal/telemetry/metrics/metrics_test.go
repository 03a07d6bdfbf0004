package metrics

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/promtest"
)

var update = flag.Bool("update", false, "write testdata/scrape.txt and the table of docs/reference/metrics.md")

// fullSnapshot returns a snapshot with every value set.
func fullSnapshot() *Snapshot {
	at := time.Unix(1_750_000_000, 500_000_000)
	return &Snapshot{
		Table: &Table{
			Bytes: 4096, Rows: 100, DeadRows: new(int64(7)), Oldest: at,
			DuplicatesAndRollbacks: new(int64(9)),
		},
		SchemaInspected: new(true),
		UndeclaredSince: at,
		PruneAfter:      new(194 * time.Hour), ApplicationPeriod: new(160 * time.Hour),
		Required: new(30 * time.Hour),
		Renewal: Renewal{
			LastScan: at, Deadline: at.Add(121 * time.Hour), Interval: new(135 * time.Minute), Records: new(int64(6)),
			PendingSince: at.Add(-time.Hour),
		},
		Warnings: []Warning{
			{Reason: "RecordsLost", Critical: true},
			{Reason: "UnreadableMessages"},
		},
		Pruning: Pruning{RowsDeleted: 77, LastDuration: new(1500 * time.Millisecond), LastEnd: at,
			NextRun: at.Add(time.Minute), LastCutoff: at.Add(-194 * time.Hour), BehindSince: at},
		Conditions: map[string]float64{"Ready": 1, "RetentionSafe": 1, "PruningHealthy": 0, "CoverageComplete": -1},
		Transports: []Transport{
			{Name: "orders", Window: new(30 * time.Hour)},
			{Name: "db_outbox", OutboxWaiting: new(int64(21)), OutboxOverdue: new(2 * time.Minute)},
			{Name: "failed", OldestFailedAge: new(3 * time.Minute)},
		},
	}
}

// series returns the lines of a scrape without comments.
func series(t testing.TB, collector *Collector) []string {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(promtest.Scrape(t, collector)), "\n")
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" || line[0] == '#' })
}

// test/alerts tests the alerts and the dashboard against this scrape.
const scrapeFile = "testdata/scrape.txt"

func TestCollect_MatchesGoldenScrape(t *testing.T) {
	collector := &Collector{}
	collector.Set("shop", "orders", fullSnapshot())
	got := []byte(promtest.Scrape(t, collector))
	if *update {
		must.Succeed(t, os.WriteFile(scrapeFile, got, 0o644))
	}
	want := must.Get(os.ReadFile(scrapeFile)).Or(t)
	if !bytes.Equal(got, want) {
		t.Errorf("the scrape is\n%s\nwant\n%s", got, want)
	}
	for _, metric := range Descriptions() {
		if !bytes.Contains(want, []byte("\n"+metric.Name+"{")) {
			t.Errorf("%s has no series in a full snapshot", metric.Name)
		}
	}
}

func TestCollect_OmitsUnknownValues(t *testing.T) {
	collector := &Collector{}
	collector.Set("shop", "orders", &Snapshot{ApplicationPeriod: new(time.Hour), Transports: []Transport{{Name: "ä"}}})
	want := []string{
		`messaginginbox_pruned_rows_total{name="orders",namespace="shop"} 0`,
		`messaginginbox_retention_application_period_seconds{name="orders",namespace="shop"} 3600`,
		`messaginginbox_retention_required_seconds{name="orders",namespace="shop"} +Inf`,
		`messaginginbox_transport_window_seconds{name="orders",namespace="shop",transport="ä"} +Inf`,
	}
	if got := series(t, collector); !slices.Equal(got, want) {
		t.Errorf("the series are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestForget_RemovesSeries(t *testing.T) {
	collector := &Collector{}
	collector.Set("shop", "orders", fullSnapshot())
	collector.Set("shop", "billing", fullSnapshot())
	both := len(series(t, collector))
	collector.Forget("shop", "orders")
	left := series(t, collector)
	if len(left) != both/2 || strings.Contains(strings.Join(left, "\n"), `name="orders"`) {
		t.Errorf("of %d series %d are left", both, len(left))
	}
	collector.Forget("shop", "billing")
	left = series(t, collector)
	must.Equal(t, len(left), 0, "series are left:", left)
}

func TestCollector_AllowsConcurrentUse(t *testing.T) {
	collector := &Collector{}
	var reconciles sync.WaitGroup
	for worker := range 4 {
		reconciles.Go(func() {
			for i := range 50 {
				name := fmt.Sprintf("inbox-%d", (worker+i)%8)
				collector.Set("shop", name, fullSnapshot())
				if i%5 == 0 {
					collector.Forget("shop", name)
				}
			}
		})
	}
	for range 20 {
		promtest.Scrape(t, collector)
	}
	reconciles.Wait()
}

func TestDescriptions_FollowConventions(t *testing.T) {
	for _, metric := range Descriptions() {
		if !strings.HasPrefix(metric.Name, "messaginginbox_") || (metric.Type == "counter") != strings.HasSuffix(metric.Name, "_total") {
			t.Errorf("%s is a %s", metric.Name, metric.Type)
		}
		if !strings.HasSuffix(metric.Help, ".") {
			t.Errorf("the help of %s is not a sentence", metric.Name)
		}
	}
}

func TestDocumentation_ListsAllMetrics(t *testing.T) {
	const file = "../../../docs/reference/metrics.md"
	const begin, end = "<!-- generated: go test ./internal/telemetry/metrics -run Documentation -update -->\n", "<!-- end -->"
	page := must.Get(os.ReadFile(file)).Or(t)
	before, rest, found := bytes.Cut(page, []byte(begin))
	_, after, closed := bytes.Cut(rest, []byte(end))
	if !found || !closed {
		t.Fatalf("%s lacks its markers", file)
	}
	table := "| metric | type | labels | meaning |\n|---|---|---|---|\n"
	for _, metric := range Descriptions() {
		table += "| `" + metric.Name + "` | " +
			strings.Join([]string{metric.Type, strings.Join(metric.Labels, ", "), metric.Help}, " | ") + " |\n"
	}
	current := slices.Concat(before, []byte(begin), []byte(table), []byte(end), after)
	if *update {
		must.Succeed(t, os.WriteFile(file, current, 0o644))
		return
	}
	if !bytes.Equal(page, current) {
		t.Errorf("%s is not current: run go test ./internal/telemetry/metrics -run Documentation -update", file)
	}
}

func BenchmarkScrape5000Resources(b *testing.B) {
	collector := &Collector{}
	for i := range 5000 {
		collector.Set("shop", fmt.Sprintf("inbox-%d", i), fullSnapshot())
	}
	b.ReportAllocs()
	for b.Loop() {
		promtest.Scrape(b, collector)
	}
}
