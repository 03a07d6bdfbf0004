// Package figures declares the numbers that the operator tells of a table. Each stands
// here once, with its metric and its words on the screen of "inbox status".
package figures

import "time"

// Table is what was measured in the database. A pointer that is nil, or a time that is
// zero, is not known.
type Table struct {
	Bytes, IndexBytes, Rows, DeadRows      int64
	Oldest, LastVacuum                     time.Time
	GrowthPerDay, GrowthBytesPerDay        *int64
	ProjectedBytes                         *int64
	ForeignDeletes, DuplicatesAndRollbacks *int64
	// ObservedRetention is the age at which records vanish before their time.
	ObservedRetention *time.Duration
}

// Figure is one number of the table.
type Figure struct {
	// Metric is its name for Prometheus without the prefix of the operator; the unit is its end.
	Metric string
	// Counter says that it only grows; otherwise it is a gauge.
	Counter bool
	// Help is what it means, in one sentence.
	Help string
	// Read returns the number, in seconds where it is a time; false when it is not known.
	Read func(*Table) (float64, bool)
	// Say are its words on the screen, "" when it is not known; nil when it is not shown.
	Say func(*Table, Words) string
}

// Words are how a screen writes values.
type Words interface {
	// Count writes a number of rows.
	Count(rows int64) string
	// Size writes a number of bytes.
	Size(bytes int64) string
	// Ago writes how long ago a time was.
	Ago(at time.Time) string
}

// OfTable are all figures of the table, in the order of the screen.
var OfTable = []Figure{
	{
		Metric: "table_rows", Help: "Records in the table, by PostgreSQL's estimate.",
		Read: func(t *Table) (float64, bool) { return Number(t.Rows) },
		Say:  func(t *Table, words Words) string { return "about " + words.Count(t.Rows) + " rows" },
	},
	{
		Metric: "table_size_bytes", Help: "Size of the inbox table with its indexes.",
		Read: func(t *Table) (float64, bool) { return Number(t.Bytes) },
		Say:  func(t *Table, words Words) string { return words.Size(t.Bytes) + " with its indexes" },
	},
	{
		Metric: "table_index_size_bytes", Help: "Size of the table's indexes.",
		Read: func(t *Table) (float64, bool) { return Number(t.IndexBytes) },
	},
	{
		Metric: "table_dead_rows", Help: "Dead rows that wait for a vacuum.",
		Read: func(t *Table) (float64, bool) { return Number(t.DeadRows) },
	},
	{
		Metric: "table_last_vacuum_timestamp_seconds", Help: "End of the table's last vacuum.",
		Read: func(t *Table) (float64, bool) { return Instant(t.LastVacuum) },
	},
	{
		Metric: "table_oldest_record_timestamp_seconds", Help: "Time of the oldest record.",
		Read: func(t *Table) (float64, bool) { return Instant(t.Oldest) },
		Say: func(t *Table, words Words) string {
			if t.Oldest.IsZero() {
				return ""
			}
			return "oldest record " + words.Ago(t.Oldest)
		},
	},
	{
		Metric: "table_daily_growth_rows", Help: "Records added in the last whole day, rounded; extrapolated during the first day.",
		Read: func(t *Table) (float64, bool) { return Maybe(t.GrowthPerDay) },
		Say:  sayGrowth,
	},
	{
		Metric: "table_daily_growth_bytes", Help: "Bytes that the records of one day add, at the present size of a record with its indexes and bloat.",
		Read: func(t *Table) (float64, bool) { return Maybe(t.GrowthBytesPerDay) }, // the words are those of the rows
	},
	{
		Metric: "table_projected_size_bytes", Help: "Size that the table with its indexes reaches at the current growth and retention, rounded.",
		Read: func(t *Table) (float64, bool) { return Maybe(t.ProjectedBytes) },
	},
	{
		Metric: "foreign_deleted_rows_total", Counter: true, Help: "Records that somebody other than the operator deleted, since the operator first looked.",
		Read: func(t *Table) (float64, bool) { return Maybe(t.ForeignDeletes) },
	},
	{
		Metric: "observed_retention_seconds", Help: "Age at which records disappear although the retention keeps them longer (an upper bound); no series while none do.",
		Read: func(t *Table) (float64, bool) { return Seconds(t.ObservedRetention) },
	},
	{
		Metric: "duplicates_and_rollbacks_total", Counter: true, Help: "Skipped duplicates plus rolled-back handlers, estimated from the table's insert and live-row counters.",
		Read: func(t *Table) (float64, bool) { return Maybe(t.DuplicatesAndRollbacks) },
	},
}

func sayGrowth(t *Table, words Words) string {
	if t.GrowthPerDay == nil {
		return ""
	}
	rows := words.Count(*t.GrowthPerDay) + " rows"
	if t.GrowthBytesPerDay != nil {
		rows += " (" + words.Size(*t.GrowthBytesPerDay) + ")"
	}
	return rows + " more a day"
}
