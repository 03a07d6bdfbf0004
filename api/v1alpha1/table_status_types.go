package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// SchemaStatus is the observed shape of the table, and the plan of the steps that are missing.
type SchemaStatus struct {
	// tableID identifies the table. It is equal for two resources of the same table, also
	// when they use different hosts and roles.
	// +optional
	TableID string `json:"tableID,omitempty"`
	// systemIdentifier of the PostgreSQL server that has the table. It tells two servers apart
	// on which all names are equal. Unset when the role may not execute pg_control_system().
	// +optional
	SystemIdentifier string `json:"systemIdentifier,omitempty"`
	// columns of the table, in its order.
	// +optional
	// +listType=atomic
	Columns []ColumnStatus `json:"columns,omitempty"`
	// indexes of the table, by name.
	// +optional
	// +listType=atomic
	Indexes []IndexStatus `json:"indexes,omitempty"`
	// plan has the steps that are left to do; omitted when there are none.
	// +optional
	Plan *PlanStatus `json:"plan,omitempty"`
}

// ColumnStatus is one observed column.
type ColumnStatus struct {
	// name of the column.
	Name string `json:"name"`
	// type of the column, as PostgreSQL formats it.
	Type string `json:"type"`
	// nullable columns accept NULL.
	Nullable bool `json:"nullable"`
}

// IndexStatus is one observed index.
type IndexStatus struct {
	// name of the index.
	Name string `json:"name"`
	// definition of the index, as PostgreSQL formats it.
	Definition string `json:"definition"`
	// valid is false while the index is being built, and when its build failed.
	Valid bool `json:"valid"`
}

// PlanStatus has the steps that are left to do.
type PlanStatus struct {
	// digest of the steps, for spec.schema.approvedPlan.
	Digest string `json:"digest"`
	// steps in the order in which they are applied.
	// +listType=atomic
	Steps []PlanStep `json:"steps"`
}

// PlanStep is one statement of a plan.
type PlanStep struct {
	// description of the step.
	Description string `json:"description"`
	// sql of the step.
	SQL string `json:"sql"`
}

// TableStatus holds the table's size and age.
type TableStatus struct {
	// rows is PostgreSQL's own estimate of the number of records.
	// +optional
	Rows int64 `json:"rows"`
	// bytes of the table with its indexes.
	// +optional
	Bytes int64 `json:"bytes"`
	// oldestRecord is the earliest processedAt.
	// +optional
	OldestRecord *metav1.Time `json:"oldestRecord,omitempty"`
	// newestRecord is the latest processedAt.
	// +optional
	NewestRecord *metav1.Time `json:"newestRecord,omitempty"`
	// indexBytes of the table's indexes, within bytes.
	// +optional
	IndexBytes int64 `json:"indexBytes"`
	// indexes of the table and their sizes.
	// +optional
	// +listType=atomic
	Indexes []IndexSize `json:"indexes,omitempty"`
	// deadRows wait for a vacuum: deleted records, and inserts that were rolled back.
	// +optional
	DeadRows int64 `json:"deadRows"`
	// lastVacuum is the end of the last vacuum, by hand or automatic.
	// +optional
	LastVacuum *metav1.Time `json:"lastVacuum,omitempty"`
	// growthPerDay is the number of records added in the last whole day, rounded to two
	// digits; an extrapolation in the first day, omitted in the first hour.
	// +optional
	GrowthPerDay *int64 `json:"growthPerDay,omitempty"`
	// growthBytesPerDay is growthPerDay in bytes, at the present size of a record with its
	// indexes and bloat, rounded to two digits.
	// +optional
	GrowthBytesPerDay *int64 `json:"growthBytesPerDay,omitempty"`
	// projectedBytes is the size that the table with its indexes reaches at the current
	// retention, growth and size of a record, rounded to two digits.
	// +optional
	ProjectedBytes *int64 `json:"projectedBytes,omitempty"`
	// foreignDeletes counts the records deleted by other clients between the first sample and
	// lookedAt.
	// +optional
	ForeignDeletes int64 `json:"foreignDeletes"`
	// duplicatesAndRollbacks counts skipped duplicates plus rolled-back handlers, as of lookedAt.
	// PostgreSQL's counters cannot tell the two apart. See docs/metrics.md.
	// +optional
	DuplicatesAndRollbacks int64 `json:"duplicatesAndRollbacks"`
	// observedRetention approximates, from above, the lowest age at which another client deleted
	// unexpired records. It is omitted while there are no such deletions.
	// +optional
	ObservedRetention *metav1.Duration `json:"observedRetention,omitempty"`
	// lostProofs describes records that were deleted while their messages could still be redelivered.
	// It is cleared when redelivery is no longer possible.
	// +optional
	LostProofs *LostProofs `json:"lostProofs,omitempty"`
	// uncoveredTransports are transport names that records of the table have although no
	// transport with a window is declared under them, neither here nor by another resource of
	// the table. Such records are never pruned.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	UncoveredTransports []UncoveredTransport `json:"uncoveredTransports,omitempty"`
	// lookedAt is when the numbers that need two samples were last written to this status:
	// hourly while the table changes. The metrics have these numbers as of the last sample.
	// +optional
	LookedAt *metav1.Time `json:"lookedAt,omitempty"`
	// writerClock says whether the application writes the time of its records in the declared
	// time zone and by a correct clock.
	// +optional
	WriterClock *WriterClockStatus `json:"writerClock,omitempty"`
	// baseline is internal state: the last sample, kept for comparison after a manager restart.
	// +optional
	Baseline *TableBaseline `json:"baseline,omitempty"`
}

