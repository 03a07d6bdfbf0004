package assessment

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/figures"
)

// TableFigures are the figures of the table that the status has as of the last look, or nil
// when nobody looked yet. What others deleted and what was skipped is left out: the status
// has it only as of an earlier hour.
func TableFigures(table *v1alpha1.TableStatus) *figures.Table {
	if table == nil {
		return nil
	}
	return &figures.Table{
		Bytes: table.Bytes, IndexBytes: table.IndexBytes, Rows: table.Rows, DeadRows: table.DeadRows,
		Oldest: instant(table.OldestRecord), LastVacuum: instant(table.LastVacuum),
		GrowthPerDay: table.GrowthPerDay, GrowthBytesPerDay: table.GrowthBytesPerDay, ProjectedBytes: table.ProjectedBytes,
	}
}

func instant(at *metav1.Time) time.Time {
	if at == nil {
		return time.Time{}
	}
	return at.Time
}
