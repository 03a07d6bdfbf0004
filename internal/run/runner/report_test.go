package runner

import (
	"encoding/json"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestScanResult_KeepsTextOfEachSource(t *testing.T) {
	for _, source := range []string{"public.failed", "public.failed at db:5432/shop", "stream dead at redis://redis:6379"} {
		var report pruner.ScanReport
		must.Succeed(t, json.Unmarshal([]byte(`{"queues": [{"source": "`+source+`"}]}`), &report))
		must.EqualList(t, ScanResult(&report).Queues, []v1alpha1.ScannedQueue{{Source: source}})
	}
}