// UncoveredTransport is a transport name of records that are never pruned.
type UncoveredTransport struct {
	// name in the table, cut at 190 characters.
	Name string `json:"name"`
	// lastSeen is when a sample last found a record with this name, to within a day. The entry is
	// removed when a transport with a window is declared under the name, and when no such record
	// was seen for longer than the retention.
	LastSeen metav1.Time `json:"lastSeen"`
}

// LostProofs describes records that are gone before their time.
type LostProofs struct {
	// id for spec.retention.acknowledgedLoss.
	ID string `json:"id"`
	// foundAt is when the operator found that they are gone.
	FoundAt metav1.Time `json:"foundAt"`
	// from is the start of the time in which the messages without a record were handled.
	From metav1.Time `json:"from"`
	// to is the end of that time.
	To metav1.Time `json:"to"`
	// until is when the last of these messages can be redelivered and be handled twice; omitted
	// while nothing bounds the window.
	// +optional
	Until *metav1.Time `json:"until,omitempty"`
	// cause says how they were removed, as far as PostgreSQL tells.
	// +kubebuilder:validation:Enum=TableDropped;TableReplaced;FilesReplaced;RowsDeleted;Unknown
	Cause string `json:"cause"`
	// acknowledged says that spec.retention.acknowledgedLoss names this loss, or has named it.
	// +optional
	Acknowledged bool `json:"acknowledged,omitempty"`
}

// IndexSize is the size of one index.
type IndexSize struct {
	// name of the index.
	Name string `json:"name"`
	// bytes of the index: the sum of its partitions.
	Bytes int64 `json:"bytes"`
}

// TableBaseline holds PostgreSQL's cumulative statistics of the table at one sample.
type TableBaseline struct {
	// oid of the table.
	OID int64 `json:"oid"`
	// files is the sum of the numbers of the table's files.
	// +optional
	Files int64 `json:"files,omitempty"`
	// serverStart is when the server began to run.
	// +optional
	ServerStart *metav1.MicroTime `json:"serverStart,omitempty"`
	// canaries are the encoded keys of a few records that must still exist at the next check.
	// +optional
	Canaries []byte `json:"canaries,omitempty"`
	// statsReset is when the statistics were last reset.
	// +optional
	StatsReset *metav1.MicroTime `json:"statsReset,omitempty"`
	// inserted rows.
	Inserted int64 `json:"inserted"`
	// deleted rows.
	Deleted int64 `json:"deleted"`
	// live rows.
	Live int64 `json:"live"`
	// recounts by vacuum and analyze.
	Recounts int64 `json:"recounts"`
	// leases is how many of the live rows are retention leases.
	// +optional
	Leases int64 `json:"leases,omitempty"`
	// pruned is the number of rows that the operator deleted since the resource was created.
	Pruned int64 `json:"pruned"`
	// oldest record.
	// +optional
	Oldest *metav1.MicroTime `json:"oldest,omitempty"`
	// retention that was in force.
	Retention metav1.Duration `json:"retention"`
	// protected is the age below which no record may be deleted, as it was in force.
	// +optional
	Protected metav1.Duration `json:"protected,omitzero"`
	// dayStart is the start of the day whose growth is being measured.
	DayStart metav1.Time `json:"dayStart"`
	// added rows since dayStart.
	Added int64 `json:"added"`
	// extrapolated says that growthPerDay was computed from less than a day.
	Extrapolated bool `json:"extrapolated"`
	// vanishedAt is when records were last seen to vanish before their time.
	// +optional
	VanishedAt *metav1.Time `json:"vanishedAt,omitempty"`
}
