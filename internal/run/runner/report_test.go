package runner

import (
	"encoding/json"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestScanResult_NamesTableOfEachSource(t *testing.T) {
	for source, table := range map[string]string{
		"public.failed":                     "public.failed",
		"public.failed at db:5432/shop":     "public.failed",
		"stream dead at redis://redis:6379": "",
	} {
		var report pruner.ScanReport
		must.Succeed(t, json.Unmarshal([]byte(`{"queues": [{"source": "`+source+`"}]}`), &report))
		must.EqualList(t, ScanResult(&report).Queues, []v1alpha1.ScannedQueue{{Source: source, Table: table}})
	}
}
