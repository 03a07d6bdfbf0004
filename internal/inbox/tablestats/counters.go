package tablestats

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
)

//go:embed counters.sql
var countersSQL string

// Counters is a snapshot of PostgreSQL's cumulative statistics for the table, summed over its
// partitions. Sessions flush their statistics with a delay of about a second, or when they end.
type Counters struct {
	// Clock is the database's time.
	Clock time.Time `json:"clock"`
	// Table is the oid of the table. The counters of another table start from zero.
	Table uint32 `json:"table"`
	// Files is the sum of the filenodes of the table and its partitions. TRUNCATE and a rewrite change it.
	Files int64 `json:"files"`
	// ServerStart is when the server started. It changes after a restart or failover.
	ServerStart time.Time `json:"serverStart"`
	// StatsReset is when the database's statistics were last reset, or zero.
	StatsReset time.Time `json:"statsReset"`
	// Inserted and Deleted rows, including those of transactions that were rolled back.
	Inserted int64 `json:"inserted"`
	Deleted  int64 `json:"deleted"`
	// Live and Dead count the live and dead rows. PostgreSQL adjusts them exactly for each write, but
	// VACUUM and ANALYZE replace them with estimates.
	Live int64 `json:"live"`
	Dead int64 `json:"dead"`
	// Rows is the estimated number of rows, normally Live. If Recounts is 0, for example after a
	// crash, it is the larger of Live and pg_class.reltuples.
	Rows int64 `json:"rows"`
	// Bytes is the total size of the table, including indexes and TOAST data.
	Bytes int64 `json:"bytes"`
	// Recounts is the number of VACUUM and ANALYZE runs, each of which re-estimates Live.
	Recounts int64 `json:"recounts"`
}

// AbortedInsertsSince counts the inserts since an earlier reading that the unique key refused or that were
// rolled back with their handler; the counters cannot tell the two apart. An UPDATE changes none of the
// counters used here, so renewals do not count. It returns 0 if the readings are not comparable.
func (c Counters) AbortedInsertsSince(before Counters) int64 {
	inserted := c.Inserted - before.Inserted
	deleted := c.Deleted - before.Deleted
	if c.Table != before.Table || inserted < 0 || deleted < 0 {
		return 0
	}
	statsReset := !c.StatsReset.Equal(before.StatsReset)
	restarted := !c.ServerStart.Equal(before.ServerStart)
	// VACUUM, ANALYZE and TRUNCATE overwrite the live count.
	recounted := c.Recounts != before.Recounts || c.Files != before.Files
	if statsReset || restarted || recounted {
		return 0
	}
	committed := c.Live - before.Live + deleted
	return min(max(inserted-committed, 0), inserted)
}

// ReadCounters reads the table's statistics. It reads no records and needs only CONNECT. It blocks
// while another session holds an exclusive lock on the table.
func ReadCounters(
	ctx context.Context, q postgres.Querier, contract dbschema.Contract, observed dbschema.Observed,
) (Counters, error) {
	var encoded []byte
	if err := q.QueryRow(ctx, countersSQL, observed.OID).Scan(&encoded); err != nil {
		return Counters{}, fmt.Errorf("reading the statistics of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	var counters Counters
	if err := json.Unmarshal(encoded, &counters); err != nil {
		return Counters{}, fmt.Errorf("reading the statistics of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	return counters, nil
}
