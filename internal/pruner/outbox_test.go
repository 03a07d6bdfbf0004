package pruner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestBoundScan_KeepsMostOverdueOutboxes(t *testing.T) {
	for outboxes, want := range map[int]int{10: 10, 100: 20} {
		full := &ScanReport{
			Problem: strings.Repeat("x", 2000),
			Queues:  slices.Repeat([]queuescan.Queue{{Name: "failed", Messages: 1}}, 100),
		}
		for i := range outboxes {
			outbox := queuescan.Outbox{Transport: fmt.Sprintf("outbox%02d", i), Waiting: 1, OverdueSeconds: int64(9000 - i)}
			full.Outboxes = append(full.Outboxes, outbox)
		}

		bounded := boundScan(full)

		must.Equal(t, len(bounded.Outboxes), want)
		must.Equal(t, bounded.Outboxes[0], full.Outboxes[0])
	}
}
