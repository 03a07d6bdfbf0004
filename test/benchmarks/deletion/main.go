// Command deletion benchmarks pruning on Symfony's inbox table and prints the results as Markdown.
//
//	go run ./test/benchmarks/deletion [-parts alone,load,gc,burst] [-records N] [-rounds N]
//
// It starts its own PostgreSQL server (15 or later), and needs Linux and an otherwise idle machine.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

// benchmark holds the settings and the server that all parts share.
type benchmark struct {
	records, rounds  int
	duration         time.Duration
	statementTimeout time.Duration

	server    *pgtest.Server
	templates map[int]string // database names by number of transports
}

func main() {
	b := &benchmark{templates: map[int]string{}}
	parts := flag.String("parts", "alone,load,gc,burst", "comma-separated parts to run")
	flag.IntVar(&b.records, "records", 1_000_000, "number of records: half of them expired, or the size of the burst")
	flag.IntVar(&b.rounds, "rounds", 3, "repetitions of the parts alone and load")
	flag.DurationVar(&b.duration, "duration", 5*time.Second, "length of each latency measurement")
	flag.DurationVar(&b.statementTimeout, "statement-timeout", 100*time.Millisecond, "the handlers' timeout in the parts gc and burst")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := b.run(ctx, strings.Split(*parts, ","))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "deletion:", err)
		os.Exit(1)
	}
}

func (b *benchmark) run(ctx context.Context, names []string) (err error) {
	if b.records < 1000 || b.rounds < 1 || b.duration <= 0 {
		return errors.New("-records must be at least 1000, and -rounds and -duration positive")
	}
	parts := map[string]func(context.Context) error{"alone": b.alone, "load": b.underLoad, "gc": b.againstGC, "burst": b.burst}
	if i := slices.IndexFunc(names, func(name string) bool { return parts[name] == nil }); i >= 0 {
		return fmt.Errorf("unknown part %q", names[i])
	}
	// Use production durability, but let no checkpoint or vacuum start during a measurement.
	b.server, err = pgtest.Start(ctx, pgtest.Options{Settings: map[string]string{
		"fsync": "on", "full_page_writes": "on", "shared_buffers": "1GB",
		"min_wal_size": "1GB", "max_wal_size": "8GB", "autovacuum": "off", "timezone": "UTC",
	}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.server.Stop()) }()
	conn, err := b.connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer disconnect(ctx, conn)
	fmt.Printf("%d CPUs, PostgreSQL %s, %d records. Ranges follow the median of %d rounds.\n",
		runtime.NumCPU(), conn.PgConn().ParameterStatus("server_version"), b.records, b.rounds)
	for _, name := range names {
		if err = parts[name](ctx); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func printHeader(title string, columns ...string) {
	fmt.Printf("\n### %s\n\n| %s |\n|%s\n", title, strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
}

// samples are the results of a repeated measurement.
type samples []float64

// quantile returns the q-quantile, for q from 0 to 1. The samples must not be empty.
func (s samples) quantile(q float64) float64 {
	return slices.Sorted(slices.Values(s))[min(int(float64(len(s))*q), len(s)-1)]
}

// String formats the median and the range.
func (s samples) String() string {
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.quantile(0.5), s.quantile(0), s.quantile(1))
}
