package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
)

// alone compares a whole pruning run, preflight included, with one DELETE on an idle server.
func (b *benchmark) alone(ctx context.Context) error {
	printHeader("Pruning alone", "Transports", "Cutoff of the bare DELETE", "Its records/s",
		"Relative rate of pruning", "Relative rate per server CPU second")
	for _, count := range []int{1, len(transports)} {
		pruning := func(ctx context.Context, conn *pgx.Conn) (int64, error) {
			return prune(ctx, conn, pruneOptions(count, time.Hour))
		}
		var rates [3][]rate
		for range b.rounds {
			for n, method := range []deletion{pruning, bareDelete, constantDelete} {
				result, err := b.measureRate(ctx, count, method)
				if err != nil {
					return err
				}
				rates[n] = append(rates[n], result)
			}
		}
		printComparison(count, "`now() - interval`", rates[0], rates[1])
		printComparison(count, "constant", rates[0], rates[2])
	}
	return nil
}

func printComparison(transportCount int, cutoff string, pruning, bare []rate) {
	var reference, byClock, byCPU samples
	for n := range bare {
		reference = append(reference, bare[n].perSecond)
		byClock = append(byClock, pruning[n].perSecond/bare[n].perSecond)
		byCPU = append(byCPU, pruning[n].perCPUSecond/bare[n].perCPUSecond)
	}
	fmt.Printf("| %d | %s | %.0f | %s | %s |\n", transportCount, cutoff, reference.quantile(0.5), byClock, byCPU)
}

// deletion deletes the expired records and returns their number.
type deletion func(context.Context, *pgx.Conn) (int64, error)

// bareDelete is the statement of a typical cron job.
func bareDelete(ctx context.Context, conn *pgx.Conn) (int64, error) {
	tag, err := conn.Exec(ctx, `DELETE FROM messenger_inbox WHERE handled_at < now() - interval '7 days'`)
	return tag.RowsAffected(), err
}

// constantDelete is faster than bareDelete, whose cutoff PostgreSQL computes for every row.
func constantDelete(ctx context.Context, conn *pgx.Conn) (int64, error) {
	tag, err := conn.Exec(ctx, `DELETE FROM messenger_inbox WHERE handled_at < $1`, ago(retention))
	return tag.RowsAffected(), err
}

// rate is a number of deleted records per unit of time.
type rate struct{ perSecond, perCPUSecond float64 }

func (b *benchmark) measureRate(ctx context.Context, transportCount int, deleteExpired deletion) (rate, error) {
	conn, err := b.freshTable(ctx, transportCount)
	if err != nil {
		return rate{}, err
	}
	defer disconnect(ctx, conn)
	started := time.Now()
	rows, err := deleteExpired(ctx, conn)
	if err != nil {
		return rate{}, err
	}
	took := time.Since(started)
	cpu, err := backendCPUTime(conn)
	return rate{float64(rows) / took.Seconds(), float64(rows) / cpu.Seconds()}, err
}

func backendCPUTime(conn *pgx.Conn) (cpu time.Duration, err error) {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", conn.PgConn().PID()))
	if err == nil {
		_, err = fmt.Sscan(string(content), &cpu)
	}
	return cpu, err
}
