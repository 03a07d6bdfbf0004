package lossdetect

import (
	"slices"
	"time"
)

// Ages are the times of the earliest and the latest record.
type Ages struct {
	// Known is false if the oldest record cannot be found cheaply or has an infinite timestamp.
	Known bool
	// Oldest and Newest are nil if the table is empty or the times are unknown.
	Oldest, Newest *time.Time
	// OldestRecords holds the oldest record of each covered transport that has one. The transport with the
	// newest record comes first. An ID is empty if the resource's status cannot hold the key.
	OldestRecords []Canary
}

// OldestCovered returns the time of the oldest record of the covered transports, or nil.
func (a Ages) OldestCovered() *time.Time {
	if len(a.OldestRecords) == 0 {
		return nil
	}
	oldest := slices.MinFunc(a.OldestRecords, func(x, y Canary) int { return x.Handled.Compare(y.Handled) })
	return &oldest.Handled
}

// oldestOf returns the time of a covered transport's oldest record, if one is known.
func (a Ages) oldestOf(transport string) (handled time.Time, found bool) {
	for _, record := range a.OldestRecords {
		if record.Transport == transport {
			return record.Handled, true
		}
	}
	return time.Time{}, false
}

// maxFollowed limits History.OldestRecords, which is stored in the status.
const maxFollowed = 24

// followed returns the oldest records that the next sample looks up.
func (a Ages) followed() []Canary {
	records := slices.DeleteFunc(slices.Clone(a.OldestRecords), func(record Canary) bool { return record.ID == "" })
	return records[:min(len(records), maxFollowed)]
}

// Key identifies a record.
type Key struct {
	Transport string `json:"t"`
	ID        string `json:"id"`
}

// Canary is a record that the next check looks up.
type Canary struct {
	Key
	// Handled is the time that the record had when it was chosen.
	Handled time.Time `json:"at"`
}

// CanaryCheck reports which canaries still exist, and lists the next canaries.
type CanaryCheck struct {
	// Known is false if nothing was checked, because the table lacks Symfony's index.
	Known bool
	// Checked are the previous canaries, in time order.
	Checked []Checked
	// OldestGone lists the transports whose record in History.OldestRecords no longer exists.
	OldestGone []string
	// Next are the canaries for the next check.
	Next []Canary
}

// Checked is the result for one canary.
type Checked struct {
	// Handled is the record's current time, or its last known time if it is missing.
	Handled   time.Time
	Present   bool
	Transport string
}

// Counters is a snapshot of PostgreSQL's cumulative statistics for the table, summed over its
// partitions. Sessions flush their statistics with a delay of about a second, or when they end.
type Counters struct {
	// Clock is the database's time.
	Clock time.Time `json:"clock"`
	// Table is the oid of the table. The counters of another table start from zero.
	Table uint32 `json:"table"`
	// Files is the sum of the filenodes of the table and its partitions. TRUNCATE changes it, but
	// so does a lossless rewrite.
	Files int64 `json:"files"`
	// ServerStart is when the server started. It changes after a restart or failover.
	ServerStart *time.Time `json:"serverStart"`
	// StatsReset is when the database's statistics were last reset, or nil.
	StatsReset *time.Time `json:"statsReset"`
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
