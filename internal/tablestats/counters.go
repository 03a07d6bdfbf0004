package tablestats

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
)

// Counters is what PostgreSQL's cumulative statistics say about the table at one moment.
// A session reports to them up to a second late, at the latest when it ends. The numbers of
// partitions are added up. The statistics are in shared memory: no record is read.
type Counters struct {
	// Clock is the database's own.
	Clock time.Time `json:"clock"`
	// Table is the oid of the table. The counters of another table start from zero.
	Table uint32 `json:"table"`
	// Files is the sum of the file numbers of the table and its partitions. TRUNCATE changes it.
	// A rewrite that loses no record changes it too.
	Files int64 `json:"files"`
	// ServerStart is when the server started. A promoted replica has another start, and its own
	// statistics.
	ServerStart *time.Time `json:"serverStart"`
	// StatsReset is when somebody reset the database's statistics; nil: never.
	StatsReset *time.Time `json:"statsReset"`
	// Inserted and Deleted rows, including those of transactions that were rolled back.
	Inserted int64 `json:"inserted"`
	Deleted  int64 `json:"deleted"`
	// Live and Dead rows: exact between two recounts, an estimate after one.
	Live int64 `json:"live"`
	Dead int64 `json:"dead"`
	// Rows is Live, or after a crash of the server what the last vacuum counted.
	Rows int64 `json:"rows"`
	// Bytes is the size of the table with its indexes and everything else that belongs to it.
	Bytes int64 `json:"bytes"`
	// Recounts is the number of vacuums and analyzes, each of which estimates Live anew.
	Recounts int64 `json:"recounts"`
	// Leases is how many of the live rows are retention leases. The caller sets it.
	Leases int64 `json:"-"`
	// LastVacuum is the end of the last vacuum, manual or automatic; nil: none is known. For a
	// partitioned table it is that of the partition that was vacuumed longest ago.
	LastVacuum *time.Time `json:"lastVacuum"`
	// IndexBytes is the total size of the table's indexes.
	IndexBytes int64 `json:"indexBytes"`
	// Indexes of the table by name. One that only a partition has is in IndexBytes alone.
	Indexes []IndexSize `json:"indexes"`
}

// IndexSize is the size of one index with all its partitions.
type IndexSize struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

//go:embed counters.sql
var countersSQL string

// ReadCounters reads the statistics. It needs no privilege except to connect. It waits while
// another session holds an exclusive lock on the table. Errors are PostgreSQL's, wrapped.
func ReadCounters(ctx context.Context, q database.Querier, contract dbschema.Contract, observed dbschema.Observed) (Counters, error) {
	var encoded []byte
	if err := q.QueryRow(ctx, countersSQL, database.Planned{}, observed.OID).Scan(&encoded); err != nil {
		return Counters{}, fmt.Errorf("reading the statistics of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	var counters Counters
	if err := json.Unmarshal(encoded, &counters); err != nil {
		return Counters{}, fmt.Errorf("reading the statistics of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	return counters, nil
}
